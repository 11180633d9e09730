using Akka.Event;
using Raft.Actors.Node.Applying;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Health;
using Raft.Actors.Node.Leader;
using Raft.Actors.Node.Snapshotting;
using Raft.Actors.Node.State;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Scrubbing;

namespace Raft.Actors.Node;

/// <summary>
/// Runs what a server does beside Raft to protect its data: consistency checks and isolation, the data check of a release, the
/// repair of its storage, and the watch on its disk space (docs/internals/recovery.md). Raft's rules see only the result, which
/// is the server's <see cref="Eligibility"/>.
/// </summary>
/// <remarks>A parameter <c>leader</c> is the leader role, or null if this server does not lead.</remarks>
internal sealed class Safeguards(
    NodeState state, NodeEffects effects, StateMachineProxy machine, LocalHealth health, StateMachineFaultHandler faults,
    DiskMonitor disk, StorageRepair storageRepair, Erasure erasure)
{
    private readonly ReplicaIntegrity _integrity = health.Integrity;
    private IntegrityChanged _reported = new(health.Integrity.History, health.Integrity.IsolationReason);
    private bool _isIsolationRequested;

    /// <summary>Follows up on the disk. It precedes the steps of <c>Settle</c> that write to it.</summary>
    public void CheckStorage(LeaderRole? leader)
    {
        disk.MeasureIfDue();
        storageRepair.RepairIfDue();
        if (storageRepair.Damage != _integrity.StorageDamage)
        {
            _integrity.OnStorageChanged(storageRepair.Damage);
            PublishIntegrity(leader);
        }
    }

    /// <summary>Follows up on the state machine. It comes after Raft's steps, because it may restart the node.</summary>
    public void CheckStateMachine()
    {
        machine.QueryVersionIfUnsupported();
        health.Release.BeginCheckIfCaughtUp();
        health.Release.ReportAdmissionIfDue();
        IsolateIfDamaged();
        faults.RebuildIfSkipped();
    }

    /// <summary>Handles a message, and returns false if it is not for a safeguard.</summary>
    public bool Handle(object message, LeaderRole? leader)
    {
        switch (message)
        {
            case DataChecked result:
                health.Release.OnChecked(result);
                return true;
            case JournalQuarantined:
                _integrity.OnJournalQuarantined();
                return true;
            case StateDamaged when _integrity.Damage is not null:
                return true;
        }

        if (HandleIntegrityReport(message, leader))
        {
            PublishIntegrity(leader);
            return true;
        }

        return storageRepair.Handle(message) || erasure.Handle(message);
    }

    /// <summary>Records that the state machine has taken its state out of service, as requested or after a lost vote.</summary>
    public void OnIsolated(StateIsolated isolated)
    {
        _isIsolationRequested = false;
        machine.Isolate(isolated);
        effects.Logger.Error(
            "{Server} stopped serving clients but still votes: {Reason}", state.Name, _integrity.IsolationReason!);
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
            effects.TellStateMachine(ClearOutvotedMark.Instance);
        }
    }

    /// <summary>Reports the replica's integrity to the metrics, the followers and the supervisor.</summary>
    public void PublishIntegrity(LeaderRole? leader)
    {
        state.Metrics.SetIntegrity(_integrity.Status);
        leader?.Followers.AnnounceTrust(_integrity.IsTrusted);
        var changed = new IntegrityChanged(_integrity.History, _integrity.IsolationReason ?? _integrity.ReplayProblem);
        if (changed != _reported)
        {
            _reported = changed;
            effects.Tell(effects.Supervisor, changed);
        }
    }

    private bool HandleIntegrityReport(object message, LeaderRole? leader)
    {
        switch (message)
        {
            case HashingProbed probed:
                _integrity.IsHashable ??= probed.IsHashable;
                leader?.Checks.OnProbed(probed);
                return true;
            case BackgroundCheckEnded ended:
                _integrity.OnCheckEnded(ended.Check, ended.Failure);
                return true;
            case ScrubEnded ended:
                _integrity.OnCheckEnded(BackgroundCheck.StorageScrub, ended.Failure);
                return storageRepair.Handle(ended);
            case CopyMarked:
                _integrity.OnCopyMarked();
                return true;
            case HashStarted started:
                _integrity.OnHashStarted(started);
                return true;
            case HashComputed computed:
                _integrity.OnHashComputed(computed);
                return true;
            case HashCancelled cancelled:
                _integrity.OnHashCancelled(cancelled);
                return true;
            case DisputeChanged changed:
                _integrity.OnDisputeChanged(changed.Check, changed.ConfirmedBuild);
                return true;
            case CheckConcluded concluded:
                OnCheckConcluded(concluded.Check);
                return true;
            case StateDamaged damaged:
                effects.Logger.Error("{Server} found damage in its state: {Damage}", state.Name, damaged.Reason);
                _integrity.OnDamaged(damaged.Reason);
                return true;
            case StateDamagedException damage:
                effects.TellStateMachine(damage);
                return true;
            case RepairBlocked blocked:
                _integrity.OnRepairBlocked(blocked.Reason);
                return true;
            default:
                return false;
        }
    }

    private void OnCheckConcluded(ConsistencyCheck check)
    {
        var level = LogLevelOf(check, _integrity.LastCheck?.Outcome);
        _integrity.OnConcluded(check);
        effects.Logger.Log(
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
    private void IsolateIfDamaged()
    {
        if (_integrity is { Damage: { } damage, Isolation: null } && !_isIsolationRequested
            && state.Role == RaftRole.Follower && _integrity.TrustedLeaderTerm == state.Term)
        {
            _isIsolationRequested = true;
            effects.TellStateMachine(new IsolateState(damage));
        }
    }
}
