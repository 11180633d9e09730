using Akka.Event;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Node.Archiving;

namespace Raft.Backups.Archiving;

/// <summary>
/// Archives a group's log while this process's server leads it (docs/internals/archive.md). On a follower, it learns from the
/// leader how far the archive has got, so that the server retains the rest and reports the same lag.
/// </summary>
/// <remarks>One task runs its steps. Any thread may call <see cref="Describe"/>.</remarks>
/// <param name="group">The group.</param>
/// <param name="server">This process's server of the group.</param>
internal sealed class LogArchiver(ArchivedGroup group, IActorRef server)
{
    private const string ServerIsDown = "the server does not respond";

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan PeerTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan StoreCheckInterval = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan FlushPollInterval = TimeSpan.FromMilliseconds(10);

    // A new leader must take over soon, and a new group waits for its archiver before it serves.
    private static readonly TimeSpan ElectionPollInterval = TimeSpan.FromMilliseconds(100);

    // A process that has just started does not know for how long the archive has been behind.
    private volatile Observation _observed = new(
        new ArchiveStatus { Lag = TimeSpan.Zero, Problem = "the log archive has not been checked since this process started" },
        group.Time.GetTimestamp());

    // Why this follower could not restore what its last leader has archived.
    private volatile string? _mismatch;
    private Leadership? _leading;
    private bool _isLagKnown;
    private (string Timeline, long At, bool IsShared)? _storeCheck;

    private TimeProvider Time => group.Time;

    /// <summary>Returns the archive's status. Its lag grows by itself, so a step that hangs cannot hide.</summary>
    public ArchiveStatus Describe()
    {
        var observed = _observed;
        var lag = observed.Status.Lag!.Value + Time.GetElapsedTime(observed.At);
        var mismatch = _mismatch;
        var problem = mismatch ?? observed.Status.Problem;
        if (problem is null && lag > group.Settings.MaxLag)
        {
            problem = $"the log archive is {(long)lag.TotalSeconds} s behind, and a loss of all servers would cost that: "
                + (observed.Failure ?? $"{group.Store.Location} is too slow, or the group has no leader");
        }

        return observed.Status with { Lag = lag, Problem = problem, DiffersFromLeader = mismatch is not null };
    }

    /// <summary>Archives until it is cancelled. It never fails.</summary>
    public async Task RunAsync(CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested)
        {
            var startedAt = Time.GetTimestamp();
            var pause = await TryStepAsync(stopping).ConfigureAwait(false) - Time.GetElapsedTime(startedAt);
            if (pause > TimeSpan.Zero)
            {
                await Time.DelayAsync(pause, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }

        if (_leading is { } leading)
        {
            await leading.Maintenance.StopAsync().ConfigureAwait(false);
        }
    }

    /// <summary>
    /// After <see cref="RunAsync"/>, archives the writes that have been acknowledged so far, because the next leader may be
    /// stopped too. It does nothing unless this server is the last leader that it knows of.
    /// </summary>
    /// <exception cref="IOException">Those writes cannot be restored from the archive. The message says why.</exception>
    public async Task FlushAsync(CancellationToken timeout)
    {
        var log = await ReadAsync(after: null, maxBytes: 0, timeout).ConfigureAwait(false);
        if (log is null && _leading is not null)
        {
            throw new IOException(ServerIsDown);
        }

        // A leader whose followers have stopped first has stepped down, but its applied entries are still committed.
        if (log is null || log.IsAwaitingRestore || !log.IsLastLeader)
        {
            return;
        }

        var status = _observed.Status;
        if (status.Timeline is { } name && status.LastIndex >= log.LastAcknowledged && Timeline.TryParse(name) is { } timeline)
        {
            // A store that was emptied, or a share that was unmounted, still accepts segments.
            await RequireBaseAsync(new TimelineFolder(group.Store, group.Name, timeline), timeout).ConfigureAwait(false);
            return;
        }

        var end = _leading?.Term == log.Term
            ? new TimelineEnd(_leading.Folder, _leading.LastIndex, _leading.LastTimestamp)
            : await FindContinuableAsync(log, timeout).ConfigureAwait(false);
        if (end is null)
        {
            throw new IOException($"{group.Store.Location} has no timeline to continue, and a new one would need a base");
        }

        // Clients may go on writing, so the first read sets the goal.
        await WriteUpToAsync(end, log.LastAcknowledged, timeout).ConfigureAwait(false);
        await RequireBaseAsync(end.Folder, timeout).ConfigureAwait(false);
    }

    private static async Task RequireBaseAsync(TimelineFolder folder, CancellationToken timeout)
    {
        if ((await folder.ListBasesAsync(timeout).ConfigureAwait(false)).IsEmpty)
        {
            throw new IOException($"the timeline {folder.Timeline.Name} has no base");
        }
    }

    private static Task WriteSegmentAsync(TimelineFolder folder, AppliedEntries log, CancellationToken stopping)
    {
        var skips = log.Skips.RemoveAll(skip => skip.At < log.Entries[0].Index);
        return folder.WriteAsync(new ArchiveSegment(log.PreviousTerm!.Value, log.Entries, skips), stopping);
    }

    private async Task WriteUpToAsync(TimelineEnd end, long goal, CancellationToken timeout)
    {
        var lastIndex = end.Index;
        while (lastIndex < goal)
        {
            var log = await ReadAsync(lastIndex, group.Settings.SegmentBytes, timeout).ConfigureAwait(false)
                ?? throw new IOException(ServerIsDown);
            if (log.PreviousTerm is null)
            {
                throw new IOException($"the log after index {lastIndex} was compacted before it could be archived");
            }

            if (log.Entries.IsEmpty)
            {
                await Time.DelayAsync(FlushPollInterval, timeout).ConfigureAwait(false);
                continue;
            }

            await WriteSegmentAsync(end.Folder, log, timeout).ConfigureAwait(false);
            lastIndex = log.Entries[^1].Index;
        }
    }

    /// <summary>Runs one step, and returns the time from its start to that of the next.</summary>
    private async Task<TimeSpan> TryStepAsync(CancellationToken stopping)
    {
        try
        {
            return await StepAsync(stopping).ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            // Whatever has failed, archiving must go on. The lag and the health check report it.
            if (!stopping.IsCancellationRequested)
            {
                Report(failure.Message);
            }

            return group.Settings.Interval;
        }
    }

    private async Task<TimeSpan> StepAsync(CancellationToken stopping)
    {
        var readAt = Time.GetTimestamp();
        var log = await ReadAsync(_leading?.LastIndex, group.Settings.SegmentBytes, stopping).ConfigureAwait(false);
        if (log is null)
        {
            return ElectionPollInterval;
        }

        if (_leading is { } leading && log.IsLeader && log.Term == leading.Term)
        {
            if (log.PreviousTerm is not null)
            {
                return await ContinueAsync(leading, log, readAt, stopping).ConfigureAwait(false);
            }

            group.Log.Warning(
                "The log archive of {Group} has a gap after index {Index}, because the log was compacted before it could be "
                + "archived. It continues with a new base",
                group.Name, leading.LastIndex);
        }

        if (_leading is { } ended)
        {
            _leading = null;
            await ended.Maintenance.StopAsync().ConfigureAwait(false);
        }

        if (!log.IsLeader)
        {
            return await FollowAsync(log, stopping).ConfigureAwait(false);
        }

        _mismatch = null;
        if (log.IsAwaitingRestore)
        {
            return await OpenUnlessSuccessorAsync(log, stopping).ConfigureAwait(false);
        }

        _leading = await TakeOverAsync(log, stopping).ConfigureAwait(false);
        return TimeSpan.Zero;
    }

    /// <summary>Asks the server for its log, and returns null if it is down. The readiness check reports that.</summary>
    private async Task<AppliedEntries?> ReadAsync(long? after, int maxBytes, CancellationToken stopping)
    {
        // The archive's last entry stays in the log too, because the next leader compares the two.
        var request = new ReadAppliedEntries(_observed.Status.LastIndex - 1) { After = after, MaxBytes = maxBytes };
        try
        {
            return await server.AskRemoteAsync(request, RequestTimeout, stopping).ConfigureAwait(false) as AppliedEntries;
        }
        catch (AskTimeoutException)
        {
            return null;
        }
    }

    private async Task<TimeSpan> FollowAsync(AppliedEntries log, CancellationToken stopping)
    {
        if (log.LeaderAddress is not { } leader)
        {
            return ElectionPollInterval;
        }

        var askedAt = Time.GetTimestamp();
        var request = new AddressedRequest(leader, new GetStatus());
        try
        {
            var response = await group.Client.Actor.AskRemoteAsync(request, PeerTimeout, stopping).ConfigureAwait(false);
            if (response is RaftStatus { Role: RaftRole.Leader, Archive: { Lag: not null } status })
            {
                _mismatch = FindMismatch(status);
                _observed = new Observation(status, askedAt);
                _isLagKnown = status.Problem is null || _isLagKnown;
                await CheckStoreAsync(status, stopping).ConfigureAwait(false);
            }
            else if (response is RaftStatus { Role: RaftRole.Leader } other)
            {
                _mismatch = $"the leader {other.ServerId} does not archive the log; check its raft.backup settings";
            }
        }
        catch (AskTimeoutException)
        {
            return ElectionPollInterval;
        }

        return log.IsAwaitingRestore ? ElectionPollInterval : PeerTimeout;
    }

    /// <summary>Returns why this follower could not restore what the leader archives; null if it knows of no reason.</summary>
    private string? FindMismatch(ArchiveStatus leaders)
    {
        if (leaders.Timeline is null)
        {
            return null;
        }

        if (_storeCheck is { IsShared: false } check && check.Timeline == leaders.Timeline)
        {
            return $"the leader's archive is not in {group.Store.Location}; all servers need the same store";
        }

        if (group.Codec.CanRead(leaders.KeyId))
        {
            return null;
        }

        var encryption = leaders.KeyId is { } id ? $"encrypted with the key of ID {id}" : "not encrypted";
        return $"the leader's archive is {encryption}, so a follower cannot read it; all servers need the same encryption keys";
    }

    /// <summary>Checks now and then that this follower's store has what the leader says that it has archived.</summary>
    private async Task CheckStoreAsync(ArchiveStatus leaders, CancellationToken stopping)
    {
        if (leaders.Timeline is not { } name || Timeline.TryParse(name) is not { } timeline
            || (_storeCheck is { } check && check.Timeline == name && Time.GetElapsedTime(check.At) < StoreCheckInterval))
        {
            return;
        }

        var folder = new TimelineFolder(group.Store, group.Name, timeline);
        try
        {
            var isShared = await folder.FindLastSegmentAsync(stopping).ConfigureAwait(false) is { } last
                ? last.Last.Index >= leaders.LastIndex
                : !(await folder.ListBasesAsync(stopping).ConfigureAwait(false)).IsEmpty;
            _storeCheck = (name, Time.GetTimestamp(), isShared);
        }
        catch (IOException)
        {
            // A store that fails proves nothing, and the leader reports its own failures.
            _storeCheck = (name, Time.GetTimestamp(), IsShared: true);
        }
    }

    /// <summary>Lets a new group serve, unless the store has the archive of an earlier group of its name.</summary>
    private async Task<TimeSpan> OpenUnlessSuccessorAsync(AppliedEntries log, CancellationToken stopping)
    {
        const string Waits = "the group is new, and refuses requests";
        const string StartEmpty = "'raftctl archive start-empty' (docs/operations/archive.md)";
        string problem;
        try
        {
            var timelines = await group.ListTimelinesAsync(stopping).ConfigureAwait(false);
            if (timelines.All(folder => folder.Timeline.Group == log.Group))
            {
                await group.Backup.OpenAsync(log.Group, RequestTimeout, stopping).ConfigureAwait(false);
                return TimeSpan.Zero;
            }

            problem = $"{Waits}, because {group.Store.Location} has the log archive of its predecessor. Run 'raftctl archive "
                + $"restore --latest', or {StartEmpty}";
        }
        catch (IOException failure)
        {
            problem = $"{Waits} until it knows whether it replaces a lost one, but {group.Store.Location} cannot be listed: "
                + $"{failure.Message.TrimEnd('.')}. Fix that, or run {StartEmpty}";
        }

        if (problem != _observed.Status.Problem)
        {
            group.Log.Warning("Group {Group} waits for an operator: {Reason}", group.Name, problem);
        }

        _observed = new Observation(new ArchiveStatus { Lag = TimeSpan.Zero, Problem = problem }, Time.GetTimestamp());
        return PeerTimeout;
    }

    /// <summary>Continues a timeline if there is one to continue, or else begins one.</summary>
    private async Task<Leadership> TakeOverAsync(AppliedEntries log, CancellationToken stopping)
    {
        if (await FindContinuableAsync(log, stopping).ConfigureAwait(false) is { } continued)
        {
            // Checking the whole timeline takes a while, and the previous leader has found it whole.
            var wasWhole = _observed.Status.Timeline == continued.Folder.Timeline.Name;
            return Lead(continued, wasWhole ? _observed.Status.FromTimestamp : null);
        }

        var timeline = Timeline.Create(log.Group, log.Term, Time.GetUtcNow(), group.Client.Environment.NewId());
        group.Log.Info("Began the timeline {Timeline} in the log archive of {Group}", timeline.Name, group.Name);
        var begun = new TimelineFolder(group.Store, group.Name, timeline);
        return Lead(new TimelineEnd(begun, log.LastApplied, Timestamp: 0), restorableFrom: null);

        Leadership Lead(TimelineEnd end, long? restorableFrom)
        {
            _observed = _observed with { Status = _observed.Status with { LastIndex = end.Index } };
            var maintenance = new TimelineMaintenance(group, end.Folder, log.Term, () => _observed.Status.LastIndex ?? 0);
            maintenance.Start(restorableFrom);
            return new Leadership(log.Term, end.Folder, maintenance)
            {
                LastIndex = end.Index,
                LastTimestamp = end.Timestamp,
                WrittenAt = Time.GetTimestamp(),
            };
        }
    }

    /// <summary>Returns the newest timeline whose last entry is in this server's log; null if there is none.</summary>
    private async Task<TimelineEnd?> FindContinuableAsync(AppliedEntries log, CancellationToken stopping)
    {
        var timelines = await group.ListTimelinesAsync(stopping).ConfigureAwait(false);

        // After a forced recovery, the abandoned servers may still be running, and writing to their timeline.
        var own = timelines.RemoveAll(
            one => one.Timeline.Group != log.Group || one.Timeline.Recoveries != Timeline.RecoveriesOf(log.Term));
        foreach (var folder in Enumerable.Reverse(own))
        {
            if (await folder.FindLastSegmentAsync(stopping).ConfigureAwait(false) is { } last
                && await HasEntryAsync(last.Last, stopping).ConfigureAwait(false)
                && await CanReadAsync(folder, last, stopping).ConfigureAwait(false))
            {
                return new TimelineEnd(folder, last.Last.Index, last.Last.Timestamp);
            }
        }

        return null;
    }

    /// <summary>
    /// Returns whether this server has applied exactly that entry. Index and term do not prove it: volumes that were rolled back
    /// together elect leaders of the same terms again.
    /// </summary>
    private async Task<bool> HasEntryAsync(LogPosition position, CancellationToken stopping)
    {
        var log = await ReadAsync(position.Index - 1, maxBytes: 0, stopping).ConfigureAwait(false)
            ?? throw new IOException(ServerIsDown);
        return log.Entries is [var entry, ..] && LogPosition.Of(entry) == position;
    }

    /// <summary>The previous leader may have had another key. This server could then not restore what it would report.</summary>
    private async Task<bool> CanReadAsync(TimelineFolder folder, StoredSegment segment, CancellationToken stopping)
    {
        try
        {
            await folder.ReadAsync(segment, stopping).ConfigureAwait(false);
            return true;
        }
        catch (InvalidDataException invalid)
        {
            group.Log.Warning("Failed to continue the log archive of {Group}: {Reason}", group.Name, invalid.Message);
            return false;
        }
    }

    private async Task<TimeSpan> ContinueAsync(Leadership leading, AppliedEntries log, long readAt, CancellationToken stopping)
    {
        if (!log.Entries.IsEmpty)
        {
            await WriteSegmentAsync(leading.Folder, log, stopping).ConfigureAwait(false);
            leading.LastIndex = log.Entries[^1].Index;
            leading.LastTimestamp = log.Entries[^1].Timestamp;
            leading.WrittenAt = readAt;
        }
        else if (leading.LastIndex < log.LastApplied)
        {
            throw new IOException($"the server cannot read entry {leading.LastIndex + 1} from its journal");
        }
        else if (Time.GetElapsedTime(leading.WrittenAt) >= group.Settings.IdleInterval)
        {
            // If the leader refuses the entry, as one with a full log does, the archive is still complete.
            group.Client.Actor.Tell(new ApplyBarrier(), ActorRefs.Nobody);
            leading.WrittenAt = readAt;
        }

        var coverage = leading.Maintenance.Coverage;
        Observe(leading, coverage, new AppliedMark(log.LastApplied, readAt, log.Staleness));
        if (leading.LastIndex < log.LastApplied)
        {
            return TimeSpan.Zero;
        }

        // The status reports a missing base until the next step.
        var awaitsBase = coverage is { RestorableFrom: null, Failure: null } && log.Entries.IsEmpty;
        return awaitsBase ? ElectionPollInterval : group.Settings.Interval;
    }

    /// <summary>
    /// Updates the status after a successful step. The lag counts from the last time at which the server had applied no more than
    /// a base and the segments now reach. That needs no wall clock, which may differ from the earlier leaders'.
    /// </summary>
    private void Observe(Leadership leading, TimelineCoverage coverage, AppliedMark applied)
    {
        if (_observed.Failure is not null)
        {
            group.Log.Info("Resumed archiving the log of {Group}", group.Name);
        }

        var status = _observed.Status with { LastIndex = leading.LastIndex, Timeline = null };
        if (coverage.RestorableFrom is not { } from)
        {
            var problem = coverage.Failure ?? "the log archive has no base from which the latest writes can be restored yet";
            _observed = new Observation(status with { Problem = problem }, _observed.At);
            return;
        }

        var completeAt = _observed.At;
        var goal = leading.LastIndex >= applied.Index ? applied : leading.Goal ?? applied;
        leading.Goal = goal;
        if (leading.LastIndex >= goal.Index)
        {
            completeAt = goal.At;
            status = status with { Lag = goal.Staleness };
            leading.Goal = goal == applied ? null : applied;
            _isLagKnown = true;
        }

        status = status with
        {
            Timeline = leading.Folder.Timeline.Name,
            KeyId = group.Codec.KeyId,
            FromTimestamp = from,
            ToTimestamp = Math.Max(leading.LastTimestamp, coverage.RestorableTo),
            Problem = coverage.Failure ?? (_isLagKnown ? null : "the log archive is catching up after a restart"),
        };
        _observed = new Observation(status, completeAt);
    }

    private void Report(string failure)
    {
        if (_observed.Failure is null)
        {
            group.Log.Warning("Failed to archive the log of {Group}, and keeps trying: {Reason}", group.Name, failure);
        }

        var problem = _isLagKnown ? _observed.Status.Problem : $"the log cannot be archived: {failure}";
        _observed = _observed with { Failure = failure, Status = _observed.Status with { Problem = problem } };
    }

    /// <summary>The status, with the lag that it had at a timestamp, and the reason why the last step has failed.</summary>
    private sealed record Observation(ArchiveStatus Status, long At, string? Failure = null);

    /// <summary>An index that the server had applied at a timestamp, with its <see cref="AppliedEntries.Staleness"/>.</summary>
    private sealed record AppliedMark(long Index, long At, TimeSpan Staleness);

    /// <summary>A timeline, with the index and the timestamp of the entry after which it continues.</summary>
    private sealed record TimelineEnd(TimelineFolder Folder, long Index, long Timestamp);

    /// <summary>The timeline that this server writes in one term.</summary>
    private sealed record Leadership(long Term, TimelineFolder Folder, TimelineMaintenance Maintenance)
    {
        public long LastIndex { get; set; }

        public long LastTimestamp { get; set; }

        public long WrittenAt { get; set; }

        /// <summary>
        /// While the archive is behind, an earlier applied index that it must reach next. Once it has, the lag is measured from
        /// the time at which the server had applied that index.
        /// </summary>
        public AppliedMark? Goal { get; set; }
    }
}
