using Raft.Actors.Common.Dispatch;
using Raft.Actors.Discovery;
using Raft.Actors.Node;
using Raft.Actors.Startup;
using Raft.Hosting.Health;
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

    /// <summary>Completes the environment of a server that is about to start.</summary>
    public RaftEnvironment Connect(SimulatedServer server, RaftEnvironment environment)
    {
        if (Cluster.Plan.Discovery is { } discovery)
        {
            var settings = environment.Settings with { Discovery = discovery, InitialConfiguration = Configuration.Empty };
            environment = environment with { Settings = settings };
        }

        var process = new ServerProcess(() => server.AkkaAddress, pattern => StartLookups(server, pattern));
        service.Neighbour?.StartIn(process, environment);
        var (node, discoveryOf) = process.Connect(environment);
        _servers[server.Id] = (process, discoveryOf);
        return node;
    }

    public void StartDiscovery(SimulatedServer server)
    {
        var incarnation = server.Incarnation!;
        var network = service.Hosts.Network;
        var environment = _servers[server.Id].DiscoveryOf(network.SupervisorOf(incarnation)) with
        {
            Resolve = address => network.LinkToDiscovery(server, address),
        };
        incarnation.Discovery = Cluster.World.Spawn(incarnation, DiscoveryActor.Props(environment), "discovery");
    }

    public DiscoveryReport? ReportOf(ServerId server) => _servers[server].Process.ReportOf(service.Name);

    /// <summary>Returns the verdict on the group, as a server computes it for <c>raftctl status</c>.</summary>
    public async Task<GroupHealth> SurveyAsync(ServerId observer)
    {
        var self = service.ProcessOf(observer).Address;
        var contacts = _servers[observer].Process.ContactsOf(service.Name).Prepend(self);
        var health = await new GroupSurvey(
            service.Name, self, (address, request) => AskAsync(observer, address, request), Cluster.DelayAsync)
            .RunAsync([.. contacts]);
        return health with { OtherHistory = ReportOf(observer)?.OtherHistory };
    }

    /// <summary>Returns a server's status, whichever links are cut; null if it is down.</summary>
    public Task<RaftStatus?> AskLocallyAsync(ServerId server) => AskAsync(server, service.ProcessOf(server).Address, new());

    private async Task<RaftStatus?> AskAsync(ServerId observer, string address, GetStatus request)
    {
        try
        {
            var server = service.Hosts.Connect(observer, address);
            return await server.AskRemoteAsync(request, StatusTimeout, CancellationToken.None) as RaftStatus;
        }
        catch (AskTimeoutException)
        {
            return null;
        }
    }

    // A pod that was scaled away keeps its name until it has left its group.
    private bool HasName(ServerId server) => !Pending.Contains(server)
        && (Cluster.Members.Contains(server)
            || (Cluster.Servers.Contains(server) && service.Group.KnownConfiguration.Contains(server)));

    private NumberedHosts StartLookups(SimulatedServer server, string pattern)
    {
        var incarnation = server.Incarnation!;
        var hosts = new NumberedHosts(pattern, server.AkkaAddress, name => Task.FromResult(HasName(new ServerId(name))));
        Cluster.World.ScheduleTimer(TimeSpan.Zero, LookupInterval, incarnation, cancelable: null, () => _ = hosts.SearchAsync());
        return hosts;
    }
}
