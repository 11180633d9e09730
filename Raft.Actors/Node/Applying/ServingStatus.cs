using Raft.Actors.Node.Identity;
using Raft.Actors.Node.State;

namespace Raft.Actors.Node.Applying;

/// <summary>
/// Determines whether this server can serve clients from its own state. Used by the status, heartbeat responses and reads.
/// </summary>
internal sealed class ServingStatus(
    NodeState state, GroupBootstrapper bootstrapper, StateMachineProxy machine, ReplicaIntegrity integrity,
    ReleaseReadiness release)
{
    private const string MissedRecovery = "its group was recovered by force, and it waits to be added and to get the new log "
        + "(docs/operations/troubleshooting.md, Two histories)";

    public ReplicaIntegrity Integrity => integrity;

    public ReleaseReadiness Release => release;

    public StateMachineMonitor StateMachine { get; } = new(state, machine);

    /// <summary>The most serious reason why the server cannot serve; null if it can.</summary>
    public string? NotServingReason =>
        state.Safety.NotServing
        ?? (state.HasMissedRecovery ? MissedRecovery : null)
        ?? bootstrapper.PendingReason
        ?? machine.UnavailableReason
        ?? (machine.IsBlockedBySkip ? "it waits to learn whether an unapplied entry is skipped" : null)
        ?? machine.ReplayCheck.UncheckedReason;

    /// <summary>Describes a journal whose writes are slow; otherwise null.</summary>
    public string? SlowDiskReason
    {
        get
        {
            // An election has too few writes for a sustained measurement.
            var completed = state.Leader.Id.IsNone ? state.WriteTimes.Last : state.WriteTime;
            var inFlight = state.Journal.WriteAge(state.Now);
            var time = completed > inFlight ? completed : inFlight;
            return time > state.Settings.Journal.SlowWriteTime
                ? $"its disk needs {(long)time.TotalMilliseconds} ms for a journal write"
                : null;
        }
    }

    /// <summary>The reason why the server does not keep up, although it may serve; null if it keeps up.</summary>
    public string? LagReason
    {
        get
        {
            var limit = state.Settings.MaxLag;
            if (state.IsJournalStalled)
            {
                return "its journal has stalled";
            }

            if (StateMachine.IsBlockedAlone(limit))
            {
                return $"its state machine is blocked after entry {machine.LastApplied}";
            }

            if (machine.IsReplaying)
            {
                return $"it is replaying its log, and has applied {machine.LastApplied} of {state.CommitIndex} entries";
            }

            if (machine.Lag.IsBehind)
            {
                return $"it applies entries more than {limit.TotalSeconds:0.#} s after another replica (raft.health.max-lag), "
                    + $"and has reached entry {machine.LastApplied}";
            }

            var isFollowing = state.Role == RaftRole.Follower && !state.Leader.Id.IsNone;
            if (isFollowing && !machine.Lag.IsMeasured)
            {
                return "it has not caught up with the leader since it started";
            }

            return state.Leader.Id.IsNone ? null : release.CheckingReason;
        }
    }
}
