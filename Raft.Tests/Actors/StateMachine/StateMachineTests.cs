using System.Collections.Concurrent;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.StateMachine;

/// <summary>
/// Tests state machines that throw, are slow or apply batches, and the kinds of result that they may return.
/// </summary>
public sealed class StateMachineTests(ITestOutputHelper output) : GroupTest(output, TestTime.Real)
{
    private readonly Gate _gate = new();
    private readonly ConcurrentDictionary<ServerId, int> _incarnations = new();
    private readonly ConcurrentQueue<long> _batches = new();
    private Func<ServerId, int, IStateMachine, IStateMachine> _decorate = static (_, _, machine) => machine;
    private Func<string, object?>? _resultOf;
    private Func<string, object?>? _queryResultOf;
    private TimeSpan? _timeout;

    private protected override RaftSettings SettingsOf(int number, int size)
    {
        var settings = base.SettingsOf(number, size) with { StateMachineDispatcher = "raft.state-machine-dispatcher" };
        return _timeout is not { } timeout
            ? settings
            : settings with { HeartbeatTimeout = timeout, ElectionTimeout = timeout, LeaderLeaseTimeout = timeout };
    }

    protected override IStateMachine StateMachineOf(ServerId server, ConcurrentQueue<string> applied)
    {
        var incarnation = _incarnations.AddOrUpdate(server, 1, static (_, incarnations) => incarnations + 1);
        return _decorate(server, incarnation, new TestStateMachine(applied)
        {
            BeforeApply = _ => _gate.Pass(),
            ResultOf = _resultOf,
            QueryResultOf = _queryResultOf,
            OnBatch = indexes => indexes.ToList().ForEach(_batches.Enqueue),
        });
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Command_that_throws_stops_every_replica_at_its_entry_and_none_skips_it()
    {
        _timeout = TimeSpan.FromSeconds(2);
        StartGroup(3);
        var leader = await Leader();
        await Apply(leader, "a");
        await AwaitAllApplied("a");

        // A command that is not in the log when the leader fails is refused as not done, so delay the failure until both are.
        var before = (await StatusOf(leader)).CommitIndex;
        _gate.Close();
        var poison = Send(leader, "throw");
        var behind = Send(leader, "behind");
        await Eventually(async () => Assert.Equal(before + 2, (await StatusOf(leader)).CommitIndex));
        _gate.Open();

        var failure = Assert.IsType<StateMachineFailed>(await ResponseTo(poison));
        Assert.Equal(RaftOutcome.Unknown, failure.Outcome);
        Assert.Contains("the test's state machine throws", failure.Message, StringComparison.Ordinal);
        Assert.Equal(RaftOutcome.Unknown, Assert.IsAssignableFrom<RaftFailure>(await ResponseTo(behind)).Outcome);

        // Each replica restarts, replays the log, and fails at the same index until the software is fixed.
        await Eventually(() =>
        {
            Assert.All(Servers, server =>
                Assert.True(_incarnations[server.Id] >= 2, $"{server.Id} is in incarnation {_incarnations[server.Id]}"));
            return Task.CompletedTask;
        });
        foreach (var server in Servers)
        {
            await Eventually(async () => Assert.Equal(
                (failure.Index, "the test's state machine throws"),
                (await Ask<object>(server, new GetStatus()) as RaftStatus)?.Failure is { } failed
                    ? (failed.Index, failed.Reason)
                    : default));
            Assert.DoesNotContain("behind", server.Applied);
        }
    }

    [Fact]
    public async Task Replica_that_throws_on_a_local_fault_restarts_and_converges_with_the_others()
    {
        _decorate = static (server, incarnation, machine) =>
            new ThrowsAt(server == Id(2) && incarnation == 1 ? "c5" : null, machine);
        StartGroup(3);
        var commands = Enumerable.Range(0, 10).Select(static number => $"c{number}").ToArray();
        foreach (var command in commands)
        {
            await Eventually(async () =>
            {
                if (!Servers.Any(server => server.Applied.Contains(command)))
                {
                    Assert.IsType<Applied>(await Ask<object>(await Leader(), new Apply(Bytes(command))));
                }
            });
        }

        await Eventually(() =>
        {
            Assert.All(Servers, server => Assert.Equal(commands, server.Applied.Distinct()));
            return Task.CompletedTask;
        });
        Assert.True(_incarnations[Id(2)] >= 2);
        Assert.Equal(Servers[0].Applied.AsEnumerable(), Servers[1].Applied.AsEnumerable());
    }

    [Fact]
    public async Task State_machine_factory_that_throws_is_retried_and_its_error_is_reported()
    {
        var broken = false;
        _decorate = (server, _, machine) => server == Id(3) && Volatile.Read(ref broken)
            ? throw new InvalidOperationException("the test's factory throws")
            : machine;
        StartGroup(3);
        await Leader();
        Volatile.Write(ref broken, true);
        await StopAsync(this[3]);
        StartServer(SettingsOf(3, 3));
        await Apply(await LeaderAmong(this[1], this[2]), "a");
        await Eventually(async () => Assert.Contains(
            "the test's factory throws",
            Assert.IsType<Unavailable>(await Ask<object>(this[3], new GetStatus())).Reason,
            StringComparison.Ordinal));
        Volatile.Write(ref broken, false);
        await AwaitAllApplied("a");
    }

    [Fact]
    public async Task Batches_deliver_every_command_once_and_in_order()
    {
        StartServer(SettingsOf(1, 1) with { StateMachineMaxBatchSize = 16 });
        var leader = await Leader();
        var responses = await Task.WhenAll(Enumerable.Range(0, 500).Select(number => Apply(leader, $"c{number}")));
        Assert.Equal(responses.Select(static response => response.Index), _batches);
        Assert.Equal(
            Enumerable.Range(0, 500).Select(static number => $"applied c{number}"),
            responses.Select(static response => Text(response.Result)));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Slow_state_machine_causes_no_election()
    {
        _timeout = TimeSpan.FromSeconds(2);
        StartGroup(3);
        var leader = await Leader();
        var term = (await StatusOf(leader)).Term;
        _gate.Close();
        var slow = Send(leader, "slow");
        await Eventually(() =>
        {
            Assert.Equal(3, _gate.Waiting);
            return Task.CompletedTask;
        });

        // Block the state machine for many heartbeats. The term must stay the same, and further entries must still commit.
        Network.Records = static message => message is HeartbeatResponse;
        await Eventually(() =>
        {
            Assert.True(Network.Delivered.Count > 60, $"{Network.Delivered.Count} heartbeat responses");
            return Task.CompletedTask;
        });
        var behind = Send(leader, "behind");
        await Eventually(
            async () => Assert.True((await StatusOf(leader)).CommitIndex > (await StatusOf(leader)).LastApplied + 1));
        Assert.Empty(slow.Responses);
        Assert.Equal((term, RaftRole.Leader), ((await StatusOf(leader)).Term, (await StatusOf(leader)).Role));

        _gate.Open();
        Assert.IsType<Applied>(await ResponseTo(slow));
        Assert.IsType<Applied>(await ResponseTo(behind));
        await AwaitAllApplied("slow", "behind");
    }

    [Fact]
    public async Task Query_that_throws_fails_for_its_client_without_restarting_the_state_machine()
    {
        _queryResultOf = static query => query == "bad" ? throw new InvalidOperationException("a bad query") : Bytes("good");
        StartGroup(1);
        var leader = await Leader();
        foreach (var consistency in Enum.GetValues<ReadConsistency>())
        {
            var failure = Assert.IsType<StateMachineFailed>(await Ask<object>(leader, new Read(Bytes("bad"), consistency)));
            Assert.Equal((0, RaftOutcome.NotDone), (failure.Index, failure.Outcome));
            Assert.Contains("a bad query", failure.Message, StringComparison.Ordinal);
            Assert.Equal("good", Text((await Ask<ReadResult>(leader, new Read(Bytes("ok"), consistency))).Result));
        }

        Assert.Equal(1, _incarnations[leader.Id]);
    }

    [Fact]
    public async Task Result_may_be_null_bytes_or_an_object()
    {
        _resultOf = static command => command switch
        {
            "null" => null,
            "number" => 42L,
            "memory" => new ReadOnlyMemory<byte>([1, 2]),
            _ => Bytes(command),
        };
        StartGroup(1);
        var leader = await Leader();
        Assert.Null((await Apply(leader, "null")).Result);
        Assert.Equal(42L, (await Apply(leader, "number")).Result);
        Assert.Equal([1, 2], Assert.IsType<ReadOnlyMemory<byte>>((await Apply(leader, "memory")).Result).ToArray());
        Assert.Equal("bytes", Text((await Apply(leader, "bytes")).Result));
    }

    /// <summary>Simulates a fault local to one replica, such as a full disk.</summary>
    private sealed class ThrowsAt(string? text, IStateMachine inner) : IStateMachine
    {
        public object? Apply(in Command command) =>
            Text(command.Bytes) == text ? throw new IOException("the test's replica has a local fault") : inner.Apply(in command);

        public object? Query(object query) => inner.Query(query);

        public IStateMachineSnapshot TakeSnapshot() => inner.TakeSnapshot();

        public IStateMachineRestore BeginRestore() => inner.BeginRestore();
    }
}
