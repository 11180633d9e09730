using System.Diagnostics;
using System.Diagnostics.Metrics;

namespace Raft.Actors.Common.Telemetry;

/// <summary>
/// Records one server's metrics in the <see cref="Instruments"/>, across all incarnations of its node. The server's actors
/// write the gauge values here, and gauges read them from other threads without sending messages. Durations use the
/// scheduler's clock, like all time in the node.
/// </summary>
/// <remarks>
/// Commit, write and apply durations are measured immediately, but recorded only after the resulting messages are sent.
/// Recording takes microseconds with cold caches, which would otherwise add to a command's latency in every process that it
/// passes through.
/// </remarks>
internal sealed class ServerMetrics(string group, ServerId server)
{
    private const string ElectionWon = "won";
    private const string ElectionLost = "lost";

    // The values of the `reason` tag for refused proposals.
    private static readonly string[] Reasons =
    [
        "overloaded", "overloaded_state_machine", "overloaded_commit", "timeout", "leader_changes", "invalid", "disk_full",
        "unavailable",
    ];

    private readonly KeyValuePair<string, object?>[] _tags = [new("group", group), new("server", server.Value)];
    private ITimeProvider? _clock;
    private Func<int>? _mailboxLength;
    private (ServerId Id, long Term) _lastLeader;
    private TimeSpan _snapshotStartedAt;
    private FollowerSamples _followers = new(0, []);

    // Measurements for the message that the node is handling, buffered until it has been handled.
    private (TimeSpan Took, int Count)? _committed;
    private (TimeSpan Took, int Entries)? _written;

    /// <summary>The state that was last published to the server's observers. It survives node restarts.</summary>
    public ObservedState State { get; private set; } = ObservedState.Unknown(group, server);

    public string Group => group;

    public bool IsLeader => State.Role == RaftRole.Leader;

    /// <summary>The number of voters that respond to this leader, including itself if it is a voter.</summary>
    public int ReachableVoters => State.Configuration.Voters.Count(voter => !State.Silent.Contains(voter));

    /// <summary>The index of the last entry that is known to be committed.</summary>
    public long CommitIndex { get; private set; }

    /// <summary>The index of the last applied entry.</summary>
    public long LastApplied { get; set; }

    /// <summary>The number of proposals that were accepted but are not yet applied.</summary>
    public int ProposalsPending { get; set; }

    /// <summary>The number of messages in the node's mailbox.</summary>
    public int MailboxLength => _mailboxLength?.Invoke() ?? 0;

    /// <summary>The size and time of the newest snapshot, or null if there is none.</summary>
    public SnapshotSample? Snapshot { get; private set; }

    /// <summary>The size of the log entries in memory.</summary>
    public long LogCacheBytes { get; set; }

    /// <summary>The last measurement of the server's disk, or null if its space is unknown.</summary>
    public DiskSpace? Disk { get; set; }

    /// <summary>How much of its quota the state uses, or null if it has no quota.</summary>
    public QuotaLevel? Quota { get; set; }

    /// <summary>The replica's timers and outbox, or null if it has none.</summary>
    public EffectStatus? Effects { get; set; }

    /// <summary>Returns the current status of the group's log archive, on any thread; null if the process has none.</summary>
    public Func<ArchiveStatus>? DescribeArchive { get; set; }

    /// <inheritdoc cref="RaftStatus.HasBackupKey"/>
    public bool HasBackupKey { get; set; }

    /// <summary>How long the oldest undelivered message has waited.</summary>
    public TimeSpan? OutboxAge => Effects?.AgeAt(Now);

    /// <summary>The timestamp of the last applied entry minus its log time, in milliseconds.</summary>
    public long LogTimeOffset { get; set; }

    /// <summary>Why this leader fails to fire a timed command; null if it does not.</summary>
    public string? TimerFailure { get; set; }

    /// <summary>Describes a handler that hangs, or a backfill that fails; null if there is none.</summary>
    public string? HandlerProblem { get; set; }

    /// <summary>Why this release cannot read the stored rows, timers or messages; null if it can.</summary>
    public string? ReleaseConflict { get; set; }

    /// <summary>The result of the last replica consistency check, and any unrepaired damage or divergence.</summary>
    public IntegrityStatus Integrity { get; private set; } = new();

    /// <summary>The followers' replication progress. Empty unless this server is the leader.</summary>
    public ImmutableArray<FollowerSample> Followers =>
        _followers is var samples && IsLeader && samples.Term == State.Term ? samples.All : [];

    /// <summary>Whether a listener is subscribed to any of the per-follower gauges.</summary>
    public static bool AreFollowerGaugesEnabled => Instruments.FollowerLag.Enabled || Instruments.LastContact.Enabled;

    private TimeSpan Now => _clock?.HighResMonotonicClock ?? TimeSpan.Zero;

    /// <summary>
    /// Starts reporting. Publishes each counter at zero, so that an existing listener sees the first increment as a change.
    /// </summary>
    /// <param name="clock">The scheduler's clock.</param>
    /// <param name="hasGauges">Whether the gauges report this server until <see cref="End"/> is called.</param>
    public void Begin(ITimeProvider clock, bool hasGauges)
    {
        _clock = clock;
        foreach (var counter in Instruments.Counters)
        {
            counter.Add(0, _tags);
        }

        Instruments.Elections.Add(0, TagsWith("result", ElectionWon));
        Instruments.Elections.Add(0, TagsWith("result", ElectionLost));
        Array.ForEach(Reasons, reason => Instruments.ProposalsRefused.Add(0, TagsWith("reason", reason)));
        if (hasGauges)
        {
            MeasuredServers.Add(this);
        }
    }

    /// <summary>Removes the stopped server from the gauges.</summary>
    public void End() => MeasuredServers.Remove(this);

    private void RecordHandler(Histogram<double> durations, Counter<long> counts, string type, TimeSpan duration, long rows)
    {
        if (durations.Enabled || counts.Enabled)
        {
            var tags = TagsWith("type", type);
            durations.Record(duration.TotalSeconds, tags);
            counts.Add(rows, tags);
        }
    }

    /// <summary>Returns the group and server tags, plus an optional additional tag.</summary>
    public TagList TagsWith(string? name = null, object? value = null)
    {
        var tags = new TagList(_tags);
        if (name is not null)
        {
            tags.Add(name, value);
        }

        return tags;
    }

    /// <summary>Returns the seconds elapsed since a time.</summary>
    public double AgeOf(TimeSpan time) => Math.Max(0, (Now - time).TotalSeconds);

    /// <summary>Updates the metrics from an event that is published to observers.</summary>
    /// <param name="observation">The event.</param>
    /// <param name="state">The server's state after the event.</param>
    public void RecordObservation(RaftObservation observation, ObservedState state)
    {
        var before = State;
        State = state;
        if (!state.LeaderId.IsNone && _lastLeader != (state.LeaderId, state.Term))
        {
            _lastLeader = (state.LeaderId, state.Term);
            Instruments.LeaderChanges.Add(1, _tags);
        }

        if (before.Role == RaftRole.Candidate && (state.Role != RaftRole.Candidate || state.Term != before.Term))
        {
            Instruments.Elections.Add(1, TagsWith("result", state.Role == RaftRole.Leader ? ElectionWon : ElectionLost));
        }

        if (observation is SnapshotProgress progress)
        {
            RecordSnapshotProgress(progress);
        }
    }

    /// <summary>Counts a restart of the node after a failure.</summary>
    public void RecordRestart() => Instruments.NodeRestarts.Add(1, _tags);

    /// <summary>Counts a repair of a damaged or diverged state, snapshot or journal segment.</summary>
    public void RecordRepair() => Instruments.Repairs.Add(1, _tags);

    /// <summary>Counts a failed attempt to deliver an outbox message.</summary>
    public void RecordOutboxFailure(string type) => Instruments.OutboxFailures.Add(1, TagsWith("type", type));

    public void RecordCommandFailure(string type) => Instruments.CommandFailures.Add(1, TagsWith("type", type));

    public void RecordCommand(string type, TimeSpan duration, long rows) =>
        RecordHandler(Instruments.CommandDuration, Instruments.CommandRows, type, duration, rows);

    public void RecordQuery(string type, TimeSpan duration, long rows) =>
        RecordHandler(Instruments.QueryDuration, Instruments.QueryRows, type, duration, rows);

    public void RecordQueryFailure(string type) => Instruments.QueryFailures.Add(1, TagsWith("type", type));

    /// <summary>Sets the integrity status that the gauges report.</summary>
    public void SetIntegrity(IntegrityStatus integrity) => Integrity = integrity;

    /// <summary>Sets the callback that reads the length of the node's current mailbox.</summary>
    public void SetMailboxLengthSource(Func<int> mailboxLength) => _mailboxLength = mailboxLength;

    /// <summary>Records the size and time of a new snapshot.</summary>
    public void RecordSnapshot(long bytes) => Snapshot = new SnapshotSample(bytes, Now);

    /// <summary>Sets the followers' replication progress for a term in which this server is the leader.</summary>
    public void SetFollowers(long term, ImmutableArray<FollowerSample> followers) =>
        _followers = new FollowerSamples(term, followers);

    /// <summary>Buffers the count and latency of committed proposals until <see cref="OnMessageHandled"/> is called.</summary>
    /// <param name="count">The number of proposals.</param>
    /// <param name="since">The time at which the oldest of them was appended.</param>
    public void RecordCommitted(int count, TimeSpan since)
    {
        var elapsed = Now - since;
        _committed = _committed is { } before
            ? (elapsed > before.Took ? elapsed : before.Took, before.Count + count)
            : (elapsed, count);
    }

    /// <summary>Counts proposals that were refused, and so were definitely not applied.</summary>
    public void RecordRefused(RaftFailure reason, int count = 1)
    {
        if (count > 0 && Instruments.ProposalsRefused.Enabled)
        {
            Instruments.ProposalsRefused.Add(count, TagsWith("reason", ToReasonTag(reason)));
        }
    }

    /// <summary>Counts proposals whose outcome is unknown.</summary>
    public void RecordLost(int count)
    {
        if (count > 0)
        {
            Instruments.ProposalsLost.Add(count, _tags);
        }
    }

    /// <summary>Buffers the latency and size of a durable journal write until <see cref="OnMessageHandled"/> is called.</summary>
    /// <param name="since">The time at which the write started.</param>
    /// <param name="entries">The number of log entries in the write.</param>
    public void RecordJournalWrite(TimeSpan since, int entries) => _written = (Now - since, entries);

    /// <summary>
    /// Records the buffered measurements. Called after the node has handled a message and sent all resulting messages.
    /// </summary>
    /// <param name="commitIndex">The node's commit index.</param>
    public void OnMessageHandled(long commitIndex)
    {
        CommitIndex = commitIndex;
        if (_committed is { } commit)
        {
            _committed = null;
            Instruments.ProposalsCommitted.Add(commit.Count, _tags);
            Instruments.CommitDuration.Record(commit.Took.TotalSeconds, _tags);
        }

        if (_written is { } write)
        {
            _written = null;
            Instruments.JournalWriteDuration.Record(write.Took.TotalSeconds, _tags);
            if (write.Entries > 0)
            {
                Instruments.JournalWriteBatch.Record(write.Entries, _tags);
            }
        }
    }

    /// <summary>
    /// Records the duration and size of an applied batch. Called after the responses were sent to the clients.
    /// </summary>
    /// <param name="duration">The time that the state machine took.</param>
    /// <param name="commands">The number of commands in the batch.</param>
    public void RecordApplied(TimeSpan duration, int commands)
    {
        if (commands > 0)
        {
            Instruments.ApplyDuration.Record(duration.TotalSeconds, _tags);
            Instruments.ApplyBatch.Record(commands, _tags);
        }
    }

    /// <summary>Records the round-trip time of a heartbeat.</summary>
    /// <param name="follower">The follower that responded.</param>
    /// <param name="sentAt">The time at which the heartbeat was sent.</param>
    public void RecordRoundTrip(ServerId follower, TimeSpan sentAt)
    {
        if (Instruments.RoundTrip.Enabled)
        {
            Instruments.RoundTrip.Record((Now - sentAt).TotalSeconds, TagsWith("peer", follower.Value));
        }
    }

    /// <summary>Emits a span for a completed processing step of a command, if the command is traced.</summary>
    /// <param name="step">The span's name.</param>
    /// <param name="traceParent">The command's <c>traceparent</c>, or null if it is not traced.</param>
    /// <param name="since">The time at which the step started.</param>
    /// <returns>The start time of the next step if the command is traced; otherwise <paramref name="since"/>.</returns>
    public TimeSpan Trace(string step, string? traceParent, TimeSpan since)
    {
        if (traceParent is not null && Traces.Source.HasListeners()
            && ActivityContext.TryParse(traceParent, traceState: null, isRemote: true, out var parent))
        {
            var end = _clock!.Now;
            var now = Now;
            using var span = Traces.Source.StartActivity(
                step, ActivityKind.Internal, parent, _tags, startTime: end - (now - since));
            span?.SetEndTime(end.UtcDateTime);
            return now;
        }

        return since;
    }

    private static string ToReasonTag(RaftFailure reason) => reason switch
    {
        Overloaded { Cause: OverloadCause.StateMachine } => "overloaded_state_machine",
        Overloaded { Cause: OverloadCause.Commit } => "overloaded_commit",
        Overloaded => "overloaded",
        EnqueueTimedOut => "timeout",
        NotLeader or LeadershipTransferInProgress => "leader_changes",
        TooLarge or InvalidRequest => "invalid",
        DiskFull => "disk_full",
        OutboxFull => "outbox_full",
        QuotaExceeded => "quota",
        _ => "unavailable",
    };

    private void RecordSnapshotProgress(SnapshotProgress progress)
    {
        switch (progress.Activity)
        {
            case SnapshotActivity.Taking or SnapshotActivity.Receiving when progress.BytesDone == 0:
                _snapshotStartedAt = Now;
                break;
            case SnapshotActivity.Taken or SnapshotActivity.Installed when Instruments.SnapshotDuration.Enabled:
                var activity = progress.Activity == SnapshotActivity.Taken ? "take" : "install";
                Instruments.SnapshotDuration.Record((Now - _snapshotStartedAt).TotalSeconds, TagsWith("activity", activity));
                break;
            case SnapshotActivity.Failed:
                Instruments.SnapshotFailures.Add(1, _tags);
                break;
        }
    }

    private sealed record FollowerSamples(long Term, ImmutableArray<FollowerSample> All);
}

/// <summary>A follower's replication progress, as last sampled by the leader.</summary>
/// <param name="Id">The follower's id.</param>
/// <param name="Lag">The number of the leader's entries that the follower has not yet stored durably.</param>
/// <param name="LastContact">The send time of the last heartbeat that the follower acknowledged.</param>
internal readonly record struct FollowerSample(ServerId Id, long Lag, TimeSpan LastContact);

/// <summary>The gauge values for a server's newest snapshot.</summary>
/// <param name="Bytes">The snapshot's size, in bytes.</param>
/// <param name="At">The time at which the snapshot was completed or recovered.</param>
internal sealed record SnapshotSample(long Bytes, TimeSpan At);
