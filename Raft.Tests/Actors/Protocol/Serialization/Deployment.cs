using Raft.Actors.Protocol.Payloads;
using Raft.TestKit.Groups;
using Raft.TestKit.Network;
using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.Tests.Actors.Protocol.Serialization;

/// <summary>One release of an application.</summary>
internal sealed record Release(string Build, PayloadCodec Codec, Func<IStateMachine> Factory)
{
    public static readonly Release First = Of<Before.Order>();
    public static readonly Release Second = Of<After.Order>();
    public static readonly Release Bare = Of<BareOrder>();
    public static readonly Release Counting = First with { Build = "counting", Factory = static () => new CountingOrders() };

    private static Release Of<TOrder>() => new($"{typeof(TOrder)}", new([typeof(TOrder)]), static () => new Orders<TOrder>());
}

/// <summary>Three simulated servers, each of which runs its own release.</summary>
internal sealed class Deployment
{
    private static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(15);

    private readonly SimulatedWorld _world;
    private readonly Dictionary<ServerId, Release> _releases = [];

    public Deployment(Release initial, ulong seed = 1)
    {
        _world = new SimulatedWorld(seed, new Trace(false)) { Logged = static (_, _) => { } };
        var plan = new GroupPlan
        {
            Servers = 3,
            Snapshots = new SnapshotSettings { TrailingEntries = 0 },
            Configure = (server, environment) => environment with
            {
                // Each release has its own snapshot format, and a killed server has no copy with which to check its replay.
                Settings = environment.Settings with
                {
                    StateMachineName = "orders",
                    Integrity = environment.Settings.Integrity with { CheckReplay = false },
                },
                Codec = ReleaseOf(server).Codec,
                FixedBuild = ReleaseOf(server).Build,
            },
        };
        Group = new SimulatedGroup(_world, plan, server => ReleaseOf(server).Factory());
        Settle();

        Release ReleaseOf(SimulatedServer server) => _releases.GetValueOrDefault(server.Id, initial);
    }

    public SimulatedGroup Group { get; }

    public List<SimulatedServer> Servers => Group.Servers;

    public void Settle() => _world.RunUntil(_world.Elapsed + SettleTime);

    public void Deploy(Release release, params IEnumerable<SimulatedServer> servers)
    {
        foreach (var server in servers)
        {
            Group.Kill(server);
            _releases[server.Id] = release;
            Group.Start(server);
            Settle();
        }
    }

    public void Lead(SimulatedServer server)
    {
        Ask(Group.Leader, new TransferLeadership(server.Id));
        Settle();
    }

    public void TakeSnapshots() => Servers.ForEach(server => Ask(server, new TakeSnapshot()));

    /// <summary>Sends an order from a client of a release to the leader.</summary>
    public object? Write(Release client, object order) => Ask(Group.Leader, new Apply(client.Codec.Encode(order)));

    /// <summary>Returns a server's state, or null if it does not serve.</summary>
    public object? StateOf(SimulatedServer server) => (Ask(server, new Read("all", ReadConsistency.Stale)) as ReadResult)?.Result;

    /// <summary>Returns the response to a local request, or null if there is none.</summary>
    public object? Ask(SimulatedServer? server, IRaftRequest request)
    {
        object? response = null;
        if (server is { IsUp: true })
        {
            var path = new RootActorPath(Address.AllSystems) / "client";
            Group.Network.Tell(server.Incarnation!, request, new CallbackActorRef(_world, path, (one, _) => response = one));
            _world.RunUntil(_world.Elapsed + SettleTime, () => response is not null);
        }

        return response;
    }
}
