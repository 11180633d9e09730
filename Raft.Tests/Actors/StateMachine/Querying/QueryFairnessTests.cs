using System.Collections.Concurrent;
using Akka.Actor.Internal;
using Raft.Actors.Node;
using Raft.Actors.Protocol.Payloads;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.StateMachine.Querying;

/// <summary>Tests what queries and their objects may cost others. The simulation's QueryBursts covers their deadlines.</summary>
public sealed class QueryFairnessTests(ITestOutputHelper output) : GroupTest(output)
{
    private static readonly PayloadCodec Codec = new([typeof(Report), typeof(Lookup)]);

    private readonly List<object> _queries = [];

    [Fact]
    public async Task Lookup_does_not_wait_for_a_burst_of_reports()
    {
        var leader = await StartAsync();
        MachineOf(leader).Suspend();
        Read[] reads = [.. Enumerable.Repeat(new Read(new Report()), 80), new Read(new Lookup())];
        var requests = Array.ConvertAll(reads, read => Send(leader, string.Empty, read));
        await Ask<LeaderVerified>(leader, new VerifyLeader());

        MachineOf(leader).Resume();
        await ResponseTo(requests[^1]);

        Assert.InRange(_queries.FindIndex(static query => query is Lookup), 0, 2);
    }

    [Theory]
    [InlineData(1, 100)]
    [InlineData(90_000, 3)]
    public async Task Backlog_is_limited_by_count_and_size_and_frees_its_room(int size, int limit)
    {
        var leader = await StartAsync();
        var read = new Read(new byte[size], ReadConsistency.Stale);

        for (var round = 0; round < 2; round++)
        {
            MachineOf(leader).Suspend();
            var admitted = Enumerable.Range(0, limit).Select(_ => Send(leader, string.Empty, read)).ToList();
            await Ask<Overloaded>(leader, read);
            MachineOf(leader).Resume();
            foreach (var request in admitted)
            {
                Assert.IsType<ReadResult>(await ResponseTo(request));
            }
        }
    }

    [Fact]
    public async Task Query_that_has_expired_is_not_run()
    {
        var leader = await StartAsync();
        MachineOf(leader).Suspend();
        var read = Send(leader, string.Empty, new Read(new Report()) { Timeout = TimeSpan.FromMilliseconds(200) });

        await ElapseTime(TimeSpan.FromMilliseconds(400));
        MachineOf(leader).Resume();

        Assert.IsType<ReadTimedOut>(await ResponseTo(read));
        Assert.Empty(_queries);
    }

    [Fact]
    public async Task Node_runs_none_of_the_applications_serialization()
    {
        var leader = await StartAsync();

        foreach (var payload in new object[] { new Lookup(), Codec.Encode(new Lookup()), Codec.Capture(new Lookup()) })
        {
            await Ask<Applied>(leader, new Apply(payload));
            await Ask<ReadResult>(leader, new Read(payload));
        }

        Assert.Contains("state-machine", Lookup.Actors);
        Assert.DoesNotContain(RaftSupervisor.NodeName, Lookup.Actors);
    }

    [Fact]
    public async Task Query_that_cannot_be_written_or_read_is_refused()
    {
        var leader = await StartAsync();

        await Ask<InvalidRequest>(leader, new Read(new Version()));
        await Ask<InvalidRequest>(leader, new Read(new EncodedPayload(PayloadFormat.Json, "Unlisted {}"u8.ToArray())));
    }

    [Fact]
    public async Task Command_that_bypasses_the_supervisor_cannot_bring_unreadable_bytes_into_the_log()
    {
        var leader = await StartAsync();
        var node = Sys.ActorSelection(leader.Supervisor.Path / RaftSupervisor.NodeName);
        var valid = Codec.Encode(new Lookup());

        await AskActor<InvalidRequest>(node, new Apply(valid with { Bytes = valid.Bytes[..^1] }));
    }

    [Fact]
    public async Task Object_commands_are_checked_and_applied_with_a_custom_mailbox()
    {
        SupervisorMailbox = "akka.actor.mailbox.unbounded-deque-based";
        var leader = await StartAsync();

        await Ask<Applied>(leader, new Apply(new Report()));
        var refused = await Ask<InvalidRequest>(leader, new Apply(new Version()));

        Assert.Contains("not listed", refused.Message, StringComparison.Ordinal);
    }

    protected override IStateMachine StateMachineOf(ServerId server, ConcurrentQueue<string> applied) => new Recorder(_queries);

    private protected override RaftEnvironment Customize(RaftEnvironment environment) =>
        environment with { ApplyClock = () => _queries.Count * TimeSpan.FromMilliseconds(20) };

    private async Task<TestServer> StartAsync()
    {
        foreach (var settings in Enumerable.Range(1, 3).Select(number => SettingsOf(number, 3)))
        {
            var admission = settings.Admission with { MaxReadsWaiting = 100, MaxBytesWaiting = 1_600_000 };
            StartServer(settings with { Admission = admission }, Codec);
        }

        var leader = await Leader();
        await Apply(leader, "first");
        return leader;
    }

    public sealed record Report;

    /// <summary>Records the actors in which it is created.</summary>
    public sealed class Lookup
    {
        public Lookup() => Actors.Add(InternalCurrentActorCellKeeper.Current?.Self.Path.Name);

        public static ConcurrentBag<string?> Actors { get; } = [];
    }

    private sealed class Recorder(List<object> queries) : IStateMachine
    {
        public object? Apply(in Command command) => null;

        public object? Query(object query)
        {
            queries.Add(query);
            return null;
        }

        public IStateMachineSnapshot TakeSnapshot() => new StreamSnapshot(static _ => { });

        public IStateMachineRestore BeginRestore() => throw new NotSupportedException();
    }
}
