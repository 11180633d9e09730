using Akka.Event;
using Raft.Actors.Node.Effects;
using Raft.Actors.StateMachine.Messages;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Node;

/// <summary>Graceful shutdown: the node transfers leadership, then responds to its pending requests.</summary>
internal sealed partial class RaftNode
{
    private bool _isStopWaitingForSnapshot;

    /// <summary>
    /// Starts a graceful shutdown. A leader transfers leadership first, so that the group does not have to wait for an
    /// election timeout.
    /// </summary>
    private void OnShutdown()
    {
        if (!_leadershipTransfer.TryBeginShutdown())
        {
            return;
        }

        var to = !_state.IsJournalStalled && _leader is { } leader ? leader.TransferInitiator.SelectTarget() : default;
        if (to.IsNone)
        {
            BecomeStopping();
        }
        else if (!_leadershipTransfer.IsResultPending)
        {
            _leader!.TransferInitiator.TransferTo(to, null);
        }
    }

    private void StopIfTransferEnded()
    {
        if (_leadershipTransfer.IsShutdownRequested && !_termination.IsStopping && !_leadershipTransfer.IsResultPending)
        {
            BecomeStopping();
        }
    }

    /// <summary>
    /// Stops accepting requests and fails the uncommitted commands. The node stops once all committed commands have responses
    /// and all journal writes and any last snapshot are durable, or when that times out.
    /// </summary>
    private void BecomeStopping()
    {
        FailAllPending();
        Timers.Cancel(NodeTick.Election);
        EndLeadership();

        var timeout = _state.Settings.Journal.StallTimeout;
        Timers.StartSingleTimer(NodeTick.StopDeadline, NodeTick.StopDeadline, timeout);
        _termination.IsStopping = true;
        _forwarder.Stop();
        _isStopWaitingForSnapshot = _state.Safety.Violation is null && _snapshots.TryTakeAtStop(timeout);
        BecomeInactive(Stopping);
    }

    private void Stopping(object message)
    {
        _forwarder.Handle(message);
        switch (message)
        {
            case NodeTick.Flush:
                OnFlush();
                break;
            case AppliedUpTo applied:
                _machine.OnApplied(applied);
                break;
            case StateMachineFault fault:
                _faults.OnFault(fault);
                break;
            case ViewTaken or SnapshotStored or SnapshotFailed when _isStopWaitingForSnapshot:
                _snapshots.Handle(message);
                break;
            case ViewTaken view:
                view.Discard(_logger);
                break;
            case NodeTick.StopDeadline:
                var work = _isStopWaitingForSnapshot && _state.Journal.IsEmpty ? "last snapshot" : "journal";
                _logger.Warning("{Server} timed out waiting for its {Work} and is stopping", PersistenceId, work);
                Context.Stop(Self);
                break;
            case ForwardedRequest or (IRaftRequest and not Shutdown):
                _effects.Reply(new ShuttingDown(Outcome.NotDone));
                break;
        }
    }

    private void StopIfDrained()
    {
        if (_termination.IsStopping && _proposals.InFlight == 0 && _forwarder.Count == 0 && _state.Journal.IsEmpty
            && !(_isStopWaitingForSnapshot && _snapshots.Pending is not null))
        {
            Context.Stop(Self);
        }
    }

    /// <summary>Shuts down a removed server through the supervisor, which would otherwise restart the node.</summary>
    private void ShutDownAfterRemoval()
    {
        _logger.Warning("{Server} was removed from its group and is shutting down (raft.shutdown-on-remove)", PersistenceId);
        Context.Parent.Tell(new Shutdown(), ActorRefs.NoSender);
    }
}
