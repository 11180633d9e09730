using Akka.Event;
using Raft.Actors.Client;
using Raft.TestKit.Groups;
using Raft.TestKit.Network;
using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.Tests.Actors.Client;

/// <summary>
/// The fixture of the clients' liveness tests: a group with one spare per server, and the library's real client actors.
/// </summary>
internal sealed class LivenessWorld
{
    private readonly Dictionary<SimulatedServer, ChangeFeed> _feeds = [];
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
            server => new TimedRegister(_feeds[server]));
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

    public List<string> Violations { get; } = [];

    public void ReportViolation(string rule) =>
        Violations.Add(FormattableString.Invariant($"at {World.Elapsed.TotalSeconds:F3} s: {rule}"));

    /// <summary>Starts a client actor in a process that hosts no server.</summary>
    public IActorRef StartClient(RaftClientSettings settings, int seed = 1)
    {
        var incarnation = new Incarnation($"client-{++_clients}", 1, TimeSpan.Zero);
        World.Register(incarnation);
        return World.System.ActorOf(RaftClientActor.Props(settings, Connect, seed), incarnation.Name);
    }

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
