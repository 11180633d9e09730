using Raft.Actors.Client;
using Raft.Actors.Node;
using Raft.Actors.Transport.Peers;
using Raft.Backups;
using Raft.Backups.Archiving;
using Raft.Backups.Stores;
using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>
/// Runs the real archivers of a service against a <see cref="SimulatedBucket"/>, and checks these rules beside the
/// <see cref="ArchiveRules"/>. A replay to an index equals the backup that was taken there. A server that reports a lag and no
/// problem can restore all that is older. A new group whose predecessor has an archive serves only after an operator has acted.
/// A restore gives the original's history, or is refused.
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
    private readonly List<(History History, BackupFile Backup)> _backups = [];
    private GroupIdentity? _predecessor;
    private bool _isClosing;
    private bool _mustWait;
    private bool _isRestoringLoss;
    private bool _hasDeletedObject;

    public ArchiveRules Rules => field ??= new ArchiveRules(service, Settings);

    /// <summary>Whether a <see cref="ClusterCopy"/> has used the bucket.</summary>
    public bool HasHadCopy { get; set; }

    /// <summary>Whether only this cluster has changed the bucket, so that every replay must succeed.</summary>
    public bool MayBeStaged => !HasHadCopy && !_hasDeletedObject;

    public ArchiveSettings Settings => field ??= new(
        TimeSpan.FromMilliseconds(_random.Pick(300, 1000)), TimeSpan.FromSeconds(_random.Pick(6, 20, 3600)), _random.Pick(1, 3))
    {
        SegmentBytes = _random.Pick(300, 1 << 20),
        IdleInterval = TimeSpan.FromSeconds(_random.Pick(5, 60)),
        CheckInterval = TimeSpan.FromSeconds(_random.Pick(1, 3)),
    };

    private SimulatedCluster Cluster => service.Cluster;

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

    /// <summary>Waits until the operator is not closing a timeline, which nobody would do during a disaster.</summary>
    public Task AwaitOperatorAsync() => Cluster.UntilAsync(() => !_isClosing);

    public RaftEnvironment Connect(SimulatedServer server, RaftEnvironment environment)
    {
        _processes.GetValueOrDefault(server.Id)?.Stopping.Cancel();
        _processes[server.Id] = new Process(server, environment);
        return environment with { Settings = environment.Settings with { IsLogArchived = true } };
    }

    /// <summary>Returns the bucket as a process of the original cluster, or of a copy, sees it.</summary>
    public IObjectStore Connect(Func<bool> isAlive, ClusterCopy? copy) =>
        Cluster.Bucket.Connect(isAlive, key => Rules.OnPut(key, copy), key => Rules.OnDelete(key, copy));

    public Task<List<TimelineEnd>> ListEndsAsync() => GroupOn(Cluster.Bucket.Truth).ListEndsAsync(static _ => true, default);

    public void StartArchiver(SimulatedServer server)
    {
        var process = _processes[server.Id];
        var incarnation = server.Incarnation!;
        var supervisor = service.Hosts.Network.SupervisorOf(incarnation);

        // The service's client does not exist until its first servers have started.
        Cluster.Spawn(() =>
        {
            process.Archiver = new LogArchiver(GroupOn(Connect(() => incarnation.IsAlive, copy: null)), supervisor);
            process.Environment.Metrics.DescribeArchive = process.Archiver.Describe;
            return process.Archiver.RunAsync(process.Stopping.Token);
        });
    }

    /// <summary>Called before new servers with empty disks replace the service's.</summary>
    public void OnDeploying()
    {
        _mustWait = Cluster.Bucket.List($"archive/{service.Name}").Any();
        _predecessor = _applied.LastOrDefault().History?.Group;
    }

    /// <summary>Records that the operator restores the group, or lets it start empty.</summary>
    public void AllowOpening() => _mustWait = false;

    /// <summary>Runs an erasure, which must leave the entries before it in the archive.</summary>
    public async Task EraseAsync(Func<Task> erase)
    {
        var before = service.Group.Leader?.Node;
        await erase();
        if (before is { Configuration.IsWaiting: false } leader && History.Of(leader) is var history
            && history == CurrentHistory && leader.Term == service.Group.Leader?.Node?.Term
            && !(await ListEndsAsync()).Exists(end => history.Has(end.Timeline) && end.Last.Index >= leader.LastApplied))
        {
            Cluster.Report($"an erasure has compacted entries that the archive lacks; {service.Name} {leader.LastApplied}");
        }
    }

    public void StartChecks()
    {
        Cluster.Spawn(WatchAsync);
        Cluster.Spawn(OperateAsync);
        Cluster.Spawn(CloseRivalsAsync);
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
            await ReplayTimeAsync(Cluster.Bucket.Truth);
        }
    }

    /// <summary>Deletes an object behind the leader's back. It must report the restore points that this costs.</summary>
    public async Task CheckLossAsync()
    {
        // The retention would delete too, and a copy's timeline is not the leader's.
        if (HasHadCopy || Settings.BaseInterval < TimeSpan.FromMinutes(1) || CurrentHistory is not { } history
            || LeadersStatus() is not { Problem: null, Loss: null, Timeline: { } timeline, Record: { } offered })
        {
            return;
        }

        _hasDeletedObject = true;
        var folder = $"archive/{service.Name}/{timeline}/";
        var keys = Cluster.Bucket.Keys.Where(key => key.StartsWith(folder, StringComparison.Ordinal));
        var deleted = SeededRandom.Stream(Cluster.World.Seed, "archive loss").Pick<string>([.. keys]);
        await Cluster.Bucket.Truth.DeleteAsync(deleted, default);
        var periods = await ListPeriodsAsync(history);
        if (offered.Periods.SelectMany(static range => Enumerable.Range((int)range.First, (int)(range.Last - range.First + 1)))
            .All(index => periods.Exists(one => one.Period.Contains(index))))
        {
            return;
        }

        Cluster.Coverage.Add("archived object lost");
        await Cluster.UntilAsync(() => LeadersStatus()?.Loss is not null, (3 * Settings.IdleInterval) + TimeSpan.FromSeconds(30));
        if (LeadersStatus()?.Loss is null)
        {
            Cluster.Report($"the archive has not reported lost restore points; {deleted}");
        }
    }

    /// <summary>Replaces a leader before it notices that it is cut off. Its lag must allow for its successor's writes.</summary>
    public async Task CheckDeposedLeaderAsync()
    {
        if (!SeededRandom.Stream(Cluster.World.Seed, "deposed archiver").Chance(0.2)
            || service.Group.Leader is not { Node: { } deposed } leader)
        {
            return;
        }

        var network = service.Hosts.Network;
        var followers = service.Group.Voters.FindAll(voter => voter != leader);
        List<(ServerId From, ServerId To)> links =
            [.. followers.SelectMany(follower => new[] { (leader.Id, follower.Id), (follower.Id, leader.Id) })];
        Cluster.Bucket.RefusesWrites = true;
        links.ForEach(link => network.Cut(link.From, link.To));

        // A heartbeat that is still on its way would cancel the hint.
        await Cluster.DelayAsync(TimeSpan.FromMilliseconds(20));
        var hint = new PeerUnreachable(leader.Server.Address, PeerWatch.Attempts - 1);
        followers.ForEach(follower => network.NodeOf(follower.Server.Incarnation!).Tell(hint));
        while (leader.Node?.Role == RaftRole.Leader)
        {
            network.NodeOf(leader.Server.Incarnation!).Tell(new WakeArchiver());
            await Cluster.DelayAsync(TimeSpan.FromMilliseconds(20));
            if (service.Group.Leader?.Node is { } successor && successor.Term > deposed.Term)
            {
                Cluster.Coverage.Add("archiver of a deposed leader");
                RecordApplied(successor);
                await CheckLagAsync(History.Of(successor));
            }
        }

        links.ForEach(link => network.Heal(link.From, link.To));
        Cluster.Bucket.RefusesWrites = false;
    }

    /// <summary>Lets the bucket truncate a segment. Once the archive is healthy, it must restore the latest write.</summary>
    public async Task CheckTruncatedSegmentAsync(Func<Task> write)
    {
        Cluster.Coverage.Count("archived segment truncated");
        Cluster.Bucket.TruncatesNextSegment = true;
        await write();
        await Cluster.DelayAsync((2 * Settings.CheckInterval) + OperatorDelay);
        await Cluster.UntilAsync(() => FindUnhealthy() is null, TimeSpan.FromMinutes(1));
        await TryExportAsync(ArchiveTarget.Latest, Cluster.Bucket.Truth);
    }

    /// <summary>Replays to a chosen time, or to any that the running group's timeline covers.</summary>
    public async Task ReplayTimeAsync(IObjectStore store, TimeSpan? chosen = null)
    {
        if (CurrentHistory is not { } history || await ListPeriodsAsync(history) is not [.., var (timeline, period)])
        {
            return;
        }

        var from = _applied.Find(one => one.History == history && one.Index >= period.First.Index).At;
        var time = chosen ?? _random.Between(from, Cluster.Now);
        var target = new ArchiveTarget { Time = SimulatedScheduler.Epoch + time, Timeline = timeline.Name };
        if (await TryExportAsync(target, store) is { } replayed && Rules.KnowsTrueTime(history.Group)
            && Rules.IsOriginal(timeline, long.MaxValue))
        {
            Rules.CheckTime(timeline, time, replayed.Index);
        }
    }

    private void RecordApplied(in NodeObservation leader)
    {
        if (!leader.Configuration.IsWaiting && leader.Log.TermAt(leader.LastApplied) == leader.Term)
        {
            _applied.Add((Cluster.Now, History.Of(leader), leader.LastApplied));
        }
    }

    private ArchiveStatus? LeadersStatus() =>
        service.Group.Leader is { } leader ? _processes[leader.Id].Archiver?.Describe() : null;

    private string? FindWrongTimeline(ArchiveStatus status) =>
        status.Timeline is { } name && History.Of(Timeline.Parse(name)) != CurrentHistory
            ? $"it is written to {name}, which is the timeline of another history"
            : null;

    private IObjectStore Connect() => Connect(static () => true, copy: null);

    private ArchivedGroup GroupOn(IObjectStore store) => new(Cluster.World.System, service.Backup, store, Settings);

    private ArchivedGroupReader ReaderOn(IObjectStore store) => new(GroupOn(store), CreateReplayEnvironment);

    private ReplayEnvironment CreateReplayEnvironment()
    {
        var settings = _processes.Values.First().Environment.Settings with { Integrity = new IntegritySettings() };

        // A ledger on disk has another class where it belongs to no replica.
        var name = service is LedgerService { IsDurable: true } ? nameof(DurableLedger) : settings.StateMachineName;
        return new ReplayEnvironment(newMachine, settings with { StateMachineName = name }, Directory: null)
        {
            SupportedLevel = LibraryUpgrade.Next,
        };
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

            if (_mustWait && !leader.Configuration.IsWaiting)
            {
                Cluster.Report($"a new group serves although its predecessor has an archive; {service.Name}");
            }

            var entries = Enumerable.Range(1, (int)(leader.Log.LastIndex - leader.Log.BaseIndex));
            if (leader.Configuration.IsWaiting && entries.Any(
                offset => leader.Log.SlotAt(leader.Log.BaseIndex + offset).Kind is EntryKind.Command or EntryKind.Transaction))
            {
                Cluster.Report($"a group that waits for its restore has accepted a command; {service.Name}");
            }

            RecordApplied(leader);
            if (round % 5 == 0 && !_hasDeletedObject)
            {
                if (Cluster.Bucket.Damaged.Count == 0 && !HasHadCopy && LeadersStatus()?.Loss is { } loss)
                {
                    Cluster.Report($"false alarm: the archive reports a loss, although only the retention has deleted; {loss}");
                }

                await CheckLagAsync(History.Of(leader));
            }
        }
    }

    /// <summary>Checks the figure of every running server against the objects that the bucket really has.</summary>
    private async Task CheckLagAsync(History history)
    {
        var periods = await ListPeriodsAsync(history);
        var restorable = periods.Select(static one => one.Period.Last.Index).DefaultIfEmpty().Max();
        foreach (var (server, process) in _processes)
        {
            // A leader sees a copy's objects in its timeline only at its next check.
            if (FindClaim(process, history) is not { } claimedAt || (HasHadCopy && !Cluster.IsHealed))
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

    /// <summary>Returns the time before which a server claims that every write is restorable; null if it has a problem.</summary>
    private TimeSpan? FindClaim(Process process, History history) =>
        process.Server.Observe() is { } node && History.Of(node) == history
        && process.Archiver?.Describe() is { Problem: null, Lag: { } lag } status
        && status.Timeline is { } name && history.Has(Timeline.Parse(name))
            ? Cluster.Now - lag - Tolerance
            : null;

    /// <summary>Lets a new group start empty, unless the operator is about to restore it.</summary>
    private async Task OperateAsync()
    {
        while (true)
        {
            await Cluster.UntilAsync(IsWaiting);
            Cluster.Coverage.Count("group waited", service.Name);
            if (_predecessor is { } lost)
            {
                // A late retry of the request that opened the lost group must leave this one waiting.
                Cluster.Spawn(() => Cluster.TryAsync(service.Admin.RequestAsync<IRaftReply>(new ChangePhase(lost))));
            }

            await Cluster.DelayAsync(OperatorDelay);
            await Cluster.UntilAsync(() => !service.IsRewinding || !IsWaiting(), 10 * OperatorDelay);
            if (IsWaiting() && !_isRestoringLoss)
            {
                AllowOpening();

                // The operator means this group, and not one that replaces it before the request arrives.
                var group = service.Group.Leader!.Node!.Value.Configuration.Identity;
                await Cluster.TryAsync(
                    GroupInit.OpenAsync(service.Admin, new ChangePhase(group), service.Admin.Settings.Timeout, default));
            }
        }

        bool IsWaiting() => service.Group.Leader?.Node?.Configuration.IsWaiting == true;
    }

    /// <summary>Closes each timeline that the leader's health check names, as an operator would.</summary>
    private async Task CloseRivalsAsync()
    {
        while (true)
        {
            await Cluster.DelayAsync(_random.Between(OperatorDelay, (Cluster.IsHealed ? 1 : 5) * OperatorDelay));
            var problem = service.Group.Leader is { } leader ? _processes[leader.Id].Archiver?.Describe().Problem : null;
            if (problem?.Split("--timeline ") is [_, var named] && !service.IsRewinding)
            {
                var reader = ReaderOn(Connect());
                var client = new ArchiveClient([reader.Group.Backup], [reader], static _ => string.Empty);
                _isClosing = true;
                if (await Cluster.TryAsync(client.CloseTimelineAsync(service.Name, named.Split('\'')[0])))
                {
                    Cluster.Coverage.Count("timeline closed", named);
                }

                _isClosing = false;
            }
        }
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

            var writing = BackupFile.WriteAsync(Cluster, [service]);
            if (await Cluster.TryAsync(writing) && history == CurrentHistory)
            {
                _backups.Add((history, await writing));
                await ReplayBackupAsync(_random.Pick<(History, BackupFile)>([.. _backups]), Connect());
                await ReplayTimeAsync(Connect());
            }
        }
    }

    /// <summary>Replays to the index of a backup, if a period has it, and returns the result.</summary>
    private async Task<BackupFile?> ReplayBackupAsync((History History, BackupFile Backup) sample, IObjectStore store)
    {
        if (sample.Backup is not { Index: var index } backup)
        {
            return null;
        }

        var periods = await ListPeriodsAsync(sample.History);
        if (periods.Find(one => one.Period.Contains(index) && Rules.IsOriginal(one.Timeline, index)).Timeline is not { } timeline
            || await TryExportAsync(new ArchiveTarget { Index = index, Timeline = timeline.Name }, store) is not { } replayed)
        {
            return null;
        }

        Cluster.Coverage.Count("archive replayed", $"{service.Name} {index}");
        if (replayed.Index != index || service.Keys.Exists(key => !replayed.Lists[key].SequenceEqual(backup.Lists[key])))
        {
            Cluster.Report($"a replay differs from the backup at its index; {service.Name} at {index}, {timeline.Name}");
        }

        return replayed;
    }

    private async Task<List<(Timeline Timeline, Period Period)>> ListPeriodsAsync(History history)
    {
        var periods = new List<(Timeline, Period)>();
        foreach (var end in (await ListEndsAsync()).Where(end => history.Has(end.Timeline)))
        {
            var timeline = await ArchivedTimeline.ListAsync(end.Folder, [], default);
            periods.AddRange(timeline.Periods.Select(period => (end.Timeline, period)));
        }

        return periods;
    }

    /// <summary>Replays the archive. Returns null if that is refused for a reason that the faults explain.</summary>
    private async Task<BackupFile?> TryExportAsync(ArchiveTarget target, IObjectStore store)
    {
        using var stream = new MemoryStream();
        var export = new ArchiveExport(new BackupWriter(stream), target, progress: null, Cluster.Time, default);
        try
        {
            var manifest = await export.RunAsync([ReaderOn(store)]);
            return await BackupFile.ReadAsync(stream.ToArray(), service, manifest);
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
        string[] ofRetention = ["no longer", "it does not exist", "does not cover", "no base in a timeline"];
        string[] ofLoss =
        [
            "no base of it", "no base in a timeline", "can restore only up to", "several open timelines", "timelines are closed",
            "no leader has confirmed", "several clusters",
        ];
        var isFinal = target == ArchiveTarget.Latest && !_isRestoringLoss;
        return Mentions(ofBucket)
            || (Settings.BaseInterval < TimeSpan.FromMinutes(1) && Mentions(ofRetention))
            || (_isRestoringLoss && target == ArchiveTarget.Latest && Mentions(ofLoss))
            || (target.Time is not null && Mentions("does not cover"))
            || (Cluster.Bucket.Damaged.Count > 0 && !isFinal && Mentions("cannot be used"))
            || (Cluster.Clocks.HaveStepped && Mentions("could mean any index"))
            || (service.Group.Elections > 1 && Mentions("the leader did not know the time"))
            || (HasHadCopy && target != ArchiveTarget.Latest && Mentions("two copies of the cluster"));

        bool Mentions(params string[] reasons) => reasons.Any(reason => refusal.Contains(reason, StringComparison.Ordinal));
    }

    private async Task LoseClusterAsync()
    {
        await RecoveryActions.CloseAsync(service);
        await AwaitOperatorAsync();
        var history = CurrentHistory;
        var claimedAt = history is null ? null : _processes.Values.Max(process => FindClaim(process, history));
        _isRestoringLoss = true;
        var lostAt = Cluster.Now;
        service.Redeploy();
        var mustWait = _mustWait;
        var rewind = new Rewind(lostAt, service.Keys.ToDictionary(static key => key, static _ => Array.Empty<long>()));

        // Without an archive, the new group serves at once. Otherwise the model first judges what the archive has kept.
        if (!mustWait)
        {
            service.Rewinds.Add(rewind);
        }

        await Cluster.UntilAsync(() => service.Group.Leader is not null);
        await Cluster.DelayAsync(OperatorDelay);
        var ends = await ListEndsAsync();
        var wasAmbiguous = ends.Count(static end => end.IsOpen) > 1
            || ends.DistinctBy(static end => end.Timeline.Group).Count() > 1;
        var latest = mustWait ? await TryExportAsync(ArchiveTarget.Latest, Cluster.Bucket.Truth) : null;
        if (latest is not null && wasAmbiguous)
        {
            Cluster.Report($"a restore has chosen among several open timelines, or several clusters; {service.Name}");
        }

        foreach (var key in latest is null ? [] : service.Keys)
        {
            key.Observe(latest!.Lists[key], claimedAt ?? TimeSpan.Zero, "the archive of a lost cluster");
        }

        if (mustWait)
        {
            service.Rewinds.Add(rewind);
        }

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
    public sealed record History(GroupIdentity Group, long Recoveries)
    {
        public static History Of(in NodeObservation node) => new(node.Configuration.Identity, Timeline.RecoveriesOf(node.Term));

        public static History Of(Timeline timeline) => new(timeline.Group, timeline.Recoveries);

        public bool Has(Timeline timeline) => Of(timeline) == this;
    }

    private sealed record Process(SimulatedServer Server, RaftEnvironment Environment)
    {
        public CancellationTokenSource Stopping { get; } = new();

        public LogArchiver? Archiver { get; set; }
    }
}
