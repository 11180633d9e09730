using Akka.Event;
using Raft.Actors.Client;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Node.Services.Archive;
using Raft.Actors.Node.Services.Restore;
using Raft.Actors.Protocol.Stored;

namespace Raft.Backups.Archiving;

/// <summary>
/// Archives a group's log while this process's server leads it (docs/internals/archive.md). On a follower, it learns from the
/// leader how far the archive has got, so that the server retains the rest and reports the same lag.
/// </summary>
/// <remarks>One task runs its steps. Any thread may call <see cref="Describe"/>.</remarks>
internal sealed class LogArchiver
{
    private static readonly TimeSpan PeerTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan FlushPollInterval = TimeSpan.FromMilliseconds(10);

    // A new leader must take over soon, and a new group waits for its archiver before it serves.
    private static readonly TimeSpan ElectionPollInterval = TimeSpan.FromMilliseconds(100);

    // Each of these polls lists the store, and a group may wait for days.
    private static readonly TimeSpan PredecessorPollInterval = TimeSpan.FromSeconds(5);

    private readonly ArchivedGroup _group;
    private readonly ServerLog _server;
    private readonly FollowerCheck _followerCheck;
    private volatile Observation _observed;
    private volatile Leadership? _leading;

    // Why this follower's last leader does not archive at all.
    private volatile string? _mismatch;
    private volatile bool _isFollowing;
    private volatile bool _isLagKnown;
    private bool _hasFlushed;

    // What this server or its leaders last knew of the archive. While it leads, its maintenance knows better.
    private volatile ArchiveRecord? _record;

    // The timelines for which the group has waited, with their ends when they were first listed. Once it serves, an operator has
    // decided about them. One that has grown since stays open, because the restore may have missed those writes.
    private List<TimelineEnd> _predecessors = [];
    private long _predecessorsListedAt;

    /// <param name="group">The group.</param>
    /// <param name="server">This process's server of the group.</param>
    public LogArchiver(ArchivedGroup group, IActorRef server)
    {
        _group = group;
        _server = new ServerLog(server, () => _observed!.Status.LastIndex);
        _followerCheck = new FollowerCheck(group);

        // A process that has just started does not know for how long the archive has been behind.
        const string Unchecked = "the log archive has not been checked since this process started";
        _observed = new(new ArchiveStatus { Lag = TimeSpan.Zero, Problem = Unchecked }, group.Time.GetTimestamp());
    }

    /// <summary>Keeps the record across restarts; null to start without one.</summary>
    public ArchiveRecordFile? RecordFile { get; init; }

    private ArchiveRecord? Record => _leading?.Maintenance.Record ?? _record;

    private TimeProvider Time => _group.Time;

    private ArchiveSettings Settings => _group.Settings;

    /// <summary>Returns the archive's status. Its lag grows by itself, so a step that hangs cannot hide.</summary>
    public ArchiveStatus Describe()
    {
        var observed = _observed;
        var lag = observed.Status.Lag.GetValueOrDefault() + Time.GetElapsedTime(observed.At);
        var mismatch = _isFollowing ? _mismatch ?? _followerCheck.Problem : null;

        // The maintenance's results must not wait for the next step, which may be an hour away.
        var status = _leading is { } leading ? DescribeProgress(leading, leading.Maintenance.Coverage) : observed.Status;
        var problem = mismatch ?? status.Problem;
        if (problem is null && lag > Settings.MaxLag)
        {
            problem = $"the log archive is {(long)lag.TotalSeconds} s behind, and a loss of all servers would cost that: "
                + (observed.Failure ?? $"{_group.Store.Location} is too slow, or the group has no leader");
        }

        if (_isFollowing && !_followerCheck.HasRun)
        {
            problem ??= "this follower has not checked its access to the log archive yet";
        }

        return status with
        {
            Lag = _group.HasLog ? lag : null,
            Problem = problem,
            DiffersFromLeader = mismatch is not null,
            Record = Record,
        };
    }

    /// <summary>Archives until it is cancelled. It never fails.</summary>
    public async Task RunAsync(CancellationToken stopping)
    {
        _record = RecordFile?.Load();
        if (_record is { Periods.IsEmpty: false } or { Loss: not null })
        {
            _group.Store.AssumeExisted();
        }

        while (!stopping.IsCancellationRequested)
        {
            var startedAt = Time.GetTimestamp();
            var pause = await TryStepAsync(stopping).ConfigureAwait(false) - Time.GetElapsedTime(startedAt);
            RecordFile?.Save(Record, isLast: false);
            if (pause > TimeSpan.Zero)
            {
                var isWakeable = _observed.Failure is null;
                var woken = isWakeable ? _server.WhenWoken(_group.Client.Environment) : new TaskCompletionSource().Task;
                await woken.WaitAsync(pause, Time, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }

        if (_leading is { } leading)
        {
            await leading.Maintenance.StopAsync().ConfigureAwait(false);
        }

        RecordFile?.Save(Record, isLast: true);
    }

    /// <summary>
    /// After <see cref="RunAsync"/>, archives the writes that have been acknowledged so far, because the next leader may be
    /// stopped too. It does nothing unless this server is the last leader that it knows of.
    /// </summary>
    /// <exception cref="IOException">Those writes cannot be restored from the archive. The message says why.</exception>
    public async Task FlushAsync(CancellationToken timeout)
    {
        var log = _leading is null
            ? await _server.TryReadAsync(after: null, maxBytes: 0, timeout).ConfigureAwait(false)
            : await _server.ReadAsync(after: null, maxBytes: 0, timeout).ConfigureAwait(false);

        // A leader whose followers have stopped first has stepped down, but its applied entries are still committed.
        if (log is null || log.IsWaiting || !log.IsLastLeader || !_group.HasLog)
        {
            return;
        }

        // Clients may go on writing, so the first read sets the goal.
        var status = _observed.Status;
        var folder = status is { Timeline: { } name } && status.LastIndex >= log.LastAcknowledged
            ? _group.FolderOf(Timeline.Parse(name))
            : await WriteUpToAsync(log, timeout).ConfigureAwait(false);

        // A store that was emptied, or a share that was unmounted, still accepts segments.
        if ((await folder.ListAsync(timeout).ConfigureAwait(false)).Bases.IsEmpty)
        {
            throw new IOException($"the timeline {folder.Timeline.Name} has no base");
        }
    }

    private async Task<TimelineFolder> WriteUpToAsync(AppliedEntries goal, CancellationToken timeout)
    {
        var writer = _leading?.Term == goal.Term ? _leading.Writer : null;
        writer ??= (await FindContinuableAsync(goal, timeout).ConfigureAwait(false)).Writer
            ?? throw new IOException($"{_group.Store.Location} has no timeline to continue, and a new one would need a base");
        while (writer.LastIndex < goal.LastAcknowledged)
        {
            var log = await _server.ReadAsync(writer.LastIndex, Settings.SegmentBytes, timeout).ConfigureAwait(false);
            if (log.PreviousTerm is null)
            {
                throw new IOException($"the log after index {writer.LastIndex} was compacted before it could be archived");
            }

            var step = log.Entries.IsEmpty ? Time.DelayAsync(FlushPollInterval, timeout) : writer.WriteAsync(log, timeout);
            await step.ConfigureAwait(false);
        }

        return writer.Folder;
    }

    /// <summary>Runs one step, and returns the time from its start to that of the next.</summary>
    private async Task<TimeSpan> TryStepAsync(CancellationToken stopping)
    {
        try
        {
            return await StepAsync(stopping).ConfigureAwait(false);
        }
        catch (TimelineLostException)
        {
            // The leadership has ended during the takeover.
            return ElectionPollInterval;
        }
        catch (Exception failure)
        {
            // Whatever has failed, archiving must go on. The lag and the health check report it.
            if (!stopping.IsCancellationRequested)
            {
                Report(failure.Message);
            }

            return Settings.Interval < Settings.CheckInterval ? Settings.Interval : Settings.CheckInterval;
        }
    }

    private async Task<TimeSpan> StepAsync(CancellationToken stopping)
    {
        var readAt = Time.GetTimestamp();
        var after = _group.HasLog ? _leading?.Writer.LastIndex : null;
        var log = await _server.TryReadAsync(after, Settings.SegmentBytes, stopping).ConfigureAwait(false);
        if (log is null)
        {
            return ElectionPollInterval;
        }

        if (log.HasLostFiles && !_hasFlushed)
        {
            await FlushAfterLossAsync(stopping).ConfigureAwait(false);
        }

        if (_leading is { } leading)
        {
            var isLeading = log.IsLeader && log.Term == leading.Term;
            var hasGap = after is not null && log.PreviousTerm is null;
            if (isLeading && !hasGap && !leading.Maintenance.Coverage.IsForeign)
            {
                return await ContinueAsync(leading, log, readAt, stopping).ConfigureAwait(false);
            }

            _record = leading.Maintenance.Record;
            _leading = null;
            await leading.Maintenance.StopAsync().ConfigureAwait(false);
            _record = leading.Maintenance.Record;
            if (isLeading)
            {
                var isForeign = leading.Maintenance.Coverage.IsForeign;
                Lead(isForeign ? BeginTimeline(log, isFirst: false) : SkipGap(leading.Writer, log), log);
                return TimeSpan.Zero;
            }
        }

        _isFollowing = !log.IsLeader && (_isFollowing || log.LeaderAddress is not null);
        if (!log.IsLeader)
        {
            return await FollowAsync(log, stopping).ConfigureAwait(false);
        }

        if (log.IsWaiting)
        {
            return await OpenUnlessSuccessorAsync(log, stopping).ConfigureAwait(false);
        }

        await TakeOverAsync(log, stopping).ConfigureAwait(false);
        return TimeSpan.Zero;
    }

    /// <summary>Archives the last writes of a leader whose files are gone. No other server may have them.</summary>
    private async Task FlushAfterLossAsync(CancellationToken stopping)
    {
        try
        {
            await FlushAsync(stopping).ConfigureAwait(false);
        }
        catch (TimelineLostException)
        {
            // A successor has archived beyond this server's log.
        }

        _hasFlushed = true;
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
            var response = await _group.Client.Actor.AskRemoteAsync(request, PeerTimeout, stopping).ConfigureAwait(false);
            if (response is RaftStatus { Role: RaftRole.Leader, Archive: { NotArchived: null } status })
            {
                _mismatch = null;
                _observed = new Observation(status, askedAt);

                // A leader that has just started may know less than this server.
                _record = status.Record is { Periods.IsEmpty: false } or { Loss: not null } ? status.Record : _record;

                // This replaces what was known. A leader that has just started counts the lag from then, and reports a problem.
                _isLagKnown = status.Problem is null;
                _predecessors = status.Timeline is null ? _predecessors : [];
                _followerCheck.StartIfDue(log.Term, status, stopping);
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

        return log.IsWaiting ? ElectionPollInterval : PeerTimeout;
    }

    /// <summary>Lets a new group serve, unless it needs <c>init</c>, or the store has an earlier group of its name.</summary>
    private async Task<TimeSpan> OpenUnlessSuccessorAsync(AppliedEntries log, CancellationToken stopping)
    {
        const string Waits = "the group is new, and refuses requests";
        const string StartEmpty = "'raftctl init --ignore-archive' (docs/operations/restore.md)";
        string problem;
        bool? hasPredecessor = null;
        try
        {
            if (_predecessors.Count == 0 || Time.GetElapsedTime(_predecessorsListedAt) >= PredecessorPollInterval)
            {
                var others = await _group.ListEndsAsync(timeline => timeline.Group != log.Group, stopping).ConfigureAwait(false);
                _predecessors = others.ConvertAll(end => _predecessors.Find(known => known.Timeline == end.Timeline) ?? end);
                _predecessorsListedAt = Time.GetTimestamp();
            }

            hasPredecessor = _predecessors.Count > 0;
            if (_predecessors.Count == 0 && log.NeedsInit)
            {
                var waiting = new ArchiveStatus { Lag = TimeSpan.Zero, Problem = PhaseRules.Waits, HasPredecessor = false };
                _observed = new Observation(waiting, Time.GetTimestamp());
                return PeerTimeout;
            }

            if (_predecessors.Count == 0)
            {
                await GroupInit.OpenAsync(_group.Client, new ChangePhase(log.Group), ServerLog.RequestTimeout, stopping)
                    .ConfigureAwait(false);
                return TimeSpan.Zero;
            }

            problem = $"{Waits}, because {_group.Store.Location} has the log archive of its predecessor"
                + (_predecessors.TrueForAll(static end => end.HasEarlierFormat)
                    ? $", in the format of an earlier build. {JournalFormat.EarlierFormatRemedy}. Or run {StartEmpty}"
                    : $". Run 'raftctl archive restore --latest', or {StartEmpty}");
        }
        catch (IOException failure)
        {
            problem = $"{Waits} until it knows whether it replaces a lost one, but {_group.Store.Location} cannot be listed: "
                + $"{failure.Message.TrimEnd('.')}. Fix that, or run {StartEmpty}";
        }

        if (problem != _observed.Status.Problem)
        {
            _group.Log.Warning("Group {Group} waits for an operator: {Reason}", _group.Name, problem);
        }

        var status = new ArchiveStatus { Lag = TimeSpan.Zero, Problem = problem, HasPredecessor = hasPredecessor };
        _observed = new Observation(status, Time.GetTimestamp());
        return PeerTimeout;
    }

    /// <summary>Continues a timeline if there is one to continue, or else begins one.</summary>
    private async Task TakeOverAsync(AppliedEntries log, CancellationToken stopping)
    {
        foreach (var predecessor in _predecessors)
        {
            await predecessor.CloseAsync(stopping).ConfigureAwait(false);
        }

        _predecessors = [];
        var (writer, isFirst) = await FindContinuableAsync(log, stopping).ConfigureAwait(false);

        // Checking the whole timeline takes a while, and the previous leader has found it whole.
        var previous = _observed.Status;
        var wasWhole = previous.Problem is null && previous.Timeline == writer?.Folder.Timeline.Name;
        var inherited = new TimelineCoverage(StoredBase.TryParse(previous.Base ?? string.Empty), previous.FromTimestamp);
        Lead(writer ?? BeginTimeline(log, isFirst), log, wasWhole ? inherited with { Rivals = [] } : null);
    }

    /// <summary>Returns a writer for the timeline that this log continues, if any, and whether its history has none.</summary>
    private async Task<(SegmentWriter? Writer, bool IsFirst)> FindContinuableAsync(AppliedEntries log, CancellationToken stopping)
    {
        // After a forced recovery, the abandoned servers may still be running, and writing to their timeline.
        var recoveries = Timeline.RecoveriesOf(log.Term);
        var ends = await _group
            .ListEndsAsync(timeline => timeline.Group == log.Group && timeline.Recoveries == recoveries, stopping)
            .ConfigureAwait(false);
        var judged = new List<(TimelineEnd, EntryOrigin)>();
        foreach (var end in ends)
        {
            var origin = await _server.FindOriginAsync(end.Last, log.Term, stopping).ConfigureAwait(false);
            judged.Add((end, origin ?? throw new TimelineLostException(isForeign: false)));
        }

        return TimelineChoice.ToContinue(judged) is { } continued
            ? (new SegmentWriter(continued.Folder, continued.Last.Index, continued.Last), false)
            : (null, ends.Count == 0);
    }

    private SegmentWriter BeginTimeline(AppliedEntries log, bool isFirst)
    {
        var timeline = Timeline.Create(log.Group, log.Term, isFirst ? 0 : (uint)_group.Client.Environment.NewId() | 1);
        _group.Log.Info("Began the timeline {Timeline} in the log archive of {Group}", timeline.Name, _group.Name);
        if (!isFirst)
        {
            _group.Log.Warning(
                "The log archive of {Group} has entries that the group's log may lack, so the group has left that timeline. Its "
                + "volumes were rolled back, or a copy of the cluster uses {Store}",
                _group.Name, _group.Store.Location);
        }

        return SegmentWriter.BeginPeriod(_group.FolderOf(timeline), log);
    }

    private SegmentWriter SkipGap(SegmentWriter writer, AppliedEntries log)
    {
        _group.Log.Warning(
            "The log archive of {Group} has a gap after index {Index}, because the log was compacted before it could be "
            + "archived. It continues with a new base",
            _group.Name, writer.LastIndex);
        return SegmentWriter.BeginPeriod(writer.Folder, log);
    }

    private void Lead(SegmentWriter writer, AppliedEntries log, TimelineCoverage? inherited = null)
    {
        var leading = new Leadership(log.Term, writer) { Log = log, WrittenAt = Time.GetTimestamp() };
        leading.Maintenance = new TimelineMaintenance(
            _group, writer.Folder, _server, log.Term, () => (_group.HasLog ? writer.LastIndex : 0, leading.Log),
            _record is { } record && Timeline.Parse(record.Timeline).Group == log.Group ? record : null);
        leading.Maintenance.Start(inherited ?? new TimelineCoverage(null, 0));
        _leading = leading;
        _observed = _observed with { Status = DescribeProgress(leading, leading.Maintenance.Coverage) };
    }

    private async Task<TimeSpan> ContinueAsync(Leadership leading, AppliedEntries log, long readAt, CancellationToken stopping)
    {
        var writer = leading.Writer;
        leading.Log = log;
        if (!log.Entries.IsEmpty)
        {
            await writer.WriteAsync(log, stopping).ConfigureAwait(false);
            leading.WrittenAt = readAt;
        }
        else if (_group.HasLog && writer.LastIndex < log.LastApplied)
        {
            throw new IOException($"the server cannot read entry {writer.LastIndex + 1} from its journal");
        }
        else if (Time.GetElapsedTime(leading.WrittenAt) >= Settings.IdleInterval)
        {
            // If the leader refuses the entry, as one with a full log does, the archive is still complete.
            _group.Client.Actor.Tell(new ApplyBarrier(), ActorRefs.Nobody);
            leading.WrittenAt = readAt;
        }

        var coverage = leading.Maintenance.Coverage;
        Observe(leading, coverage, new AppliedMark(log.LastApplied, readAt, log.Staleness));
        if (leading.LastIndex(_group) < log.LastApplied)
        {
            return TimeSpan.Zero;
        }

        // The lag falls only at the first step after the base.
        var awaitsBase = coverage is { Base: null, Failure: null } && log.Entries.IsEmpty;
        return awaitsBase ? ElectionPollInterval : Settings.Interval;
    }

    /// <summary>
    /// Updates the status after a successful step. The lag counts from the last time at which the server had applied no more than
    /// a base and the segments now reach. That needs no wall clock, which may differ from the earlier leaders'.
    /// </summary>
    private void Observe(Leadership leading, TimelineCoverage coverage, AppliedMark applied)
    {
        if (_observed.Failure is not null)
        {
            _group.Log.Info("Resumed archiving the log of {Group}", _group.Name);
        }

        var status = DescribeProgress(leading, coverage);
        if (coverage.Base is null)
        {
            _observed = new Observation(status, _observed.At);
            return;
        }

        var completeAt = _observed.At;
        var goal = status.LastIndex >= applied.Index ? applied : leading.Goal ?? applied;
        leading.Goal = goal;
        if (status.LastIndex >= goal.Index)
        {
            completeAt = goal.At;
            status = status with { Lag = goal.Staleness };
            leading.Goal = goal == applied ? null : applied;
            _isLagKnown = true;
        }

        _observed = new Observation(status with { Problem = FindProblem(leading.Log, coverage) }, completeAt);
    }

    private ArchiveStatus DescribeProgress(Leadership leading, TimelineCoverage coverage)
    {
        var newest = coverage.Base;
        var last = leading.Writer.Last;
        var isBaseLast = newest?.Last.Index >= leading.Writer.LastIndex || !_group.HasLog;
        var to = isBaseLast ? newest?.Time : last?.End.UnixMilliseconds;
        return _observed.Status with
        {
            LastIndex = leading.LastIndex(_group),
            Timeline = leading.Writer.Folder.Timeline.Name,
            Base = newest?.Name,
            Segment = last?.Name,
            FromTimestamp = newest is null ? 0 : coverage.From,
            ToTimestamp = newest is null ? 0 : to ?? _observed.Status.ToTimestamp,
            Failure = coverage.Failure,
            RetentionProblem = coverage.RetentionProblem,
            Problem = FindProblem(leading.Log, coverage),
        };
    }

    private string? FindProblem(AppliedEntries log, TimelineCoverage coverage)
    {
        if (coverage.Failure is not null)
        {
            return coverage.Failure;
        }

        if (!_isLagKnown && _observed.Failure is { } failure)
        {
            return $"the log cannot be archived: {failure}";
        }

        if (coverage.Base is not { } newest || coverage.Rivals is not { } rivals
            || (log.BaseRequest.IsRepair && newest.Last.Index <= log.BaseRequest.BaseAfter))
        {
            return "the log archive has no base from which the latest writes are known to be restorable yet";
        }

        if (newest.Build != log.Build)
        {
            return "the log archive has no base from this release yet, which may be unable to replay an earlier one's commands";
        }

        if (!_group.HasLog && log.LogTime - newest.LogTime > (2 * Settings.BaseInterval + Settings.MaxLag).TotalMilliseconds)
        {
            return $"the newest base is from {newest.Moment}, and the next one is overdue";
        }

        if (rivals is [var rival, ..])
        {
            return "the store has another open timeline. If it is not wanted, run 'raftctl archive close "
                + $"--group {_group.Name} --timeline {rival.Timeline.Name}' (docs/operations/archive.md, Timelines). Until then, "
                + "a restore cannot tell which is wanted, and nothing expires. It is from before a forced recovery, is from "
                + $"another cluster with this URL, or has writes that rolled-back volumes have lost: {rival}";
        }

        return _isLagKnown ? null : "the log archive has not caught up with the log yet";
    }

    private void Report(string failure)
    {
        if (_observed.Failure is null)
        {
            _group.Log.Warning("Failed to archive the log of {Group}, and keeps trying: {Reason}", _group.Name, failure);

            // The store may have vanished with all that the status offers.
            _leading?.Maintenance.RequestCheck();
        }

        var problem = _isLagKnown ? _observed.Status.Problem : $"the log cannot be archived: {failure}";
        _observed = _observed with { Failure = failure, Status = _observed.Status with { Problem = problem } };
    }

    /// <summary>The status, with the lag that it had at a timestamp, and the reason why the last step has failed.</summary>
    private sealed record Observation(ArchiveStatus Status, long At, string? Failure = null);

    /// <summary>An index that the server had applied at a timestamp, with its <see cref="AppliedEntries.Staleness"/>.</summary>
    private sealed record AppliedMark(long Index, long At, TimeSpan Staleness);

    /// <summary>Appends segments to a timeline. One task writes, and any thread may read <see cref="LastIndex"/>.</summary>
    /// <param name="folder">The timeline.</param>
    /// <param name="startIndex">The index after which it continues.</param>
    /// <param name="previous">The entry at that index; the default if the timeline does not have it.</param>
    private sealed class SegmentWriter(TimelineFolder folder, long startIndex, LogPosition previous)
    {
        private volatile StoredSegment? _last;

        public TimelineFolder Folder => folder;

        public StoredSegment? Last => _last;

        public long LastIndex => _last?.Last.Index ?? startIndex;

        /// <summary>Starts with the last applied entry. The base may end there, and only a segment has its real time.</summary>
        public static SegmentWriter BeginPeriod(TimelineFolder folder, AppliedEntries log) =>
            new(folder, Math.Max(log.LastApplied - 1, log.Compacted.Index), previous: default);

        public async Task WriteAsync(AppliedEntries log, CancellationToken stopping) =>
            _last = await folder.WriteAsync(ArchiveSegment.Cut(_last?.Last ?? previous, log), stopping).ConfigureAwait(false);
    }

    /// <summary>The timeline that this server writes in one term.</summary>
    private sealed record Leadership(long Term, SegmentWriter Writer)
    {
        public TimelineMaintenance Maintenance { get; set; } = null!;

        /// <summary>The log as of the last step, without its entries, which would stay in memory.</summary>
        public required AppliedEntries Log { get; set => field = value with { Entries = [] }; }

        public long WrittenAt { get; set; }

        /// <summary>
        /// While the archive is behind, an earlier applied index that it must reach next. Once it has, the lag is measured from
        /// the time at which the server had applied that index.
        /// </summary>
        public AppliedMark? Goal { get; set; }

        /// <summary>Returns the last index that the archive no longer needs from the log.</summary>
        public long LastIndex(ArchivedGroup group) => group.HasLog ? Writer.LastIndex : Log.LastApplied;
    }
}
