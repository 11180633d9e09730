using System.Collections.Concurrent;
using Akka.Persistence;
using Akka.Persistence.Query;
using Raft.Partitions;
using Raft.Persistence;
using Raft.Tests.Infrastructure;
using Raft.Tests.Partitions;

namespace Raft.Tests.Persistence;

/// <summary>Tests entities and a projection on four servers, with four partitions of three replicas each.</summary>
[Trait("Category", SlowTest.Category)]
public sealed class MovingEntitiesTests : IAsyncLifetime, IDisposable
{
    // The logs are compacted so aggressively that a new replica needs a state transfer.
    private readonly EntityGroup _group = new(
        4,
        """
        persistence.max-waiting-bytes = 1MiB
        partitions.interval = 300ms
        snapshots { threshold-bytes = 16KiB, trailing-bytes = 0, trailing-entries = 0 }
        """,
        partitions: 4);

    public Task InitializeAsync() => _group.InitializeAsync();

    public Task DisposeAsync() => _group.DisposeAsync();

    public void Dispose() => _group.Dispose();

    [Fact]
    public async Task No_write_fails_and_no_event_is_seen_twice_while_replicas_move_and_servers_restart()
    {
        await using var application = new Application(_group.ClientConfig);
        var (client, seen) = (RaftPersistence.Get(application.System), new ConcurrentQueue<EventEnvelope>());
        var projection = application.Queries.AllEvents(Offset.NoOffset()).RunForeach(seen.Enqueue, application.System);
        var entities = await Task.WhenAll(Enumerable.Range(0, 16).Select(number => application.StartAsync($"{number}")));
        Assert.Equal(4, Enumerable.Range(0, 16).Select(number => client.Groups.IndexOf($"{number}")).Distinct().Count());
        var rounds = 0;
        await WriteUntilAsync(_ => rounds >= 30);

        await client.Partitions!.SetUseAsync("1", ServerUse.None);
        await WriteUntilAsync(static map => map.Partitions.All(static one => !one.Replicas.Contains("1"))
            && map.FindServer("1")!.Discards.IsEmpty);
        Assert.Equal((false, true), (HasState(1), HasState(0)));

        // After this restart, the placement planner reads each partition's membership from the metadata saved with its
        // on-disk state or received in a state transfer.
        await Task.WhenAll(Enumerable.Range(0, 4).Select(server => _group[server].DisposeAsync().AsTask()));
        Array.ForEach([0, 1, 2, 3], _group.Start);
        await client.Partitions.SetUseAsync("1", ServerUse.Full);
        await client.Partitions.SetUseAsync("0", ServerUse.None);
        await WriteUntilAsync(static map => map.Partitions.All(static one => !one.Replicas.Contains("0")));

        // Server 1 received all its state by state transfer, and is now needed for every quorum.
        await _group[2].DisposeAsync();
        var last = rounds + 5;
        await WriteUntilAsync(_ => rounds >= last);
        await Poll.UntilAsync(() => seen.Count >= 16 * rounds || projection.IsCompleted);

        Assert.Null(projection.Exception);
        Assert.Equal(16 * rounds, seen.Count);
        Assert.All(
            seen.GroupBy(static one => one.PersistenceId, static one => (int)one.SequenceNr),
            numbers => Assert.Equal(Enumerable.Range(1, rounds), numbers));
        await client.Partitions.SetUseAsync("3", ServerUse.NoLeaders);
        using var deadline = new CancellationTokenSource(EntityGroup.WaitTimeout);
        while ((await client.Partitions.GetStatusAsync(deadline.Token)).Partitions.Any(static one => one.Leader != "1"))
        {
        }

        foreach (var number in Enumerable.Range(0, 16))
        {
            Assert.Equal(Enumerable.Range(0, rounds).Select(EventOf), await application.RecoverAsync($"{number}"));
        }

        bool HasState(int server) =>
            Enumerable.Range(1, 4).Any(id => Directory.Exists(_group.StateDirectoryOf(server, $"entities-4.p{id}")));

        async Task WriteUntilAsync(Func<PartitionMap, bool> condition)
        {
            using var limit = new CancellationTokenSource(EntityGroup.WaitTimeout);
            while (!condition(await client.Partitions!.GetMapAsync(limit.Token)))
            {
                await Task.WhenAll(entities.Select(entity => entity.WriteAsync(EventOf(rounds))));
                rounds++;
            }
        }
    }

    [Fact]
    public async Task Partition_without_a_majority_does_not_block_other_partitions()
    {
        var groups = _group[0].Groups;
        var map = await AwaitBalancedMapAsync();
        var lost = map.Partitions.First(static one => !one.Replicas.Contains("0"));
        var stopped = lost.Replicas[..2];
        var available = map.Partitions.First(one => one.Replicas.Count(stopped.Contains) < 2);
        var waiting = await Task.WhenAll(IdsOf(lost).Take(8).Select(id => _group.Application.StartAsync(id)));
        await Task.WhenAll(stopped.Select(server => _group[server[0] - '0'].DisposeAsync().AsTask()));

        // The group that stores the partition map has also lost its majority.
        var writes = Task.WhenAll(waiting[1..].Select(static entity => entity.WriteAsync(new string('w', 140_000))));
        var other = await _group.Application.StartAsync(IdsOf(available).First());
        await Task.WhenAll(waiting[1..].Select(static entity => entity.Actor.Ask(new Identify(0), EntityGroup.WaitTimeout)));
        Assert.Contains("max-waiting-bytes", (await waiting[0].ExpectFailedWriteAsync(new string('w', 140_000))).Message);
        Assert.Equal(1, await other.WriteAsync(new string('g', 140_000)));
        Assert.Equal(PersistenceHealthStatus.Degraded, (await groups.CheckAsync(default)).Status);
        Assert.False(writes.IsCompleted);

        _group.Start(stopped[0][0] - '0');
        Assert.All(await writes, static number => Assert.Equal(1, number));

        IEnumerable<string> IdsOf(Partition partition) => Enumerable.InfiniteSequence(0, 1)
            .Select(static number => $"{number}").Where(id => map.Owners[Slots.Of(id)] == partition.Id);
    }

    [Fact]
    public async Task Entities_survive_the_recovery_of_their_partition_and_the_rebuild_of_the_map()
    {
        var map = await AwaitBalancedMapAsync();
        var ids = Enumerable.Range(0, 16).Select(static number => $"{number}").ToList();
        var lost = map.Find(map.Owners[Slots.Of(ids[0])])!;
        foreach (var id in ids)
        {
            await (await _group.Application.StartAsync(id)).WriteAsync(id);
        }

        // The check completes only once every replica has all events, so that any of them may survive.
        await _group[0].Partitions!.VerifyReplicasAsync(lost.Id);
        await RestartWithoutAsync((server, group) => group == $"entities-4.p{lost.Id}" && lost.Replicas[0] != $"{server}");
        await Repairs.RetryAsync(() => _group[0].Partitions!.RecoverAsync(lost.Id));
        await Repairs.AwaitReplicasAsync(_group[0].Partitions!, lost.Id, 3);
        await RestartWithoutAsync(static (_, group) => group == "entities-4");
        var rebuilt = await Repairs.RetryAsync(() => _group[0].Partitions!.RebuildMapAsync());

        Assert.Equal(map.Owners.ToArray(), rebuilt.Owners.ToArray());
        await using var application = new Application(_group.ClientConfig);
        foreach (var id in ids)
        {
            Assert.Equal([id], await application.RecoverAsync(id));
        }

        async Task RestartWithoutAsync(Func<int, string, bool> isLost)
        {
            await Task.WhenAll(Enumerable.Range(0, 4).Select(server => _group[server].DisposeAsync().AsTask()));
            foreach (var server in Enumerable.Range(0, 4))
            {
                _group.Wipe(server, group => isLost(server, group));
                _group.Start(server);
            }
        }
    }

    private static string EventOf(int round) => $"{round} {new string('e', 200)}";

    /// <summary>
    /// Waits until the partition map is balanced, so that each partition omits a different server. A server that first
    /// responds late gets its replicas later.
    /// </summary>
    private async Task<PartitionMap> AwaitBalancedMapAsync()
    {
        using var deadline = new CancellationTokenSource(EntityGroup.WaitTimeout);
        while (true)
        {
            var map = (await _group[0].Partitions!.GetStatusAsync(deadline.Token)).Map;
            if (map.Servers.All(server => map.Partitions.Count(one => one.Replicas.Contains(server.Id)) == 3))
            {
                return map;
            }
        }
    }
}
