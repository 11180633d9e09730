using Akka.Event;
using Raft.Actors.StateMachine.Replica.Messages;

namespace Raft.Actors.Node;

/// <summary>
/// Handles the state machine's reports on its integrity (docs/operations/troubleshooting.md). A server whose state is damaged
/// or has diverged takes that state out of service (isolates it). It keeps its log and its vote, and asks the leader for a
/// snapshot as any server without a state does.
/// </summary>
internal sealed partial class RaftNode
{
    private bool _isIsolationRequested;
    private IntegrityChanged _reportedIntegrity;

    private bool HandleIntegrityMessage(object message)
    {
        var integrity = _health.Integrity;
        switch (message)
        {
            case StateMachineCreated created:
                _state.Identity.OnStateMachineCreated(created.Build);
                _machine.OnCreated(created, _environment.Layer);
                if (created.HasTransactions)
                {
                    _health.Release.RequireCheck();
                }

                break;
            case HashingProbed probed:
                integrity.IsHashable ??= probed.IsHashable;
                _leader?.Checks.OnProbed(probed);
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
                _logger.Error("{Server} found damage in its state: {Damage}", PersistenceId, damaged.Reason);
                integrity.OnDamaged(damaged.Reason);
                break;
            case StateDamagedException damage:
                _effects.TellStateMachine(damage);
                break;
            case RepairBlocked blocked:
                integrity.OnRepairBlocked(blocked.Reason);
                break;
            case StateIsolated isolated:
                OnIsolated(isolated);
                break;
            default:
                return message is StateDamaged;
        }

        PublishIntegrity();
        return true;
    }

    private void OnCheckConcluded(ConsistencyCheck check)
    {
        var previousOutcome = _health.Integrity.LastCheck?.Outcome;
        _health.Integrity.OnConcluded(check);
        var level = LogLevelOf(check, previousOutcome);
        _logger.Log(level, null, "{Server} applied the result of a consistency check: {Result}", PersistenceId, check.Summary);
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

    private void OnIsolated(StateIsolated isolated)
    {
        _isIsolationRequested = false;
        _machine.Isolate(isolated);
        var reason = _health.Integrity.IsolationReason!;
        _logger.Error("{Server} stopped serving clients but still votes: {Reason}", PersistenceId, reason);
        _snapshots.Abandon("the state is isolated");
        _leader?.SnapshotTransfers.AbortAll();
        _leader?.Checks.OnProbed(new HashingProbed(null));
        RefuseWaiting(new Unavailable(reason));

        // A stored flag that says the state was outvoted in a consistency check no longer applies if the journal has since
        // been replaced, or the group was forcibly recovered.
        if (isolated.Term > 0
            && (isolated.Journal != _state.Identity.Journal || TermLimits.IsRecoveryBetween(isolated.Term, _state.Log.LastTerm)))
        {
            _effects.TellStateMachine(ClearOutvotedMark.Instance);
        }
    }

    /// <summary>
    /// Takes a damaged state out of service, but only once a leader with a trusted state can repair it. Until then, a damaged
    /// state whose reads are verified is better than none.
    /// </summary>
    private void IsolateIfDamaged()
    {
        if (_health.Integrity is { Damage: { } damage, Isolation: null } && !_isIsolationRequested
            && _state.Role == RaftRole.Follower && _health.Integrity.TrustedLeaderTerm == _state.Term)
        {
            _isIsolationRequested = true;
            _effects.TellStateMachine(new IsolateState(damage));
        }
    }

    private void RepairStorageIfDue()
    {
        _storageRepair.RepairIfDue();
        if (_storageRepair.Damage != _health.Integrity.StorageDamage)
        {
            _health.Integrity.OnStorageChanged(_storageRepair.Damage);
            PublishIntegrity();
        }
    }

    private void PublishIntegrity()
    {
        var integrity = _health.Integrity;
        _state.Metrics.SetIntegrity(_reports.Integrity);
        _leader?.Followers.AnnounceTrust(integrity.IsTrusted);
        var changed = new IntegrityChanged(integrity.History, integrity.IsolationReason ?? integrity.ReplayMismatch);
        if (changed != _reportedIntegrity)
        {
            _reportedIntegrity = changed;
            Context.Parent.Tell(changed, Self);
        }
    }
}
