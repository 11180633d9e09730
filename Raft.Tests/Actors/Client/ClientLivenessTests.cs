using Raft.Actors.Client;
using Raft.TestKit.Groups;
using Raft.TestKit.Network;
using Raft.TestKit.World;
using Raft.Tests.Infrastructure;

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

        // A client that probes its servers stays with the first group, and so finds none.
        RunUntil(() => messages[^1] is WatchEnded, seconds: hasExternalContacts ? 7 : 65);
        var ended = (WatchEnded)messages[^1];
        Assert.Equal(hasExternalContacts, ended.End == WatchEnd.Compacted);
        Assert.Equal(!hasExternalContacts, ended.Reason.Contains("another cluster", StringComparison.Ordinal));
    }

    // A simulation is bound to the thread that creates it, and xUnit may run the test class's constructor on a different
    // thread.
    private void StartGroup()
    {
        _clock = SimulatedClients.CreateWorld(1);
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
