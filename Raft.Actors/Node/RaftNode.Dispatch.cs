using Raft.Actors.Node.Archiving;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.State;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Log;

namespace Raft.Actors.Node;

/// <summary>
/// The way of a message to the current role, and from there to the components that work in every role. None of Raft's rules is
/// here: they are in the roles' files.
/// </summary>
internal sealed partial class RaftNode
{
    /// <summary>
    /// Whether the state machine is still being created. Until it exists, the node cannot compare the state machine's name
    /// with a peer's, so it drops peer messages, which their senders retry.
    /// </summary>
    private bool IsAwaitingStateMachine => _state.Identity.Build is null;

    private void SetRole(RaftRole role)
    {
        _state.Role = role;
        _campaign.End();
    }

    /// <summary>Stops participating in the group. From now on, only the given behaviour handles messages.</summary>
    private void BecomeInactive(UntypedReceive behaviour)
    {
        _state.Role = RaftRole.Follower;
        _state.Leader.Set(default);
        Become(behaviour);
    }

    /// <summary>Wraps a role, so that it gets only well-formed messages from servers of its own group.</summary>
    private UntypedReceive Validated(UntypedReceive role) => message => ValidateAndDeliver(message, role);

    private void ValidateAndDeliver(object message, UntypedReceive role)
    {
        var wasSolicited = false;
        if (message is ResponseReceived received)
        {
            message = received.Response;
            wasSolicited = true;
        }

        var peerMessage = message as IPeerMessage;
        if (peerMessage is not null && (IsAwaitingStateMachine || _peerValidator.TryReject(peerMessage, wasSolicited)))
        {
            return;
        }

        if (peerMessage is not null && TryExcludeAbandoned(peerMessage.Header))
        {
            return;
        }

        try
        {
            role(message);
        }
        catch (SafetyBrokenException violation)
        {
            if (peerMessage is null || _environment.ArePeersAuthenticated)
            {
                Exclude(violation.Message);
            }
            else
            {
                _peerValidator.RejectContradiction(peerMessage, violation);
            }
        }
    }

    /// <summary>Handles a message for which the current role has no rule. The most frequent ones come first.</summary>
    private void HandleInAnyRole(object message)
    {
        switch (message)
        {
            case NodeTick.Flush:
                OnFlush();
                break;
            case AppliedUpTo applied:
                _machine.OnApplied(applied);
                break;
            case EntriesRead read:
                read.Reader.OnRead(read);
                break;
            case EntryUnreadable unreadable:
                OnEntryUnreadable(unreadable);
                break;
            case ForwardedRequest forwarded:
                // A request is forwarded at most once: a node that is not the leader rejects it, whatever its forwarding
                // setting.
                Refuse(forwarded.Request);
                break;
            case PeerUnreachable hint:
                _forwarder.OnPeerUnreachable(hint.Address);
                OnPeerUnreachable(hint);
                break;
            case ConnectionReset:
                _forwarder.OnConnectionReset();
                _followerReads.OnRequestLost();
                break;
            case ReadAppliedEntries read:
                _archive.OnRead(read, _leader?.UnconfirmedFor ?? TimeSpan.Zero, _leader?.ClockOffset);
                break;
            case RecoveryDiscovered discovered:
                OnRecoveryDiscovered(discovered);
                break;
            case NodeTick.LeadershipTransfer:
                _leadershipTransfer.OnTick();
                break;
            case NodeTick.Retry:
                _faults.OnRetry();
                break;
            case FilesLost lost:
                OnFilesLost(lost);
                break;
            case SettingsChanged changed:
                OnSettingsChanged(changed.Settings);
                break;
            case var _ when !DispatchToComponents(message) && !IsForAnotherRole(message):
                Unhandled(message);
                break;
        }
    }

    /// <summary>Offers a message to each component. The installer claims the snapshots that come from the leader.</summary>
    private bool DispatchToComponents(object message) =>
        _followerReads.Handle(message) || _forwarder.Handle(message) || _snapshotInstaller.Handle(message)
        || _adoption.Handle(message) || _snapshots.Handle(message) || _compaction.Handle(message) || _bootstrapper.Handle(message)
        || HandleStateMachineReport(message) || _safeguards.Handle(message, _leader);

    /// <summary>Returns whether a message belongs to an election or a leadership that has ended, and can be ignored.</summary>
    private static bool IsForAnotherRole(object message) => message
        is PreVoteResponse or VoteResponse or TimeoutNow or RequestReadIndex or NodeTick or IFollowerReport or LaterTermSeen
        or CommandDue or ProposalsEvaluated or DrainEffects;
}
