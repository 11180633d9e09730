using Raft.Actors.Client;
using Raft.Actors.Protocol.Serialization;
using Raft.Partitions;
using Raft.Partitions.Client;
using Raft.Partitions.Messages;
using Raft.Partitions.StateMachine;
using Raft.TestKit.Groups;
using Raft.TestKit.Network;
using Raft.TestKit.World;

namespace Raft.Tests.Actors.Client;

/// <summary>
/// Tests real clients in virtual time: they follow changes in the group, and their watches either progress or fail.
/// </summary>
public sealed class ClientLivenessTests
{
    private const string OldServer = "akka.tcp://raft@old:1";
    private const string NewServer = "akka.tcp://raft@new:1";

    private SimulatedWorld _clock = null!;
    private LivenessWorld _world = null!;

    private SimulatedGroup Group => _world.Group;

    [Theory]
    [InlineData(100)]
    [InlineData(500)]
    [InlineData(10_000)]
    public void Writes_resume_within_a_second_of_the_election_regardless_of_their_timeout(int milliseconds)
    {
        StartGroup();
        var client = _world.StartClient(_world.ClientSettings);
        WriteUntilApplied(client, TimeSpan.FromSeconds(5));
        Group.Decommission(Group.Leader!);
        TimeSpan? electedAt = null;
        _clock.Stepped = (_, _) => electedAt ??= Group.Leader is null ? null : _clock.Elapsed;

        WriteUntilApplied(client, TimeSpan.FromMilliseconds(milliseconds));

        Assert.InRange(_clock.Elapsed - electedAt!.Value, TimeSpan.Zero, TimeSpan.FromSeconds(1));
    }

    [Fact]
    public void Watch_and_idle_client_survive_the_replacement_of_all_servers()
    {
        StartGroup();
        var idle = _world.StartClient(_world.ClientSettings);
        var messages = Watch(_world.StartClient(_world.ClientSettings));
        var replacement = new ReplacingOperator(_world);
        RunUntil(() => replacement.Remaining == 1, seconds: 60);
        _clock.RunUntil(_clock.Elapsed + TimeSpan.FromSeconds(10));
        replacement.MayReplaceLast = true;
        RunUntil(() => replacement.Remaining == 0, seconds: 60);
        _world.Originals.ToList().ForEach(Group.Decommission);

        WriteUntilApplied(idle, TimeSpan.FromSeconds(1));

        RunUntil(() => messages.OfType<KeysChanged>().Any(), seconds: 5);
    }

    [Fact]
    public void Watch_stays_open_on_an_idle_group_and_times_out_when_the_group_has_no_leader()
    {
        StartGroup();
        var messages = Watch(_world.StartClient(_world.ClientSettings));
        _clock.RunUntil(TimeSpan.FromMinutes(2));
        Assert.IsType<WatchStarted>(Assert.Single(messages));

        Group.Servers.ForEach(Group.Isolate);

        RunUntil(() => messages[^1] is WatchEnded, seconds: 65);
        var ended = (WatchEnded)messages[^1];
        Assert.Equal(WatchEnd.TimedOut, ended.End);
        Assert.Contains("has no leader", ended.Reason, StringComparison.Ordinal);
    }

    /// <summary>
    /// The log of the re-created group is longer than the old one, so no server can detect that the watch's index belongs to
    /// another log.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Watch_ends_when_its_group_is_bootstrapped_again(bool hasExternalContacts)
    {
        StartGroup();
        var (identity, isStarting) = (new GroupIdentity(1), false);
        var server = FakeServer(request => request switch
        {
            _ when isStarting => new Unavailable("it is starting"),
            ReadChanges read => new ChangesRead(read.From, []) { Source = new ChangeSource(identity) },
            _ => Statuses.Of("old", RaftRole.Leader, 1) with { Identity = identity },
        });
        var settings = _world.ClientSettings with { Contacts = [OldServer] };
        Func<ImmutableArray<string>>? external = hasExternalContacts ? () => settings.Contacts : null;
        var messages = Watch(Spawn(RaftClientActor.Props(settings, _ => server, 1, external)));
        _clock.RunUntil(_clock.Elapsed + TimeSpan.FromSeconds(12));
        Assert.IsType<WatchStarted>(Assert.Single(messages));

        isStarting = true;
        _clock.RunUntil(_clock.Elapsed + TimeSpan.FromSeconds(3));
        (identity, isStarting) = (new GroupIdentity(2), false);

        RunUntil(() => messages[^1] is WatchEnded { End: WatchEnd.Compacted }, seconds: 7);
    }

    [Theory]
    [InlineData("new", 3)]
    [InlineData("new", 9)]
    [InlineData("old", 3)]
    public void Partition_client_adopts_a_map_that_was_bootstrapped_again_or_recovered(string identity, int generation)
    {
        StartGroup();
        var map = MapOf("old", 9, OldServer);
        var groups = new GroupAccess(
            _world.ClientSettings with { Contacts = [OldServer] },
            (partition, address) => FakeServer(request => request switch
            {
                Read read when partition == Partition.MapId => new ReadResult(1, map.Query(read.Query)),
                Read => new ReadResult(1, SlotEnvelope.WrapResult(address)),
                _ => Statuses.Of("n", RaftRole.Leader, 1),
            }),
            1);
        var codec = RaftSerialization.CodecOf(_clock.System);
        var router = Spawn(Props.Create(() => new RouterActor(groups, codec)));
        Assert.Equal(OldServer, ReadSlot());

        map = MapOf(identity, generation, NewServer);
        _clock.RunUntil(_clock.Elapsed + TimeSpan.FromSeconds(7));

        Assert.Equal(NewServer, ReadSlot());

        object? ReadSlot() => ((ReadResult)Ask(router, new SlotRequest(0, new ClientRequest(new Read("address"))))).Result;
    }

    /// <summary>The router's map is up to five seconds old, so it can still be that of the lost cluster.</summary>
    [Theory]
    [InlineData("new", 1, 2, 0, false)]
    [InlineData("new", 2, 2, 0, false)]
    [InlineData("new", 2, 2, 7, false)]
    [InlineData("old", 2, 2, 0, true)]
    [InlineData("old", 2, 2, 7, true)]
    [InlineData("new", 1, 1, 7, true)]
    public void Slot_watch_continues_only_in_the_same_group_or_after_a_move(
        string nextMap, int nextPartition, uint nextGroup, int seconds, bool continues)
    {
        StartGroup();
        var map = MapOf("old", 1, OldServer);
        var identity = new GroupIdentity(1);
        var owner = 1;
        var codec = RaftSerialization.CodecOf(_clock.System);
        var changes = SlotEnvelope.WrapResult(SlotChanges.Write(new ChangesRead(5, []), codec));
        var groups = new GroupAccess(
            _world.ClientSettings with { Contacts = [OldServer] },
            (partition, _) => FakeServer(request => request switch
            {
                Read read when partition == Partition.MapId => new ReadResult(1, map.Query(read.Query)),
                Read when partition != owner => new Unavailable("it has no such partition"),
                Read => new ReadResult(1, changes) { Source = new ChangeSource(identity) },
                _ => Statuses.Of("n", RaftRole.Leader, 1),
            }),
            1);
        var router = Spawn(Props.Create(() => new RouterActor(groups, codec)));
        var cursor = new WatchCursor(1, default, _world.ClientSettings);
        cursor.Advance((ChangesRead)Poll());

        map = MapOf(nextMap, 2, OldServer, nextPartition);
        identity = new GroupIdentity(nextGroup);
        owner = nextPartition;
        _clock.RunUntil(_clock.Elapsed + TimeSpan.FromSeconds(seconds));

        Assert.IsType(continues ? typeof(ChangesRead) : typeof(ChangesCompacted), Poll());

        object Poll() => Ask(router, new SlotRequest(0, cursor.NextRequest(TimeSpan.Zero)));
    }

    private static MapMachine MapOf(string identity, long generation, string address, int partition = 1)
    {
        var machine = new MapMachine();
        using var restore = machine.BeginRestore();
        restore.Add(PartitionJson.Write(new PartitionMap
        {
            Identity = identity,
            Generation = generation,
            Servers = [new PartitionServer("n", address)],
            Partitions = [new Partition(partition) { Replicas = ["n"], IsBootstrapped = true }],
            Owners = [.. Enumerable.Repeat(partition, Slots.Count)],
        }));
        restore.Complete();
        return machine;
    }

    // A simulation is bound to the thread that creates it, and xUnit may run the test class's constructor on a different
    // thread.
    private void StartGroup()
    {
        _clock = new SimulatedWorld(1, new Trace(keepsText: false));
        _world = new LivenessWorld(_clock);
        RunUntil(() => Group.Leader is not null, seconds: 10);
    }

    private IActorRef Spawn(Props props)
    {
        _clock.Register(new Incarnation("application", 1, TimeSpan.Zero));
        return _clock.System.ActorOf(props, "application");
    }

    private CallbackActorRef FakeServer(Func<object, object> respond) => new(
        _clock,
        new RootActorPath(Address.Parse(OldServer)),
        (request, asker) => _clock.Schedule(TimeSpan.FromMilliseconds(50), null, () => asker?.Tell(respond(request))));

    private List<object> Watch(IActorRef client)
    {
        List<object> messages = [];
        _world.Ask(client, static subscriber => new Watch(subscriber, 1), (message, _) => messages.Add(message));
        return messages;
    }

    private object Ask(IActorRef client, object request)
    {
        object? response = null;
        _world.Ask(client, _ => request, (message, _) => response = message);
        RunUntil(() => response is not null, seconds: 11);
        return response!;
    }

    private void WriteUntilApplied(IActorRef client, TimeSpan timeout)
    {
        var end = _clock.Elapsed + TimeSpan.FromSeconds(25);
        while (Ask(client, new ClientRequest(new Apply(1L), timeout)) is RaftFailure failure)
        {
            Assert.True(_clock.Elapsed < end, $"writes still fail after 25 s: {failure.Message}");
        }
    }

    private void RunUntil(Func<bool> condition, int seconds)
    {
        _clock.RunUntil(_clock.Elapsed + TimeSpan.FromSeconds(seconds), condition);
        Assert.True(condition(), $"the condition does not hold after {seconds} s; {Group.Describe()}");
        Assert.Empty(_world.Violations);
    }
}
