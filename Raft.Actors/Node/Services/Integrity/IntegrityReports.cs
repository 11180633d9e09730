using Akka.Event;
using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Leader;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.StateMachine.Replica.Messages;

namespace Raft.Actors.Node.Services.Integrity;

/// <summary>
/// Records what the state machine and the background checks report about this replica's integrity, isolates a damaged state, and
/// publishes the result (docs/internals/integrity.md).
/// </summary>
internal sealed class IntegrityReports(NodeState state, NodeOutput output, StateMachineProxy machine, ReplicaIntegrity integrity)
{
    private IntegrityChanged _reported = new(integrity.History, integrity.IsolationReason);
    private bool _isIsolationRequested;

    /// <summary>Records a report. <paramref name="checks"/> is null unless this server is the leader.</summary>
    public void OnReport(IIntegrityReport report, ConsistencyChecks? checks)
    {
        switch (report)
        {
            case HashingProbed probed:
                integrity.IsHashable ??= probed.IsHashable;
                checks?.OnProbed(probed);
                break;
            case BackgroundCheckEnded ended:
                integrity.OnCheckEnded(ended.Check, ended.Failure);
                break;
            case CopyMarked:
                integrity.OnCopyMarked();
                break;
            case HashStarted started:
                integrity.OnHashStarted(started);
                break;
            case HashComputed computed:
                integrity.OnHashComputed(computed);
                break;
            case HashCancelled cancelled:
                integrity.OnHashCancelled(cancelled);
                break;
            case DisputeChanged changed:
                integrity.OnDisputeChanged(changed.Check, changed.ConfirmedBuild);
                break;
            case CheckConcluded concluded:
                OnCheckConcluded(concluded.Check);
                break;
            case StateDamaged damaged when integrity.Damage is null:
                output.Logger.Error("{Server} found damage in its state: {Damage}", state.Name, damaged.Reason);
                integrity.OnDamaged(damaged.Reason);
                break;
            case RepairBlocked blocked:
                integrity.OnRepairBlocked(blocked.Reason);
                break;
        }
    }

    /// <summary>Records that the state machine has taken its state out of service, as requested or after a lost vote.</summary>
    public void OnIsolated(StateIsolated isolated)
    {
        _isIsolationRequested = false;
        integrity.OnIsolated(isolated);
        machine.MarkStateMissing();
        output.Logger.Error(
            "{Server} stopped serving clients but still votes: {Reason}", state.Name, integrity.IsolationReason!);
    }

    /// <summary>
    /// Clears the stored mark that the state was outvoted in a consistency check, if the journal has since been replaced or the
    /// group was recovered by force.
    /// </summary>
    public void ClearOutvotedMarkIfObsolete(StateIsolated isolated)
    {
        if (isolated.Term > 0
            && (isolated.Journal != state.Identity.Journal || TermLimits.IsRecoveryBetween(isolated.Term, state.Log.LastTerm)))
        {
            output.TellStateMachine(ClearOutvotedMark.Instance);
        }
    }

    /// <summary>Reports the replica's integrity to the metrics, the followers and the supervisor.</summary>
    public void Publish(Followers? followers)
    {
        state.Metrics.SetIntegrity(integrity.Status);
        followers?.AnnounceTrust(integrity.IsTrusted);
        var changed = new IntegrityChanged(integrity.History, integrity.IsolationReason ?? integrity.ReplayProblem);
        if (changed != _reported)
        {
            _reported = changed;
            output.Tell(output.Supervisor, changed);
        }
    }

    private void OnCheckConcluded(ConsistencyCheck check)
    {
        var level = LogLevelOf(check, integrity.LastCheck?.Outcome);
        integrity.OnConcluded(check);
        output.Logger.Log(
            level, null, "{Server} applied the result of a consistency check: {Result}", state.Name, check.Summary);
    }

    private static LogLevel LogLevelOf(ConsistencyCheck check, CheckOutcome? previousOutcome)
    {
        if (check.Outcome is CheckOutcome.Outvoted or CheckOutcome.NoMajority)
        {
            return LogLevel.ErrorLevel;
        }

        if (check.Outcome != previousOutcome)
        {
            return LogLevel.InfoLevel;
        }

        return LogLevel.DebugLevel;
    }

    /// <summary>
    /// Takes a damaged state out of service, but only once a leader with a trusted state can repair it. Until then, a damaged
    /// state whose reads are verified is better than none.
    /// </summary>
    public void IsolateIfDamaged()
    {
        if (integrity is { Damage: { } damage, Isolation: null } && !_isIsolationRequested
            && state.Role == RaftRole.Follower && integrity.TrustedLeaderTerm == state.Term)
        {
            _isIsolationRequested = true;
            output.TellStateMachine(new IsolateState(damage));
        }
    }
}
