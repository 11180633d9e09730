using System.Collections.Concurrent;
using Raft.Actors.Client;
using Raft.Actors.StateMachine.Watching;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.StateMachine.Watching;

/// <summary>Tests watches on a real group whose servers stop and restart.</summary>
public sealed class WatchGroupTests(ITestOutputHelper output) : GroupTest(output, TestTime.Real)
{
    private readonly ConcurrentDictionary<ServerId, ChangeFeed> _feeds = [];

    private int _maxBytes = 1_000_000;

    protected override ChangeFeed? ChangesOf(ServerId server) => _feeds[server] = new ChangeFeed(_maxBytes);

    protected override IStateMachine StateMachineOf(ServerId server, ConcurrentQueue<string> applied) =>
        new PublishingMachine(new RecordingStateMachine(applied), _feeds[server]);

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Subscriber_sees_every_change_once_and_in_order_across_leader_failures()
    {
        StartGroup(3);
        var client = StartClient();
        var subscriber = CreateTestProbe("subscriber");
        client.Watch(subscriber, 1);
        var seen = new List<KeyChange>();
        var watching = Task.Run(async () =>
        {
            while (seen.Count == 0 || Text(seen[^1].Value!.Value) != "last")
            {
                if (await subscriber.ExpectMsgAsync<object>() is KeysChanged changed)
                {
                    seen.AddRange(changed.Changes);
                    subscriber.LastSender.Tell(new ContinueWatch());
                }
            }
        });
        var streamed = StreamAsync(client, "last");
        for (var round = 0; round < 3; round++)
        {
            for (var number = 0; number < 30; number++)
            {
                await client.ApplyAsync(Bytes($"c{round}-{number}"), TimeSpan.FromSeconds(60));
            }

            var leader = await Leader();
            await StopAsync(leader);
            await Leader();
            StartServer(leader.Settings);
        }

        await client.ApplyAsync(Bytes("last"), TimeSpan.FromSeconds(60));
        await watching.WaitAsync(WaitTimeout);
        var applied = await AwaitConvergence();
        Assert.Equal(applied[..^1], seen.Select(static change => Text(change.Value!.Value)));
        Assert.Equal(seen.Select(static change => change.Index).Order().Distinct(), seen.Select(static change => change.Index));
        Assert.Equal(seen.Select(static change => change.Index), await streamed.WaitAsync(WaitTimeout));
    }

    [Fact]
    public async Task Watch_from_now_starts_after_the_commit_index_even_on_a_just_restarted_server()
    {
        StartGroup(3);
        var leader = await Leader();
        for (var number = 0; number < 20; number++)
        {
            await Apply(leader, $"c{number}");
        }

        var committed = (await StatusOf(leader)).CommitIndex;
        var revision = _feeds[leader.Id].Last;
        var server = Servers.First(other => other != leader);
        await StopAsync(server);

        // The restarted server learns the leader's ID but not the commit index, so from its local state all committed entries
        // look like future changes.
        Network.Drop(message => message is AppendEntries && message.Header.To == server.Id);
        server = StartServer(server.Settings);
        await Eventually(
            async () => Assert.Equal(leader.Id, Assert.IsType<RaftStatus>(await Ask<object>(server, new GetStatus())).LeaderId));
        var pendingRead = Ask<object>(server, new ReadChanges(0, default));
        Assert.True((await StatusOf(server)).CommitIndex < committed);
        Network.Heal();
        var next = Assert.IsType<ChangesRead>(await pendingRead).Next;
        Assert.True(next > revision, $"the watch starts at {next}, but {revision} was already committed");

        await Apply(leader, "new");
        var read = await Ask<ChangesRead>(server, new ReadChanges(next, default) { Wait = WaitTimeout });
        Assert.Equal("new", Text(read.Changes[0].Value!.Value));
    }

    [Fact]
    public async Task Changes_actor_failure_is_reported_to_readers_and_the_actor_recovers()
    {
        StartGroup(1);
        var leader = await Leader();
        var now = await Ask<ChangesRead>(leader, new ReadChanges(0, default));
        var waiting = Ask<object>(leader, new ReadChanges(now.Next, default) { Wait = TimeSpan.FromSeconds(60) });
        await Ask<ChangesRead>(leader, new ReadChanges(0, default));
        Sys.ActorSelection(leader.Supervisor.Path / ChangesActor.Name).Tell(Kill.Instance);
        Assert.IsType<ShuttingDown>(await waiting);
        await Eventually(async () => Assert.IsType<ChangesRead>(
            await leader.Supervisor.Ask<object>(new ReadChanges(0, default), TimeSpan.FromSeconds(1))));
    }

    [Fact]
    public async Task Watch_of_compacted_changes_ends_and_can_resume_after_reading_the_state()
    {
        _maxBytes = 2000;
        StartGroup(3);
        var client = StartClient();
        for (var number = 0; number < 100; number++)
        {
            await client.ApplyAsync(Bytes($"c{number}"), TimeSpan.FromSeconds(20));
        }

        var subscriber = CreateTestProbe("subscriber");
        client.Watch(subscriber, 1);
        await subscriber.ExpectMsgAsync<WatchStarted>();
        var ended = await subscriber.ExpectMsgAsync<WatchEnded>();
        Assert.Equal(WatchEnd.Compacted, ended.End);
        var refused = await Assert.ThrowsAsync<RaftRequestException>(() => StreamAsync(client, "none"));
        Assert.IsType<ChangesCompacted>(refused.Failure);

        // Recover as the error advises: read the state, then watch from the revision after it.
        var state = await client.ReadAsync(new ReadOnlyMemory<byte>(Bytes("all")));
        client.Watch(subscriber, state.Revision + 1);
        await client.ApplyAsync(Bytes("next"), TimeSpan.FromSeconds(20));
        await subscriber.ExpectMsgAsync<WatchStarted>();
        Assert.Equal("next", Text((await subscriber.ExpectMsgAsync<KeysChanged>()).Changes[0].Value!.Value));
    }

    private static async Task<long[]> StreamAsync(RaftClient client, string last)
    {
        var indexes = new List<long>();
        await foreach (var change in client.WatchAsync(1))
        {
            indexes.Add(change.Index);
            if (Text(change.Value!.Value) == last)
            {
                break;
            }
        }

        return [.. indexes];
    }

    private RaftClient StartClient()
    {
        var settings = new RaftClientSettings
        {
            Group = "test",
            Contacts = [.. ConfigurationOf(3).Servers.Select(static server => server.Address)],
            AttemptTimeout = TimeSpan.FromMilliseconds(700),
        };
        return new RaftClient(Sys.ActorOf(RaftClientActor.Props(
            settings,
            address => Servers.FirstOrDefault(
                server => address.Contains(server.Id.Value, StringComparison.Ordinal))?.Supervisor ?? Sys.DeadLetters,
            7)));
    }
}
