using Akka.Event;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Node.Consensus.Follower;
using Raft.Actors.Node.Output;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Node;

/// <summary>Graceful shutdown: the node transfers leadership, then responds to its pending requests.</summary>
internal sealed partial class RaftNode
{
    private TimeSpan? _awaitsCommitUntil;

    // The leader may have acknowledged these entries. If all servers stop at once, no later check would cover them.
    private bool HasUnrecordedTail => _state.Role == RaftRole.Follower && !_state.Leader.Id.IsNone
        && _state.CommitIndex < _state.Log.LastIndex && (_machine.Profile.ReplaysCommands || _machine.Profile.IsDurable);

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

        if (HasUnrecordedTail)
        {
            var wait = _state.Settings.CommitTimeout + (_state.Settings.HeartbeatTimeout / 4);
            _awaitsCommitUntil = _state.Now + wait;
            Timers.StartPeriodicTimer(NodeTick.StopDeadline, NodeTick.StopDeadline, wait);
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
        if (_leadershipTransfer.IsShutdownRequested && !_termination.IsStopping && !_leadershipTransfer.IsResultPending
            && !(_state.Now < _awaitsCommitUntil && HasUnrecordedTail))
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
        if (!_state.Safety.IsExcluded)
        {
            _services.Stop.Begin();
        }

        BecomeInactive(Stopping);
    }

    private void Stopping(object message)
    {
        switch (message)
        {
            case NodeTick.Flush or NodeTick.Forwarding or NodeTick.ForwardingReset or AppliedUpTo
                or ReplyReceived { Request: PendingForward }:
                HandleInAnyRole(message);
                break;
            case StopRecorded recorded:
                _services.Stop.OnRecorded(recorded);
                break;
            case StateMachineFault fault:
                _services.Faults.OnFault(fault);
                break;
            case ViewTaken or SnapshotStored or SnapshotFailed when _services.Stop.IsWaitingForSnapshot:
                HandleInAnyRole(message);
                break;
            case ViewTaken view:
                view.Discard(_logger);
                break;
            case NodeTick.StopDeadline:
                var stateWork = _services.Stop.IsWaitingForSnapshot ? "last snapshot" : "state machine";
                var work = _state.Journal.IsEmpty ? stateWork : "journal";
                _logger.Warning("{Server} timed out waiting for its {Work} and is stopping", PersistenceId, work);
                Context.Stop(Self);
                break;
            case ForwardedRequest or (IRaftRequest and not Shutdown):
                _output.Reply(new ShuttingDown(RaftOutcome.NotDone));
                break;
        }
    }

    private void StopIfDrained()
    {
        if (_termination.IsStopping && _proposals.InFlight == 0 && _forwarder.Count == 0
            && (_state.Journal.IsEmpty || _state.Safety.LostFiles is not null) && _services.Stop.IsDone)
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
