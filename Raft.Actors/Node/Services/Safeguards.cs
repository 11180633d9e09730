using Akka.Event;
using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Elections;
using Raft.Actors.Node.Consensus.Leader;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Node.Services.Disk;
using Raft.Actors.Node.Services.Faults;
using Raft.Actors.Node.Services.Health;
using Raft.Actors.Node.Services.Integrity;
using Raft.Actors.Node.Services.Repair;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Scrubbing;

namespace Raft.Actors.Node.Services;

/// <summary>
/// Runs what a server does beside Raft to protect its data: consistency checks and isolation, the data check of a release, the
/// repair of its storage, and the watch on its disk space (docs/internals/integrity.md). Raft's rules see only the result, which
/// is the server's <see cref="Eligibility"/>.
/// </summary>
/// <remarks>A parameter <c>leader</c> is the leader role, or null if this server does not lead.</remarks>
internal sealed class Safeguards(
    NodeState state, NodeOutput output, StateMachineProxy machine, LocalHealth health, StateMachineFaultHandler faults,
    DiskMonitor disk, StorageRepair storageRepair)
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

    public void OnIntegrityReport(IIntegrityReport report, LeaderRole? leader)
    {
        switch (report)
        {
            case HashingProbed probed:
                _integrity.IsHashable ??= probed.IsHashable;
                leader?.Checks.OnProbed(probed);
                break;
            case BackgroundCheckEnded ended:
                _integrity.OnCheckEnded(ended.Check, ended.Failure);
                break;
            case CopyMarked:
                _integrity.OnCopyMarked();
                break;
            case HashStarted started:
                _integrity.OnHashStarted(started);
                break;
            case HashComputed computed:
                _integrity.OnHashComputed(computed);
                break;
            case HashCancelled cancelled:
                _integrity.OnHashCancelled(cancelled);
                break;
            case DisputeChanged changed:
                _integrity.OnDisputeChanged(changed.Check, changed.ConfirmedBuild);
                break;
            case CheckConcluded concluded:
                OnCheckConcluded(concluded.Check);
                break;
            case StateDamaged damaged when _integrity.Damage is null:
                output.Logger.Error("{Server} found damage in its state: {Damage}", state.Name, damaged.Reason);
                _integrity.OnDamaged(damaged.Reason);
                break;
            case RepairBlocked blocked:
                _integrity.OnRepairBlocked(blocked.Reason);
                break;
        }

        PublishIntegrity(leader);
    }

    public void OnScrubEnded(ScrubEnded ended, LeaderRole? leader)
    {
        storageRepair.OnScrubEnded(ended);
        OnIntegrityReport(new BackgroundCheckEnded(BackgroundCheck.StorageScrub, ended.Failure), leader);
    }

    /// <summary>Records that the state machine has taken its state out of service, as requested or after a lost vote.</summary>
    public void OnIsolated(StateIsolated isolated)
    {
        _isIsolationRequested = false;
        machine.Isolate(isolated);
        output.Logger.Error(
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
            output.TellStateMachine(ClearOutvotedMark.Instance);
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
            output.Tell(output.Supervisor, changed);
        }
    }

    private void OnCheckConcluded(ConsistencyCheck check)
    {
        var level = LogLevelOf(check, _integrity.LastCheck?.Outcome);
        _integrity.OnConcluded(check);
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
    private void IsolateIfDamaged()
    {
        if (_integrity is { Damage: { } damage, Isolation: null } && !_isIsolationRequested
            && state.Role == RaftRole.Follower && _integrity.TrustedLeaderTerm == state.Term)
        {
            _isIsolationRequested = true;
            output.TellStateMachine(new IsolateState(damage));
        }
    }
}
