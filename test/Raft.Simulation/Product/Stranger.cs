using Raft.Actors.Node;
using Raft.TestKit.Servers;

namespace Raft.Simulation.Product;

/// <summary>
/// A second cluster, with a group of the same name, whose only server takes the address of a member that is down. The members and
/// their clients reach it there. It must get none of their commands, and must not join them.
/// </summary>
internal sealed class Stranger
{
    private static readonly TimeSpan RecentContact = TimeSpan.FromSeconds(4);

    private readonly LedgerService _service;
    private readonly SimulatedHosts _hosts;

    private Stranger(LedgerService service, ServerId member)
    {
        _service = service;
        var cluster = service.Cluster;
        _hosts = new SimulatedHosts(cluster.World, cluster.Plan.Group, service.Name, prefix: $"stranger{cluster.NextNumber()}-")
        {
            Configure = Configure,
            Started = static _ => { },
            NodeStepped = static _ => { },
            InitialConfiguration = new([new Server(member, service.ProcessOf(member).Address)]),
        };
    }

    public static async Task TakeAddressAsync(StepRun run)
    {
        // Only a client that has found its cluster can tell it from another.
        var cluster = run.Cluster;
        var picked = RecoveryActions.PickService(run, one => one is LedgerService { IsDurable: false, Group.Leader: not null }
            && one.FindStalled(cluster.Now - RecentContact) is null);
        var member = run.PickServer();
        if (picked is not LedgerService service || cluster.Plan.Discovery is not null || service.Rewinds.Count > 0)
        {
            return;
        }

        await RecoveryActions.ExclusivelyAsync(run, service, async () =>
        {
            service.VerifiedGroup = default;
            if (await cluster.TryAsync(service.Admin.RequestAsync<IRaftReply>(new VerifyLeader()))
                && !service.VerifiedGroup.IsNone && !cluster.IsHealed)
            {
                await new Stranger(service, member).RunAsync(run, member);
            }
        });
    }

    private async Task RunAsync(StepRun run, ServerId member)
    {
        var (own, process) = (_service.ProcessOf(member), _hosts.Processes.Find(one => one.Id == member)!);
        var server = _hosts.ServerOf(member);
        var wasUp = own.IsUp;
        own.Kill();
        process.StartProcess();
        _service.Hosts.Lend(member, _hosts);
        await run.Cluster.DelayAsync(TimeSpan.FromSeconds(run.Random.Pick(4, 15)));
        if (server.Observe() is { Configuration: { IsEmpty: false } configuration })
        {
            run.Cluster.Coverage.Count("second cluster at a member's address", $"{member}");
            if (configuration.Servers.Length > 1 || configuration.Identity == _service.Group.KnownConfiguration.Identity)
            {
                run.Cluster.Report($"a server that lists only itself has joined another cluster; {configuration}");
            }
        }

        if (server.Disk.Audit().Entries.Any(static entry => entry.Kind == EntryKind.Command))
        {
            run.Cluster.Report($"a command has reached another cluster at the address of {member}");
        }

        _service.Hosts.Lend(member, null);
        process.Kill();
        if (wasUp || run.Cluster.IsHealed)
        {
            own.StartProcess();
        }
    }

    private RaftEnvironment Configure(SimulatedServer server, RaftEnvironment environment)
    {
        server.SupportedVersion = int.MaxValue;
        var settings = environment.Settings with { AutoInit = true };
        return environment with { Settings = settings, StateMachine = _service.NewDetachedMachine };
    }
}
