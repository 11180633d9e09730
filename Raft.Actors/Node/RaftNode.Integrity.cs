using Akka.Event;
using Raft.Actors.Integrity;

namespace Raft.Actors.Node;

/// <summary>
/// Handles the state machine's reports on its integrity (docs/integrity.md). An isolated server keeps its log and its vote, and
/// asks the leader for a snapshot as any server without a state does.
/// </summary>
internal sealed partial class RaftNode
{
    private bool _hasOrderedIsolation;
    private IntegrityChanged _reportedIntegrity;

    private bool OnIntegrity(object message)
    {
        var integrity = _machine.Integrity;
        switch (message)
        {
            case StateMachineCreated created:
                _state.Identity.OnStateMachineCreated(created.Build);
                break;
            case HashingProbed probed:
                integrity.IsHashable ??= probed.IsHashable;
                _leader?.Checks.OnProbed();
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
            case CheckConcluded concluded:
                OnCheckConcluded(concluded.Check);
                break;
            case StateDamaged damaged when integrity.Damage is null:
                _logger.Error("{Server} found damage in its state: {Damage}", PersistenceId, damaged.Reason);
                integrity.OnDamaged(damaged.Reason);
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
        var before = _machine.Integrity.LastCheck?.Outcome;
        _machine.Integrity.OnConcluded(check);
        var level = check.Outcome is CheckOutcome.Outvoted or CheckOutcome.NoMajority ? LogLevel.ErrorLevel
            : check.Outcome != before ? LogLevel.InfoLevel
            : LogLevel.DebugLevel;
        _logger.Log(level, null, "{Server} applied the result of a consistency check: {Result}", PersistenceId, check.Summary);
    }

    private void OnIsolated(StateIsolated isolated)
    {
        _hasOrderedIsolation = false;
        _machine.Isolate(isolated);
        var reason = _machine.Integrity.WhyIsolated!;
        _logger.Error("{Server} stopped serving, and keeps voting: {Reason}", PersistenceId, reason);
        _snapshots.Abandon("the state is isolated");
        _leader?.Transfers.AbortAll();
        RefuseWaiting(new Unavailable(reason));
    }

    /// <summary>A damaged state is better than none, because its reads are verified. So it is kept until another server leads.</summary>
    private void IsolateIfDamaged()
    {
        if (_machine.Integrity is { Damage: { } damage, Isolation: null } && !_hasOrderedIsolation
            && _state.Role == RaftRole.Follower && !_state.Leader.Id.IsNone)
        {
            _hasOrderedIsolation = true;
            _machine.Tell(new IsolateState(damage));
        }
    }

    private void RepairStorageIfDue()
    {
        _storageRepair.RepairIfDue();
        if (_storageRepair.Damage != _machine.Integrity.StorageDamage)
        {
            _machine.Integrity.OnStorageChanged(_storageRepair.Damage);
            PublishIntegrity();
        }
    }

    private void PublishIntegrity()
    {
        var integrity = _machine.Integrity;
        _state.Metrics.Show(_reports.Integrity);
        var changed = new IntegrityChanged(integrity.History, integrity.WhyIsolated);
        if (changed != _reportedIntegrity)
        {
            _reportedIntegrity = changed;
            Context.Parent.Tell(changed, Self);
        }
    }
}
