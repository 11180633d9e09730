using Raft.Actors.Node;
using Raft.Backups;
using Raft.Backups.Archiving;
using Raft.Commands.Offline;
using Raft.TestKit.Servers;

namespace Raft.Simulation.Product;

/// <summary>
/// Servers that start from copies of a group's volumes, with the same bucket. To the archive, that is a clone while the original
/// runs, a rollback while it is down, and a rehearsal if the copy is recovered offline. The copy takes no commands.
/// </summary>
internal sealed class ClusterCopy
{
    // An election, a new base and some checks.
    private static readonly TimeSpan TimeToNotice = TimeSpan.FromSeconds(12);

    private readonly LedgerService _service;
    private readonly Dictionary<ServerId, RaftEnvironment> _environments = [];
    private readonly Dictionary<ServerId, LogArchiver> _archivers = [];
    private readonly RaftClient _client;
    private CancellationToken _stopping;

    private ClusterCopy(LedgerService service)
    {
        _service = service;
        var name = $"copy{Cluster.NextNumber()}";
        Hosts = new SimulatedHosts(Cluster.World, Cluster.Plan.Group, name, prefix: $"{name}-")
        {
            Configure = Configure,
            Started = StartArchiver,
            NodeStepped = static _ => { },
            InitialConfiguration = Configuration.Empty,
        };
        Cluster.Copies.Add(Hosts);
        var contacts = Hosts.Processes.ConvertAll(static process => process.Address);
        _client = RaftClient.Start(Cluster.World.System, new() { Group = name, Contacts = [.. contacts] }, $"{name}-client");
    }

    /// <summary>Whether it had every entry of the bucket when it started, and continues the original's history.</summary>
    public bool MayBeOriginal { get; private set; }

    private SimulatedHosts Hosts { get; }

    private SimulatedCluster Cluster => _service.Cluster;

    public static Task CloneAsync(StepRun run) => RunAsync(run, stopsOriginal: false);

    public static Task RollBackAsync(StepRun run) => RunAsync(run, stopsOriginal: true);

    private static async Task RunAsync(StepRun run, bool stopsOriginal)
    {
        var picked = RecoveryActions.PickService(
            run, static one => one is LedgerService { IsDurable: false, Archiving: not null });
        if (picked is not LedgerService service || service.Group.Voters is not [var first, ..] voters
            || !voters.TrueForAll(RecoveryActions.CanSurvive) || service.Divergences.Count > 0)
        {
            return;
        }

        await RecoveryActions.ExclusivelyAsync(run, service, async () =>
        {
            var copy = new ClusterCopy(service);
            var isRehearsal = !stopsOriginal && run.Random.Chance(0.4);
            var copied = isRehearsal ? [first] : voters;
            copied.ForEach(voter => voter.Disk.CopyTo(copy.Hosts.ServerOf(voter.Id).Disk));
            var lastIndex = copied.Max(static voter => voter.Disk.Audit().LastIndex);
            var history = LogArchiving.History.Of(first.Node!.Value);
            if (isRehearsal)
            {
                copy.RecoverOffline(first.Id);
            }

            await run.Cluster.DelayAsync(run.Random.Pick(0, 1, 1) * run.PickDuration());
            await service.Archiving!.AwaitOperatorAsync();
            var stopped = stopsOriginal ? service.Hosts.Processes.FindAll(static process => process.IsUp) : [];
            stopped.ForEach(static process => process.Kill());
            var ends = await service.Archiving.ListEndsAsync();
            var ahead = ends.Find(end => end.IsOpen && history.Has(end.Timeline) && end.Last.Index > lastIndex);
            copy.MayBeOriginal = !isRehearsal && ahead is null;
            await copy.RunAsync(copied.ConvertAll(static voter => voter.Id), ahead);
            stopped.ForEach(static process => process.StartProcess());
        });
    }

    private async Task RunAsync(List<ServerId> servers, TimelineEnd? ahead)
    {
        using var stopping = new CancellationTokenSource();
        _stopping = stopping.Token;
        _service.Archiving!.HasHadCopy = true;
        Hosts.Processes.FindAll(process => servers.Contains(process.Id)).ForEach(static process => process.StartProcess());
        var until = Cluster.Now + TimeToNotice;
        while (Cluster.Now < until)
        {
            await Cluster.PauseAsync();
            var status = Hosts.Leader is { } leader ? _archivers.GetValueOrDefault(leader.Id)?.Describe() : null;
            if (ahead is not null && status is { Problem: null })
            {
                Cluster.Report($"the archive is healthy, although the group lacks entries that it has; {ahead}");
            }

            if (status?.Problem?.Contains("another open timeline", StringComparison.Ordinal) == true)
            {
                Cluster.Coverage.Add("copy saw a rival timeline");
            }
        }

        Hosts.Processes.ForEach(static process => process.Kill());
        stopping.Cancel();
    }

    private void RecoverOffline(ServerId survivor)
    {
        var server = Hosts.ServerOf(survivor);
        var alone = new Configuration([new Server(survivor, server.Address)]);
        server.Disk.Recover(RecoveryPlan.Create(survivor, server.Disk.Audit(), alone), Cluster.Now);
    }

    private RaftEnvironment Configure(SimulatedServer server, RaftEnvironment environment)
    {
        server.SupportedVersion = int.MaxValue;
        var settings = environment.Settings with { IsLogArchived = true, ShutdownOnRemove = false };
        _environments[server.Id] = environment with { Settings = settings, StateMachine = _service.NewDetachedMachine };
        return _environments[server.Id];
    }

    private void StartArchiver(SimulatedServer server)
    {
        var incarnation = server.Incarnation!;
        var archiving = _service.Archiving!;
        var backup = new GroupBackup(Cluster.World.System, _service.Name, () => _client);
        var group = new ArchivedGroup(
            Cluster.World.System, backup, archiving.Connect(() => incarnation.IsAlive, this), archiving.Settings);
        var archiver = new LogArchiver(group, Hosts.Network.SupervisorOf(incarnation));
        _archivers[server.Id] = archiver;
        _environments[server.Id].Metrics.DescribeArchive = archiver.Describe;
        Cluster.Spawn(() => archiver.RunAsync(_stopping));
    }
}
