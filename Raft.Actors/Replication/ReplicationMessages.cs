using Raft.Actors.Storage.Log;

namespace Raft.Actors.Replication;

/// <summary>Notifies the replicators that the leader's log or commit index has advanced.</summary>
/// <param name="Log">The leader's log.</param>
/// <param name="CommitIndex">The leader's commit index.</param>
/// <param name="Skips">The entries that must not be applied.</param>
internal sealed record LogAdvanced(LogView Log, long CommitIndex, ImmutableArray<SkippedEntry> Skips);

/// <summary>Makes a replicator send the commit index at once.</summary>
/// <param name="Then">A message of the node that must reach the follower afterwards, or null.</param>
internal sealed record FlushCommitIndex(TimeoutNow? Then = null);

/// <summary>Notifies a replicator that reads on its follower wait for a commit index.</summary>
internal sealed record CommitIndexWanted(long Index) : Akka.Event.IDeadLetterSuppression;

/// <summary>Reports a follower's replication progress from its replicator to the node.</summary>
/// <param name="Follower">The follower.</param>
/// <param name="Term">The leader's term.</param>
/// <param name="State">The replication mode.</param>
/// <param name="MatchIndex">The highest index at which the follower's log is known to match the leader's.</param>
/// <param name="NextIndex">The index of the next entry to send.</param>
/// <param name="Journal">The identity of the follower's journal to which this progress applies.</param>
/// <param name="HasLostEntries">Whether the follower has just rejected entries that it had acknowledged.</param>
internal sealed record FollowerProgress(
    ServerId Follower,
    long Term,
    ProgressState State,
    long MatchIndex,
    long NextIndex,
    JournalIdentity Journal,
    bool HasLostEntries) : IFollowerReport;

/// <summary>Instructs the heartbeat actors to start a round that confirms leadership.</summary>
internal sealed record BeginRound(long Round);

/// <summary>Tells the heartbeat actors what to announce about the leader's own state.</summary>
/// <param name="IsTrusted">Whether the state can be trusted to repair other replicas.</param>
/// <param name="LastApplied">The index of the last applied entry.</param>
/// <param name="FewestFindings">See <see cref="Heartbeat.FewestFindings"/>.</param>
internal sealed record LeaderReport(bool IsTrusted, long LastApplied, long FewestFindings = 0);

/// <summary>Notifies the heartbeat actors of reloaded timing settings.</summary>
/// <param name="Interval">The heartbeat interval.</param>
/// <param name="SilenceThreshold">
/// The time without a response after which a follower's next response is reported as a reconnection.
/// </param>
internal sealed record HeartbeatTiming(TimeSpan Interval, TimeSpan SilenceThreshold);

/// <summary>Reports a follower's heartbeat response from the heartbeat actor to the node.</summary>
/// <param name="Header">The response's header, which includes the follower's journal identity.</param>
/// <param name="Term">The leader's term.</param>
/// <param name="Round">The heartbeat's confirmation round.</param>
/// <param name="SentAt">The heartbeat's send time.</param>
/// <param name="Capabilities">The follower's capabilities; null if it has announced none.</param>
/// <param name="NotServing">The reason why the follower cannot serve clients; null if it can.</param>
/// <param name="State">The progress of the follower's state machine; null if not reported.</param>
internal sealed record HeartbeatAcknowledged(
    PeerHeader Header, long Term, long Round, TimeSpan SentAt, Capabilities? Capabilities, string? NotServing, StateReport? State)
    : IFollowerReport
{
    /// <summary>The <see cref="StateReport.WallClock"/> of this very response; null if it has none.</summary>
    public long? WallClock { get; init; }

    /// <summary>The follower's integrity report; null if it has sent none.</summary>
    public ReplicaReport? Report { get; init; }

    /// <summary>The follower's disk space if it is down to its reserve; otherwise null.</summary>
    public DiskSpace? LowDisk { get; init; }
}

/// <summary>
/// Reports that an unresponsive follower is responding again. The heartbeat actor sends it to the node, which forwards it to
/// the replicator.
/// </summary>
internal sealed record FollowerReturned(ServerId Follower, long Term, TimeSpan SilentFor) : IFollowerReport;

/// <summary>
/// Instructs a replicator to finish once its follower has learned that the entry which removed it is committed.
/// </summary>
internal sealed record FinishAt(long Index);

/// <summary>Reports to the node that a removed follower has learned of its removal.</summary>
internal sealed record FollowerFinished(ServerId Follower, long Term) : IFollowerReport;

/// <summary>Reports to the node whether a prospective member responded at its address.</summary>
internal sealed record ServerProbed(long Term, bool HasResponded) : IFollowerReport;

/// <summary>Instructs a replicator to send no more entries for now, or to resume.</summary>
internal sealed record PauseEntries(bool IsPaused) : Akka.Event.IDeadLetterSuppression;

/// <summary>Notifies a replicator of the time that its follower needs for a journal write.</summary>
internal sealed record WriteTimeChanged(TimeSpan WriteTime) : Akka.Event.IDeadLetterSuppression;
