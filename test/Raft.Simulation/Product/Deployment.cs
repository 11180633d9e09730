using Raft.Actors.Common.Dispatch;
using Raft.Actors.Node;
using Raft.Actors.Servers;
using Raft.Actors.Servers.Discovery;
using Raft.Actors.Servers.Health;
using Raft.Partitions;
using Raft.TestKit.Servers;

namespace Raft.Simulation.Product;

/// <summary>
/// Starts a service's servers with production's wiring (<see cref="ServerProcess"/>), and stands in for DNS, as it behaves for
/// the pods of a StatefulSet.
/// </summary>
internal sealed class Deployment(Service service)
{
    private static readonly TimeSpan LookupInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan StatusTimeout = TimeSpan.FromSeconds(2);

    private readonly Dictionary<ServerId, (ServerProcess Process, Func<IActorRef, DiscoveryEnvironment> DiscoveryOf)> _servers =
        [];

    /// <summary>The servers whose pods have no address yet.</summary>
    public HashSet<ServerId> Pending { get; } = [];

    private SimulatedCluster Cluster => service.Cluster;

    /// <summary>Completes the environment of a server of the service's own group, which is about to start.</summary>
    public RaftEnvironment Connect(SimulatedServer server, RaftEnvironment environment)
    {
        if (Cluster.Plan.Discovery is { } discovery)
        {
            var settings = environment.Settings with { Discovery = discovery, InitialConfiguration = Configuration.Empty };
            environment = environment with { Settings = settings };
        }

        var process = new ServerProcess(() => server.AkkaAddress, pattern => StartLookups(server, pattern));
        var (node, discoveryOf) = process.Connect(environment);
        _servers[server.Id] = (process, discoveryOf);
        return node;
    }

    public void StartDiscovery(SimulatedServer server)
    {
        var incarnation = server.Incarnation!;
        var network = service.State.NetworkOf(Partition.MapId);
        var environment = _servers[server.Id].DiscoveryOf(network.SupervisorOf(incarnation)) with
        {
            Resolve = address => network.LinkToDiscovery(server, address),
        };
        incarnation.Discovery = Cluster.World.Spawn(incarnation, DiscoveryActor.Props(environment), "discovery");
    }

    public DiscoveryReport? ReportOf(ServerId server) => _servers[server].Process.ReportOf(service.Name);

    /// <summary>Returns the verdict on a group, as a server computes it for <c>raftctl status</c>.</summary>
    public async Task<GroupHealth> SurveyAsync(ReplicaGroup group, ServerId observer)
    {
        var state = service.State;
        var self = service.ProcessOf(observer).Address;
        var isRoot = group == service.Root;
        var contacts = isRoot
            ? _servers[observer].Process.ContactsOf(service.Name).Prepend(self)
            : state.Map.AddressesOf(state.Map.Find(group.Id)!.Replicas);
        var health = await GroupHealth.SurveyAsync(
            group.Name, self, [.. contacts], address => AskAsync(observer, group, address), Cluster.DelayAsync);
        return health with { OtherHistory = isRoot ? ReportOf(observer)?.OtherHistory : null };
    }

    /// <summary>Returns a server's status in the service's own group, whichever links are cut; null if it is down.</summary>
    public Task<RaftStatus?> AskLocallyAsync(ServerId server) =>
        AskAsync(server, service.Root, service.ProcessOf(server).Address);

    private async Task<RaftStatus?> AskAsync(ServerId observer, ReplicaGroup group, string address)
    {
        try
        {
            var server = service.State.Connect(observer, group.Id, address);
            return await server.AskRemoteAsync(new GetStatus(), StatusTimeout, CancellationToken.None) as RaftStatus;
        }
        catch (AskTimeoutException)
        {
            return null;
        }
    }

    // A pod that was scaled away keeps its name until it has left its group.
    private bool HasName(ServerId server) => !Pending.Contains(server)
        && (Cluster.Members.Contains(server)
            || (Cluster.Servers.Contains(server) && service.Root.KnownConfiguration.Contains(server)));

    private NumberedHosts StartLookups(SimulatedServer server, string pattern)
    {
        var incarnation = server.Incarnation!;
        var hosts = new NumberedHosts(pattern, server.AkkaAddress, name => Task.FromResult(HasName(new ServerId(name))));
        Cluster.World.ScheduleTimer(TimeSpan.Zero, LookupInterval, incarnation, cancelable: null, () => _ = hosts.SearchAsync());
        return hosts;
    }
}
