using Akka.Event;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Node;

/// <summary>The reports of the state machine's actor. The node keeps its log and its vote, whatever happens there.</summary>
internal sealed partial class RaftNode
{
    private void OnStateLoaded(StateLoaded loaded)
    {
        _machine.OnLoaded(loaded.Snapshot, loaded.Progress);
        _services.PublishIntegrity();
    }

    private void OnStateLoadFailed(StateLoadFailed failed)
    {
        // A snapshot is loaded beside the old state. The next incarnation has none, and so needs room for only one.
        if (failed.Obstacle == LoadObstacle.Memory && _machine is { LastApplied: > 0, Profile.IsDurable: false }
            && _machine.Loading == failed.Snapshot)
        {
            _services.Faults.RestartNode(
                $"it drops its old state, to make room for the snapshot at index {failed.Snapshot.Index}");
            return;
        }

        _snapshotSelector.OnLoadFailed(failed);
    }

    private void OnStateMachineCreated(StateMachineCreated created)
    {
        _state.Identity.OnStateMachineCreated(created.Build);
        _machine.OnCreated(created, _environment.Layer);
        _services.OnStateMachineCreated(created);
    }

    /// <summary>
    /// Ends the work that needs the state, which is damaged or has diverged. The server then asks the leader for a snapshot, as
    /// any server without a state does.
    /// </summary>
    private void OnIsolated(StateIsolated isolated)
    {
        _services.BeginIsolation(isolated);
        RefuseWaiting(new Unavailable(_services.Health.Integrity.IsolationReason!));
        _services.CompleteIsolation(isolated);
    }

    /// <summary>
    /// Handles a state machine fault. If the node keeps running without a usable state, it rejects the waiting requests,
    /// because the outage may last indefinitely.
    /// </summary>
    private void OnFault(StateMachineFault fault)
    {
        _services.Faults.OnFault(fault);
        if (_machine.FaultDescription is { } description)
        {
            RefuseWaiting(new Unavailable(description));
            _services.PublishIntegrity();
        }
    }

    /// <summary>
    /// Stops using an on-disk state that does not match the log. Only a leader can supply a new state, so this server steps
    /// down.
    /// </summary>
    private void OnStateInvalidated(StateInvalidated invalidated)
    {
        _logger.Error(
            "{Server} stopped using its on-disk state and waits for the leader's: {Reason}. Keep the files: after a forced "
                + "recovery they may be the last copy (docs/guide/state-on-disk.md, Failures)",
            PersistenceId, invalidated.Reason);
        _machine.MarkStateMissing();
        if (_state.Role != RaftRole.Follower)
        {
            StepDownTo(_state.Term);
        }
    }
}
