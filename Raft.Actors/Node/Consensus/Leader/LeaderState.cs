using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Replication;
using Raft.Actors.Storage.Log;

namespace Raft.Actors.Node.Consensus.Leader;

/// <summary>
/// The state shared by the leader's components: the commit rule's inputs, and the contact times behind the leader lease.
/// </summary>
/// <remarks>
/// Each follower's replicator owns its nextIndex and matchIndex (<see cref="Progress"/>), and reports them. The node keeps the
/// last report in <see cref="FollowerActors"/>, and passes matchIndex to <see cref="Commitment"/>.
/// </remarks>
internal sealed class LeaderState
{
    private readonly NodeState _state;
    private readonly LogClock _clock;
    private bool _hasQuorumResponded;

    /// <summary>Initializes the leader state for a new term. The next log entry will be the first of that term.</summary>
    /// <param name="state">The node's state.</param>
    /// <param name="wallClock">The server's wall clock time.</param>
    /// <param name="snapshotTimestamp">The timestamp of the newest snapshot, which stands in for compacted entries.</param>
    /// <param name="unrecorded">The time since the log's last entry that counts toward log time.</param>
    public LeaderState(NodeState state, DateTimeOffset wallClock, long snapshotTimestamp, TimeSpan unrecorded)
    {
        _state = state;
        Term = state.Term;
        StartedAt = state.Now;
        var log = state.Log;
        var lastTimestamp = log.LastIndex > log.BaseIndex ? log[log.LastIndex].Timestamp : 0;
        _clock = new LogClock(wallClock, Math.Max(lastTimestamp, snapshotTimestamp), state.Now + state.SkippedTime(), unrecorded);
        Commitment = new Commitment(state.Configuration.Voters, log.LastIndex + 1, state.CommitIndex);
        Lease = new LeaderLease(state.Self, state.Now);
    }

    /// <summary>The term of this leadership.</summary>
    public long Term { get; }

    /// <summary>When this server became the leader.</summary>
    public TimeSpan StartedAt { get; }

    /// <summary>Tracks each voter's match index and computes the commit index.</summary>
    public Commitment Commitment { get; }

    /// <summary>Tracks the last contact with each server.</summary>
    public LeaderLease Lease { get; }

    /// <summary>
    /// Whether <see cref="TimeoutNow"/> was sent in this term. Voters then grant votes despite a live leader, and messages
    /// can be delayed, so the leader lease is invalid for the remainder of the term.
    /// </summary>
    public bool HasSentTimeoutNow { get; private set; }

    /// <summary>
    /// Whether a majority has responded in this term, and so has announced the command types that it supports. That majority
    /// can apply everything committed from now on. Until then, typed commands wait for admission.
    /// </summary>
    public bool HasQuorumResponded => _hasQuorumResponded |= ConfirmedAt is not null;

    /// <summary>The latest time at which a majority is known to have followed this leader; null if there is none.</summary>
    public TimeSpan? ConfirmedAt => Lease.ConfirmedAt(_state.Configuration.Voters, _state.Now);

    /// <summary>The time since the last contact with a majority.</summary>
    public TimeSpan TimeSinceQuorumContact => _state.Now - Lease.QuorumContact(_state.Configuration.Voters, _state.Now);

    /// <summary>The time since a majority last acknowledged a heartbeat or further entries.</summary>
    public TimeSpan TimeSinceQuorumActivity =>
        _state.Now - Lease.QuorumContact(_state.Configuration.Voters, _state.Now, countsProgress: true);

    /// <inheritdoc cref="LogClock.First"/>
    public long FirstTimestamp => _clock.First;

    /// <summary>The timestamp for an entry that is appended now.</summary>
    public long Timestamp => _clock.Stamp(_state.Now + _state.SkippedTime());

    /// <summary>The <see cref="LogEntry.ClockOffset"/> for an entry that is appended now.</summary>
    public long? ClockOffset { get; set; }

    /// <summary>Creates the next log entry without appending it.</summary>
    public LogEntry NewEntry(
        EntryKind kind, EncodedPayload data, ReadOnlyMemory<byte> extensions = default, CommandSession? session = null) =>
        new(_state.Log.LastIndex + 1, _state.Term, kind, data, extensions, Timestamp)
        {
            Session = session,
            ClockOffset = ClockOffset,
        };

    /// <summary>
    /// Starts the leader's periodic check of its quorum contact, journal and members, which runs at the heartbeat interval.
    /// </summary>
    public void StartTimer(ITimerScheduler timers) =>
        timers.StartPeriodicTimer(NodeTick.Leadership, NodeTick.Leadership, _state.Settings.HeartbeatInterval);

    /// <summary>Records that <see cref="TimeoutNow"/> was sent, which invalidates the leader lease.</summary>
    public void OnTimeoutNowSent() => HasSentTimeoutNow = true;
}
