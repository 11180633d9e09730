using Akka.Event;
using Raft.Actors.Client;
using Raft.Actors.Watching;
using Raft.Simulation.Registers;
using Raft.TestKit.Groups;
using Raft.TestKit.Network;
using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.Simulation.Liveness;

/// <summary>
/// The environment of a liveness simulation: a group with one spare per server, the library's real clients, and the state
/// that the invariants need.
/// </summary>
internal sealed class LivenessWorld
{
    private readonly Dictionary<SimulatedServer, ChangeFeed> _feeds = [];
    private long _clock;
    private int _clients;

    public LivenessWorld(SimulatedWorld world)
    {
        World = world;

        // Use at least three servers, because a server that bootstraps alone refuses to add others.
        var plan = GroupFaults.Plan(world.Seed);
        plan = plan with { Servers = Math.Max(3, plan.Servers) };
        Group = new SimulatedGroup(
            world,
            plan with { Spares = plan.Servers, NewFeed = server => _feeds[server] = new ChangeFeed(1 << 20) },
            server => new TimedRegister(_feeds[server], index => Writes.Add(index)));
        Originals = [.. Group.Servers.Take(plan.Servers)];
        world.Logged = OnLogged;
    }

    public SimulatedWorld World { get; }

    public SimulatedGroup Group { get; }

    /// <summary>The group's initial servers, which are the only contacts that clients are given.</summary>
    public ImmutableArray<SimulatedServer> Originals { get; }

    /// <summary>The default settings of a client.</summary>
    public RaftClientSettings ClientSettings =>
        new() { Group = "test", Contacts = [.. Originals.Select(static server => server.Address)] };

    /// <summary>The indexes of all applied writes.</summary>
    public SortedSet<long> Writes { get; } = [];

    public List<Operation> History { get; } = [];

    public List<string> Violations { get; } = [];

    /// <summary>Returns the next position in the order of all calls and responses.</summary>
    public long Tick() => ++_clock;

    public void ReportViolation(string rule) =>
        Violations.Add(FormattableString.Invariant($"at {World.Elapsed.TotalSeconds:F3} s: {rule}"));

    /// <summary>Starts a client actor in a process that hosts no server.</summary>
    public IActorRef StartClient(RaftClientSettings settings, int seed = 1)
    {
        var incarnation = new Incarnation($"client-{++_clients}", 1, TimeSpan.Zero);
        World.Register(incarnation);
        return World.System.ActorOf(RaftClientActor.Props(settings, Connect, seed), incarnation.Name);
    }

    /// <summary>Starts a client actor with random settings.</summary>
    public IActorRef StartClient(SeededRandom random) => StartClient(
        ClientSettings with
        {
            ExactlyOnce = random.Chance(0.5),
            Timeout = TimeSpan.FromSeconds(random.Pick(1, 10)),
            WatchTimeout = TimeSpan.FromSeconds(random.Pick(3, 60)),
        },
        random.Next(int.MaxValue));

    /// <summary>Sends a message to a client actor and passes each response, with its sender, to a callback.</summary>
    public void Ask(IActorRef client, Func<IActorRef, object> message, Action<object, IActorRef?> onResponse)
    {
        var user = new CallbackActorRef(World, client.Path / "user", onResponse);
        client.Tell(message(user), user);
    }

    private CallbackActorRef Connect(string address)
    {
        var server = Group.Servers.Find(server => server.Address == address)!;
        var path = new RootActorPath(server.AkkaAddress);
        var responder = new CallbackActorRef(World, path, static (_, _) => { });
        return new CallbackActorRef(
            World, path,
            (request, asker) => Group.Ask(server, (IRaftRequest)request, response => asker?.Tell(response, responder)));
    }

    private void OnLogged(Incarnation? incarnation, LogEvent entry)
    {
        if (World.Trace.KeepsText)
        {
            World.Trace.Line(World.Now, incarnation?.Name ?? string.Empty, $"{entry.LogLevel()} {entry.Message}");
        }

        if (entry is Error { Cause: { } cause })
        {
            ReportViolation($"an actor of {incarnation} threw {cause.GetBaseException()}");
        }
    }
}
