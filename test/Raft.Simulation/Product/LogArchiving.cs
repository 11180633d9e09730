using Raft.Actors.Node;
using Raft.Backups;
using Raft.Backups.Archiving;
using Raft.Backups.Stores;
using Raft.Settings;
using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>
/// Runs the real archivers of a service against a <see cref="SimulatedBucket"/>, and checks four rules. A replay to an index
/// equals the backup that was taken there. A server that reports a lag and no problem can restore all that is older. The
/// retention keeps its period. A new group whose predecessor has an archive serves only after an operator has acted.
/// </summary>
/// <param name="service">The service.</param>
/// <param name="newMachine">Creates a state machine that belongs to no replica.</param>
internal sealed class LogArchiving(Service service, Func<ChangeFeed, IStateMachine> newMachine)
{
    // The servers' clocks run at different rates, and a status is some milliseconds old when it arrives.
    private static readonly TimeSpan Tolerance = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan OperatorDelay = TimeSpan.FromSeconds(2);

    private readonly SeededRandom _random = SeededRandom.Stream(service.Cluster.World.Seed, $"{service.Name} archive");
    private readonly Dictionary<ServerId, Process> _processes = [];
    private readonly List<(TimeSpan At, History History, long Index)> _applied = [];
    private readonly List<(History History, Archive Backup)> _backups = [];
    private List<Period> _periods = [];
    private bool _mustWait;
    private bool _isRestoringLoss;

    private SimulatedCluster Cluster => service.Cluster;

    private ArchiveSettings Settings => field ??= new(
        TimeSpan.FromMilliseconds(_random.Pick(300, 1000)), TimeSpan.FromSeconds(_random.Pick(6, 20, 3600)), _random.Pick(1, 3))
    {
        SegmentBytes = _random.Pick(300, 1 << 20),
        IdleInterval = TimeSpan.FromSeconds(_random.Pick(5, 60)),
    };

    private History? CurrentHistory => service.Group.Leader?.Node is { } leader ? History.Of(leader) : null;

    /// <summary>Rolls a running group back to an index or a time, as after a wrong command.</summary>
    public static async Task RestoreMomentAsync(StepRun run)
    {
        if (RecoveryActions.PickService(run, static one => one.Archiving is not null) is not { } picked)
        {
            return;
        }

        var archiving = picked.Archiving!;
        if (await archiving.ReplayBackupAsync(run.Pick(archiving._backups), archiving.Connect()) is { } replayed
            && !picked.IsRewinding && !run.Cluster.IsHealed && !run.Cluster.IsReserved)
        {
            await RecoveryActions.RestoreAsync(run, picked, replayed);
        }
    }

    /// <summary>Loses all disks at once, and restores the archive. The new cluster may lack only the lag.</summary>
    public static async Task LoseClusterAsync(StepRun run)
    {
        if (RecoveryActions.PickService(run, static one => one.Archiving is not null) is { } picked)
        {
            await RecoveryActions.ExclusivelyAsync(run, picked, picked.Archiving!.LoseClusterAsync);
        }
    }

    public RaftEnvironment Connect(SimulatedServer server, RaftEnvironment environment)
    {
        _processes.GetValueOrDefault(server.Id)?.Stopping.Cancel();
        _processes[server.Id] = new Process(server, environment);
        return environment with { Settings = environment.Settings with { IsLogArchived = true } };
    }

    public void StartArchiver(SimulatedServer server)
    {
        var process = _processes[server.Id];
        var incarnation = server.Incarnation!;
        var supervisor = service.Hosts.Network.SupervisorOf(incarnation);

        // The service's client does not exist until its first servers have started.
        Cluster.Spawn(() =>
        {
            process.Archiver = new LogArchiver(GroupOn(Cluster.Bucket.Connect(() => incarnation.IsAlive)), supervisor);
            process.Environment.Metrics.DescribeArchive = process.Archiver.Describe;
            return process.Archiver.RunAsync(process.Stopping.Token);
        });
    }

    /// <summary>Called before new servers with empty disks replace the service's.</summary>
    public void OnDeploying() => _mustWait = Cluster.Bucket.HasFolder($"archive/{service.Name}");

    /// <summary>Records that the operator restores the group, or lets it start empty.</summary>
    public void AllowOpening() => _mustWait = false;

    public void StartChecks()
    {
        Cluster.Spawn(WatchAsync);
        Cluster.Spawn(OperateAsync);
        Cluster.Spawn(SampleAsync);
    }

    /// <summary>Describes a running voter whose archive is not healthy; null if there is none.</summary>
    public string? FindUnhealthy() => service.Group.Voters
        .Select(voter => _processes[voter.Id].Archiver?.Describe())
        .Select(status => status is null ? null : status.Problem ?? FindWrongTimeline(status))
        .Where(static problem => problem is not null)
        .Select(problem => $"the archive of {service.Name} is not healthy: {problem}")
        .FirstOrDefault();

    /// <summary>Once the faults have ended, replays the latest write and some earlier backups, none of which may fail.</summary>
    public async Task CheckFinallyAsync()
    {
        var start = Cluster.Now;
        if (await TryExportAsync(ArchiveTarget.Latest, Cluster.Bucket.Truth) is { } latest)
        {
            service.Keys.ForEach(key => key.Observe(latest.Lists[key], start, "the latest replay"));
        }

        foreach (var backup in _backups.TakeLast(4).ToList())
        {
            await ReplayBackupAsync(backup, Cluster.Bucket.Truth);
        }
    }

    private string? FindWrongTimeline(ArchiveStatus status) =>
        Timeline.TryParse(status.Timeline ?? string.Empty) is { } timeline && History.Of(timeline) != CurrentHistory
            ? $"it is written to {timeline.Name}, which is the timeline of another history"
            : null;

    private IObjectStore Connect() => Cluster.Bucket.Connect(static () => true);

    private ArchivedGroup GroupOn(IObjectStore store) => new(Cluster.World.System, service.Backup, store, Settings);

    private ArchivedGroupReader ReaderOn(IObjectStore store) => new(GroupOn(store), CreateReplayEnvironment);

    private ReplayEnvironment CreateReplayEnvironment()
    {
        var settings = _processes.Values.First().Environment.Settings with { Integrity = new IntegritySettings() };

        // A ledger on disk has another class where it belongs to no replica.
        var name = service is LedgerService { IsDurable: true } ? nameof(DurableLedger) : settings.StateMachineName;
        return new ReplayEnvironment(newMachine, settings with { StateMachineName = name }, Directory: null);
    }

    private async Task WatchAsync()
    {
        for (var round = 0; ; round++)
        {
            await Cluster.PauseAsync();
            if (service.Group.Leader?.Node is not { } leader)
            {
                continue;
            }

            if (_mustWait && !leader.Configuration.IsAwaitingRestore)
            {
                Cluster.Report($"a new group serves although its predecessor has an archive; {service.Name}");
            }

            var entries = Enumerable.Range(1, (int)(leader.Log.LastIndex - leader.Log.BaseIndex));
            if (leader.Configuration.IsAwaitingRestore && entries.Any(
                offset => leader.Log.SlotAt(leader.Log.BaseIndex + offset).Kind is EntryKind.Command or EntryKind.Transaction))
            {
                Cluster.Report($"a group that waits for its restore has accepted a command; {service.Name}");
            }

            if (!leader.Configuration.IsAwaitingRestore && leader.Log.TermAt(leader.LastApplied) == leader.Term)
            {
                _applied.Add((Cluster.Now, History.Of(leader), leader.LastApplied));
            }

            if (round % 5 == 0)
            {
                await CheckLagAsync(History.Of(leader));
                await CheckRetentionAsync();
            }
        }
    }

    /// <summary>Checks the figure of every running server against the objects that the bucket really has.</summary>
    private async Task CheckLagAsync(History history)
    {
        var periods = (await ReaderOn(Cluster.Bucket.Truth).ListPeriodsAsync(default)).FindAll(history.Has);
        var restorable = periods.Select(static period => period.Last.Index).DefaultIfEmpty().Max();
        foreach (var (server, process) in _processes)
        {
            if (FindClaim(process, history) is not { } claimedAt)
            {
                continue;
            }

            var claimed = _applied.FindLast(one => one.History == history && one.At <= claimedAt).Index;
            Cluster.Coverage.Add("archive lag checked");
            if (claimed > restorable)
            {
                Cluster.Report(
                    $"the archive's lag is too low; {server} claims {claimed} of {service.Name}, but {restorable} is stored");
            }
        }
    }

    /// <summary>Checks that whatever was restorable stays so, until it is older than the retention.</summary>
    private async Task CheckRetentionAsync()
    {
        var periods = await ReaderOn(Cluster.Bucket.Truth).ListPeriodsAsync(default);
        var cutoff = (Cluster.Time.GetUtcNow() - Settings.Retention).ToUnixTimeMilliseconds();
        foreach (var earlier in _periods.Where(earlier => earlier.Last.Timestamp > cutoff))
        {
            var from = Math.Max(earlier.First.Timestamp, cutoff);
            if (!periods.Exists(now =>
                now.Timeline == earlier.Timeline && now.First.Timestamp <= from && now.Last.Index >= earlier.Last.Index))
            {
                Cluster.Report(
                    $"the retention has deleted too much; {earlier.Timeline.Name} had {earlier.First} to {earlier.Last}");
            }
        }

        _periods = periods;
    }

    /// <summary>Returns the time before which a server claims that every write is restorable; null if it has a problem.</summary>
    private TimeSpan? FindClaim(Process process, History history) =>
        process.Server.Observe() is { } node && History.Of(node) == history
        && process.Archiver?.Describe() is { Problem: null, Lag: { } lag } status
        && Timeline.TryParse(status.Timeline ?? string.Empty) is { } timeline
        && history == History.Of(timeline)
            ? Cluster.Now - lag - Tolerance
            : null;

    /// <summary>Lets a new group start empty, unless the operator is about to restore it.</summary>
    private async Task OperateAsync()
    {
        while (true)
        {
            await Cluster.UntilAsync(IsWaiting);
            Cluster.Coverage.Count("group waited", service.Name);
            await Cluster.DelayAsync(OperatorDelay);
            await Cluster.UntilAsync(() => !service.IsRewinding || !IsWaiting(), 10 * OperatorDelay);
            if (IsWaiting() && !_isRestoringLoss)
            {
                AllowOpening();
                await Cluster.TryAsync(new ArchiveClient([service.Backup], [], static _ => string.Empty).StartEmptyAsync());
            }
        }

        bool IsWaiting() => service.Group.Leader?.Node?.Configuration.IsAwaitingRestore == true;
    }

    /// <summary>Takes backups, which the model judges, and compares replays with them while the faults go on.</summary>
    private async Task SampleAsync()
    {
        while (!Cluster.IsHealed)
        {
            await Cluster.DelayAsync(_random.Between(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(8)));
            var history = CurrentHistory;
            if (history is null || service.IsRewinding || Cluster.IsReserved || Cluster.IsHealed)
            {
                continue;
            }

            var writing = Archive.WriteAsync(Cluster, [service]);
            if (await Cluster.TryAsync(writing) && history == CurrentHistory)
            {
                _backups.Add((history, await writing));
                await ReplayBackupAsync(_random.Pick<(History, Archive)>([.. _backups]), Connect());
            }
        }
    }

    /// <summary>Replays to the index of a backup, if a period has it, and returns the result.</summary>
    private async Task<Archive?> ReplayBackupAsync((History History, Archive Backup) sample, IObjectStore store)
    {
        if (sample.Backup is not { Index: var index } backup)
        {
            return null;
        }

        var periods = await ReaderOn(Cluster.Bucket.Truth).ListPeriodsAsync(default);
        if (periods.Find(one => sample.History.Has(one) && one.First.Index <= index && index <= one.Last.Index) is not { } period
            || await TryExportAsync(new ArchiveTarget { Index = index, Timeline = period.Timeline.Name }, store)
                is not { } replayed)
        {
            return null;
        }

        Cluster.Coverage.Count("archive replayed", $"{service.Name} {index}");
        if (replayed.Index != index || service.Keys.Exists(key => !replayed.Lists[key].SequenceEqual(backup.Lists[key])))
        {
            Cluster.Report($"a replay differs from the backup at its index; {service.Name} at {index}, {period.Timeline.Name}");
        }

        return replayed;
    }

    /// <summary>Replays the archive. Returns null if that is refused for a reason that the faults explain.</summary>
    private async Task<Archive?> TryExportAsync(ArchiveTarget target, IObjectStore store)
    {
        using var stream = new MemoryStream();
        var export = new ArchiveExport(new ArchiveWriter(stream), target, progress: null, Cluster.Time, default);
        try
        {
            var manifest = await export.RunAsync([ReaderOn(store)]);
            return await Archive.ReadAsync(stream.ToArray(), service, manifest);
        }
        catch (BackupException refused)
        {
            Cluster.Trace("replay", refused.Message);
            if (!IsExplained(refused.Message, target))
            {
                Cluster.Report($"a replay failed; {refused.Message}");
            }

            return null;
        }
    }

    private bool IsExplained(string refusal, ArchiveTarget target)
    {
        if (refusal.Contains("replay of the log differs", StringComparison.Ordinal))
        {
            // The replicas have agreed on a state that a correct state machine does not compute.
            return service.Divergences.Count > 0;
        }

        string[] ofBucket = ["simulated failure"];
        string[] ofRetention = ["no longer", "does not cover", "no base in a timeline"];
        string[] ofLoss = ["no base of it", "can restore only up to", "several clusters", "no leader has confirmed"];
        var mayHaveExpired = Settings.BaseInterval < TimeSpan.FromMinutes(1);
        return ofBucket.Concat(mayHaveExpired ? ofRetention : []).Concat(_isRestoringLoss && target.Index is null ? ofLoss : [])
            .Any(reason => refusal.Contains(reason, StringComparison.Ordinal));
    }

    private async Task LoseClusterAsync()
    {
        await RecoveryActions.CloseAsync(service);
        var history = CurrentHistory;
        var claimedAt = history is null ? null : _processes.Values.Max(process => FindClaim(process, history));
        _isRestoringLoss = true;
        var lostAt = Cluster.Now;
        service.Deploy();
        var mustWait = _mustWait;
        await Cluster.UntilAsync(() => service.Group.Leader is not null);
        await Cluster.DelayAsync(OperatorDelay);
        var latest = mustWait ? await TryExportAsync(ArchiveTarget.Latest, Cluster.Bucket.Truth) : null;
        foreach (var key in latest is null ? [] : service.Keys)
        {
            key.Observe(latest!.Lists[key], claimedAt ?? TimeSpan.Zero, "the archive of a lost cluster");
        }

        var rewind = new Rewind(lostAt, service.Keys.ToDictionary(static key => key, static _ => Array.Empty<long>()));
        service.Rewinds.Add(rewind);
        if (latest is not null)
        {
            await RecoveryActions.RepeatRestoreAsync(service, latest, new RestoreOptions());
            await RecoveryActions.EndRestoreAsync(service, rewind, latest);
            Cluster.Coverage.Count("lost cluster restored", service.Name);
        }

        _isRestoringLoss = false;
        rewind.End = latest is null ? Cluster.Now : rewind.End;
    }

    /// <summary>The log of one group between two forced recoveries, in which an index has one meaning.</summary>
    private sealed record History(GroupIdentity Group, long Recoveries)
    {
        public static History Of(in NodeObservation node) => new(node.Configuration.Identity, Timeline.RecoveriesOf(node.Term));

        public static History Of(Timeline timeline) => new(timeline.Group, timeline.Recoveries);

        public bool Has(Period period) => Of(period.Timeline) == this;
    }

    private sealed record Process(SimulatedServer Server, RaftEnvironment Environment)
    {
        public CancellationTokenSource Stopping { get; } = new();

        public LogArchiver? Archiver { get; set; }
    }
}
