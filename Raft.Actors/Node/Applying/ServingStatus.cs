using Raft.Actors.Node.Identity;
using Raft.Actors.Node.State;

namespace Raft.Actors.Node.Applying;

/// <summary>
/// Determines whether this server can serve clients from its own state. Used by the status, heartbeat responses and reads.
/// </summary>
internal sealed class ServingStatus(NodeState state, GroupBootstrapper bootstrapper, StateMachineProxy machine)
{
    private const string MissedRecovery = "its group was recovered by force, and it waits to be added and to get the new log "
        + "(docs/operations/troubleshooting.md, Two histories)";

    /// <summary>The most serious reason why the server cannot serve; null if it can.</summary>
    public string? NotServingReason =>
        state.Safety.NotServing
        ?? (state.HasMissedRecovery ? MissedRecovery : null)
        ?? bootstrapper.PendingReason
        ?? machine.UnavailableReason
        ?? (machine.IsBlockedBySkip ? "it waits to learn whether an unapplied entry is skipped" : null);
}
