using Akka.Event;
using Raft.Actors.Applying;
using Raft.Actors.Node.Effects;

namespace Raft.Actors.Node;

/// <summary>
/// The exclusion of a node that finds the group's safety broken: a leader contradicts what is committed here, or two servers lead
/// one term. One of the two has lost or changed what it had confirmed, and nobody can tell which. The node takes no part any
/// more, and no later life of it does, until an operator has decided. Where nothing proves who sent a message it is refused
/// instead: anybody could exclude a server by one.
/// </summary>
internal sealed partial class RaftNode
{
    private void Exclude(string reason)
    {
        _state.Safety.Break(reason);
        _logger.Error(
            "{0} takes no part in its group any more, because the group's safety is broken: {1}. "
            + "It stays out until an operator decides (docs/repair.md, Broken safety)",
            PersistenceId, reason);
        _snapshots.Abandon("the server takes no part any more");
        AnswerAllPending();
        _passedOn.EndAll();
        LeaveLeadership();

        _state.Journal.Add(new SafetyBroken(_state.CommitIndex, reason));
        BecomeExcluded();
    }

    private void BecomeExcluded()
    {
        Timers.CancelAll();
        _campaign.End();
        _founding.Stop();

        // Should the journal fail before the event is in it, the node's next life still has it from the supervisor.
        Context.Parent.Tell(new NodeExcluded(_state.Safety.Broken!), Self);
        BecomeOutsider(Excluded);
    }

    /// <summary>Says nothing to other servers, and to clients why.</summary>
    private void Excluded(object message)
    {
        switch (message)
        {
            case NodeTick.Flush:
                OnFlush();
                break;
            case AppliedUpTo applied:
                // Entries that were committed before are applied and answered all the same.
                _machine.Advance(applied);
                break;
            case StateMachineFault fault:
                _faults.OnFault(fault);
                break;
            case Snapshots.ViewTaken view:
                view.View?.Dispose();
                break;
            case Shutdown { CameOverTheWire: false }:
                BecomeStopping();
                break;
            case GetStatus:
                _outbox.Reply(Status());
                break;
            case ForwardedRequest or IRaftRequest:
                _outbox.Reply(new Unavailable(_state.Safety.NotServing!));
                break;
        }
    }
}
