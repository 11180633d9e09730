using System.Collections.Concurrent;
using Akka.Persistence.Query;
using Raft.Persistence;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Persistence;

/// <summary>Tests entities and a projection while the servers of a dedicated group stop and restart.</summary>
public sealed class FailoverTests(EntityGroup group) : IClassFixture<EntityGroup>
{
    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task No_write_fails_and_a_projection_sees_each_event_once_across_failover_and_restart()
    {
        await using var application = new Application(group.ClientConfig);
        var seen = new ConcurrentQueue<EventEnvelope>();
        var projection = application.Queries.AllEvents(Offset.NoOffset()).RunForeach(seen.Enqueue, application.System);
        var entities = await Task.WhenAll(Enumerable.Range(0, 8).Select(number => application.StartAsync($"{number}")));
        await WriteAsync();

        var client = RaftPersistence.Get(application.System).Client;
        using var deadline = new CancellationTokenSource(EntityGroup.WaitTimeout);
        LeaderInfo leaderInfo;
        while ((leaderInfo = await client.RequestAsync<LeaderInfo>(new GetLeader(), EntityGroup.WaitTimeout)).LeaderId.IsNone)
        {
            await Task.Delay(50, deadline.Token);
        }

        var leader = leaderInfo.LeaderId.Value[0] - '0';
        await Task.WhenAll(WriteAsync(), group[leader].DisposeAsync().AsTask());
        await WriteAsync();
        await Poll.UntilAsync(() => seen.Count >= 3 * 8 * 20 || projection.IsCompleted);

        await Task.WhenAll(Enumerable.Range(0, 3).Select(server => group[server].DisposeAsync().AsTask()));
        var waiting = WriteAsync();
        Array.ForEach([0, 1, 2], group.Start);
        await waiting;
        await Poll.UntilAsync(() => seen.Count >= 4 * 8 * 20 || projection.IsCompleted);

        Assert.Null(projection.Exception);
        var offsets = seen.Select(static envelope => ((Sequence)envelope.Offset).Value).ToList();
        Assert.Equal(640, offsets.Count);
        Assert.Equal(offsets.Distinct().Order(), offsets);
        Assert.All(
            seen.GroupBy(static envelope => envelope.PersistenceId, static envelope => (int)envelope.SequenceNr),
            static numbers => Assert.Equal(Enumerable.Range(1, 80), numbers));

        // The former leader, which was down during some writes, returns the same events at the same offsets.
        await using var afterRestart = new Application(group[leader]);
        var remaining = await afterRestart.ToListAsync(afterRestart.Queries.CurrentAllEvents(Offset.Sequence(offsets[99])));
        Assert.Equal(seen.Skip(100).Select(static envelope => $"{envelope}"), remaining.Select(static envelope => $"{envelope}"));

        Task WriteAsync() => Task.WhenAll(entities.Select(static async entity =>
        {
            for (var round = 0; round < 20; round++)
            {
                await entity.WriteAsync("event");
            }
        }));
    }
}
