using Akka.Persistence;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Node.Consensus.Follower;
using Raft.Actors.Node.Consensus.Snapshots;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Log;
using Raft.Actors.Storage.Snapshots;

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
        Become(message =>
        {
            if (!TryRefuseForOtherGroup(message))
            {
                behaviour(message);
            }
        });
    }

    /// <summary>Wraps a role, so that it gets only well-formed messages from servers of its own group.</summary>
    private UntypedReceive Validated(UntypedReceive role) => message => ValidateAndDeliver(message, role);

    private void ValidateAndDeliver(object message, UntypedReceive role)
    {
        if (TryRefuseForOtherGroup(message))
        {
            return;
        }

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

    /// <summary>
    /// Handles a message for which the current role has no rule. In each role a type has one owner, so the order of the cases
    /// means nothing. The most frequent ones come first.
    /// </summary>
    private void HandleInAnyRole(object message)
    {
        switch (message)
        {
            case NodeTick tick:
                OnTick(tick);
                break;

            // The log
            case AppliedUpTo applied:
                _machine.OnApplied(applied);
                break;
            case EntriesRead read:
                read.Reader.OnRead(read);
                break;
            case DeleteMessagesSuccess deleted:
                _compaction.OnDeleted(deleted);
                break;
            case DeleteMessagesFailure failed:
                _compaction.OnDeleteFailed(failed);
                break;

            // Requests that a follower sends to the leader
            case ReadIndexResponse response:
                _followerReads.OnReadIndexResponse(response);
                break;
            case ReplyReceived { Request: PendingForward pending } received:
                _forwarder.OnResponse(pending, received.Response);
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

            // Snapshots. A chunk from the leader, InstallSnapshot, is a message of the follower's role.
            case ViewTaken view:
                _snapshots.OnViewTaken(view);
                break;
            case SnapshotStored stored:
                OnSnapshotStored(stored.Snapshot);
                break;
            case SnapshotFailed failed:
                _snapshots.OnFailed(failed.Number, failed.Reason);
                break;
            case SnapshotTried tried:
                _snapshots.TrialProblem = tried.Problem;
                break;
            case CheckpointReached reached:
                OnCheckpointReached(reached.Checkpoint);
                break;

            // The bootstrap, and other histories of the group
            case RequestBootstrap request:
                _bootstrapper.OnRequestBootstrap(request);
                break;
            case RequestBootstrapVote request:
                _bootstrapper.OnRequestBootstrapVote(request);
                break;
            case BootstrapVoteResponse response:
                _bootstrapper.OnBootstrapVoteResponse(response);
                break;
            case BootstrapEntryWritten written:
                _bootstrapper.OnBootstrapEntryWritten(written);
                break;
            case SurvivorDiscovered discovered:
                _bootstrapper.OnSurvivorSeen(discovered.Server);
                break;
            case RecoveryDiscovered discovered:
                OnRecoveryDiscovered(discovered);
                break;

            // The state machine
            case StateMachineCreated created:
                OnStateMachineCreated(created);
                break;
            case StateOpened opened:
                _machine.OnOpened(opened);
                break;
            case StateLoaded loaded:
                OnStateLoaded(loaded);
                break;
            case StateLoadFailed failed:
                OnStateLoadFailed(failed);
                break;
            case StateMachineFault fault:
                OnFault(fault);
                break;
            case StateIsolated isolated:
                OnIsolated(isolated);
                break;
            case StateInvalidated invalidated:
                OnStateInvalidated(invalidated);
                break;

            // The supervisor
            case FilesLost lost:
                OnFilesLost(lost);
                break;
            case SettingsChanged changed:
                OnSettingsChanged(changed.Settings);
                break;

            // These belong to an election or a leadership that has ended.
            case PreVoteResponse or VoteResponse or TimeoutNow or RequestReadIndex or IFollowerReport or LaterTermSeen:
                break;
            case var _ when !_services.TryDispatch(message):
                Unhandled(message);
                break;
        }
    }

    /// <summary>Handles a timer. Some belong to a role, or only make the node run <see cref="Settle"/>.</summary>
    private void OnTick(NodeTick tick)
    {
        switch (tick)
        {
            case NodeTick.Flush:
                OnFlush();
                break;
            case NodeTick.Reads:
                _followerReads.OnTick();
                break;
            case NodeTick.Forwarding:
                _forwarder.OnTick();
                break;
            case NodeTick.ForwardingReset:
                _forwarder.FailLost();
                break;
            case NodeTick.LeadershipTransfer:
                _leadershipTransfer.OnTick();
                break;
            case NodeTick.Bootstrap:
                _bootstrapper.OnTick();
                break;
            case NodeTick.RetryLoad:
                _snapshotSelector.OnRetry();
                break;
            default:
                _services.TryDispatch(tick);
                break;
        }
    }

    private void OnSnapshotStored(StoredSnapshot snapshot)
    {
        switch (_snapshots.FindOrigin(snapshot))
        {
            case SnapshotOrigin.Taken or SnapshotOrigin.Adopted:
                _snapshots.OnStored(snapshot);
                break;
            case SnapshotOrigin.Received:
                _snapshotInstaller.OnStored(snapshot);
                break;
        }
    }

    /// <summary>Completes the snapshot of a state on disk, now that the state is durable up to the snapshot's index.</summary>
    private void OnCheckpointReached(StoredSnapshot checkpoint)
    {
        switch (_snapshots.FindOrigin(checkpoint))
        {
            case SnapshotOrigin.Taken:
                _snapshots.CompleteTaken(checkpoint);
                break;
            case SnapshotOrigin.Received:
                _snapshotInstaller.Install(checkpoint);
                break;
            case SnapshotOrigin.Adopted:
                _adoption.OnCheckpointReached(checkpoint);
                break;
        }
    }
}
