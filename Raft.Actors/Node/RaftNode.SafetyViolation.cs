using Akka.Event;
using Raft.Actors.Node.Output;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Node;

/// <summary>
/// Self-exclusion after a safety violation: a leader contradicts a committed entry, or two servers lead the same term. One of
/// the two servers has lost or changed acknowledged data, and there is no way to tell which. The node stops participating,
/// across restarts, until an operator readmits it. A message from an unauthenticated peer is only rejected, because a forged
/// message could otherwise exclude a server.
/// </summary>
internal sealed partial class RaftNode
{
    /// <summary>
    /// Excludes this server if a peer's forced recovery has abandoned some of its entries. They may have been acknowledged, and
    /// exist nowhere else, so only an operator may let the leader overwrite them.
    /// </summary>
    private bool TryExcludeAbandoned(PeerHeader peer) => peer.Term >= peer.Identity.Recoveries.Term
        && TryExcludeAbandoned(peer.From, peer.Identity.Group, peer.Identity.Recoveries);

    private bool TryExcludeAbandoned(ServerId peer, GroupIdentity group, RecoveryHistory recoveries)
    {
        var log = _state.Log;
        if (!recoveries.Abandons(_state.Configuration.Recoveries, log.LastTerm, log.LastIndex)
            || group != _state.Identity.Group || _state.Safety.ReadmittedAt == (log.LastTerm, log.LastIndex))
        {
            return false;
        }

        // With this term, a readmitted server cannot continue the abandoned history either.
        StepDownTo(recoveries.Term);
        Exclude($"the group of {peer} was recovered by force from a log that lacks entries of this server, whose log ends "
            + $"at {log.LastIndex}/{log.LastTerm}; they may have been acknowledged");
        return true;
    }

    private void OnRecoveryDiscovered(RecoveryDiscovered discovered)
    {
        // The node would adopt this term, and no peer filter has checked it.
        var (server, group, recoveries) = discovered;
        if (IsAwaitingStateMachine || TermLimits.GetInvalidReason(recoveries.Term, _state.Term, hasEntries: true) is not null)
        {
            return;
        }

        if (!TryExcludeAbandoned(server, group, recoveries) && group == _state.Identity.Group && recoveries.Term > _state.Term)
        {
            // This log has nothing to lose yet, but its leader would serve stale reads, and accept writes that get lost.
            StepDownTo(recoveries.Term);
        }
    }

    private void Exclude(string reason)
    {
        _state.Safety.RecordViolation(reason);
        _logger.Error(
            "{Server} excluded itself from its group because the group's safety is broken: {Reason}. It stays excluded until "
            + "an operator readmits it (docs/operations/lost-servers.md, Broken safety)",
            PersistenceId, reason);
        _snapshots.Abandon("the server is excluded from its group");
        FailAllPending();
        _forwarder.FailAll();
        EndLeadership();

        _state.Journal.Add(new SafetyBroken(_state.CommitIndex, reason));
        BecomeExcluded();
    }

    private void BecomeExcluded()
    {
        Timers.CancelAll();
        _campaign.End();
        _bootstrapper.Stop();

        // If the journal fails before the SafetyBroken event is durable, the restarted node still learns of the exclusion
        // from the supervisor.
        Context.Parent.Tell(new NodeExcluded(_state.Safety.Violation!), Self);
        BecomeInactive(Excluded);
    }

    /// <summary>The behaviour of an excluded node: ignores peers, and rejects client requests with the reason.</summary>
    private void Excluded(object message)
    {
        switch (message)
        {
            case NodeTick.Flush:
                OnFlush();
                break;
            case AppliedUpTo applied:
                // Entries that were committed before the exclusion are still applied, and their clients get responses.
                _machine.OnApplied(applied);
                break;
            case StateMachineFault fault:
                _services.Faults.OnFault(fault);
                break;
            case ViewTaken view:
                view.Discard(_logger);
                break;
            case Shutdown { IsRemote: false }:
                BecomeStopping();
                break;
            case GetStatus:
                _output.Reply(Status());
                break;
            case ForwardedRequest or IRaftRequest:
                _output.Reply(new Unavailable(_state.Safety.NotServing!));
                break;
        }
    }
}
