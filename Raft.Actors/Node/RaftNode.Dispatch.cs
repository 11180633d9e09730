using Akka.Persistence;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.State;
using Raft.Actors.Replication.Quiescence;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Log;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Node;

/// <summary>
/// Message dispatch: a message is offered to the current role, then to the handlers common to all roles, then to the node's
/// components.
/// </summary>
internal sealed partial class RaftNode
{
    /// <summary>
    /// Whether the state machine is still being created. Until it exists, the node cannot compare the state machine's name
    /// with a peer's, so it drops peer messages, which their senders retry.
    /// </summary>
    private bool IsAwaitingStateMachine => _state.Identity.Build is null;

    /// <summary>
    /// Switches to a role. Messages that the role's behaviour does not handle fall through to the common handlers.
    /// </summary>
    private void BecomeRole(RaftRole role, Func<object, bool> behaviour)
    {
        _state.Role = role;
        _campaign.End();
        Become(message => Handle(message, behaviour));
    }

    /// <summary>Stops participating in the group. From now on, only the given behaviour handles messages.</summary>
    private void BecomeInactive(UntypedReceive behaviour)
    {
        _state.Role = RaftRole.Follower;
        _state.Leader.Set(default);
        Become(behaviour);
    }

    private void Handle(object message, Func<object, bool> behaviour)
    {
        var wasSolicited = false;
        if (message is ResponseReceived received)
        {
            message = received.Response;
            wasSolicited = true;
        }

        if (message is RecoveryDiscovered discovered)
        {
            // The node would adopt this term, and no peer filter has checked it.
            var invalidTerm = TermLimits.GetInvalidReason(discovered.Recoveries.Term, _state.Term, hasEntries: true);
            if (!IsAwaitingStateMachine && invalidTerm is null)
            {
                OnRecoveryDiscovered(discovered);
            }

            return;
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
            // The handlers are ordered by message frequency.
            if (!behaviour(message) && !HandleCommon(message) && !DispatchToComponents(message) && !IsStale(message))
            {
                Unhandled(message);
            }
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
    /// Returns whether an unhandled message belongs to an election or a leadership that has ended, and can be ignored.
    /// </summary>
    private static bool IsStale(object message) => message
        is PreVoteResponse or VoteResponse or RequestReadIndex or NodeTick or IFollowerReport or LaterTermSeen or CommandDue
        or ProposalsEvaluated or DrainEffects;

    /// <summary>Offers a message to the components that are active in every role.</summary>
    private bool DispatchToComponents(object message) =>
        _snapshots.Handle(message) || _bootstrapper.Handle(message) || _followerReads.Handle(message)
        || _forwarder.Handle(message) || HandleIntegrityMessage(message) || _storageRepair.Handle(message)
        || _erasure.Handle(message);

    /// <summary>Handles the messages that are treated the same way in every role.</summary>
    private bool HandleCommon(object message)
    {
        switch (message)
        {
            case NodeTick.Flush:
                OnFlush();
                return true;
            case RequestPreVote request:
                OnRequestPreVote(request);
                return true;
            case RequestVote request:
                OnRequestVote(request);
                return true;
            case AppendEntries append:
                OnAppendEntries(append);
                return true;
            case Heartbeat heartbeat:
                OnHeartbeat(heartbeat);
                return true;
            case Quiesce quiesce:
                OnQuiesce(quiesce);
                return true;
            case QuiescenceExpired ended:
                _quiescence.OnExpired(ended);
                return true;
            case PeerUnreachable hint:
                _forwarder.OnPeerUnreachable(hint.Address);
                OnPeerUnreachable(hint);
                return true;
            case ConnectionReset:
                _forwarder.OnConnectionReset();
                _followerReads.OnRequestLost();
                return true;
            case EntriesRead read:
                read.Reader.OnRead(read);
                return true;
            case EntryUnreadable unreadable:
                OnEntryUnreadable(unreadable);
                return true;
            case TimeoutNow when _leadershipTransfer.IsShutdownRequested:
                return true;
            case TimeoutNow timeout:
                OnTimeoutNow(timeout);
                return true;
            case NodeTick.Transfer:
                _leadershipTransfer.OnTick();
                return true;
            case NodeTick.Retry:
                _faults.OnRetry();
                return true;
            case InstallSnapshot install:
                OnInstallSnapshot(install);
                return true;
            case StateChunk chunk:
                _snapshotInstaller.OnStateChunk(chunk);
                return true;
            case AppliedUpTo applied:
                _machine.OnApplied(applied);
                return true;
            case StateMachineFault fault:
                OnFault(fault);
                return true;
            case DiskReserveRuleFound found:
                _machine.DiskReserveRule = found.Rule;
                return true;
            case DataChecked result:
                _machine.Release.OnChecked(result);
                return true;
            case VersionSupported supported:
                _machine.OnVersionReported(supported.Version);
                return true;
            case Terminated terminated when _machine.Is(terminated.ActorRef):
                _faults.RestartNode("its state machine actor was stopped");
                return true;
            case JournalQuarantined:
                _machine.Integrity.OnJournalQuarantined();
                return true;
            case SettingsChanged changed:
                OnSettingsChanged(changed.Settings);
                return true;
            case ForwardedRequest forwarded:
                // A request is forwarded at most once: a node that is not the leader rejects it, whatever its forwarding
                // setting.
                Refuse(forwarded.Request);
                return true;
            case IRaftRequest request:
                OnRequest(request);
                return true;
            case ReplacementChecked result:
                _restores.OnReplacementChecked(result, _leader?.Admission);
                return true;
            case ChunksStored stored:
                _snapshotInstaller.OnChunksStored(stored);
                return true;
            case SnapshotStored stored when _snapshotInstaller.IsReceiving(stored.Snapshot):
                _snapshotInstaller.OnStored(stored.Snapshot);
                return true;
            case CheckpointReached reached when _snapshotInstaller.IsReceiving(reached.Checkpoint):
                _snapshotInstaller.Install(reached.Checkpoint);
                return true;
            case StateOpened opened:
                _machine.OnOpened(opened);
                return true;
            case StateInvalidated invalidated:
                OnStateInvalidated(invalidated);
                return true;
            case DeleteMessagesSuccess deleted:
                _compaction.OnDeleted(deleted);
                return true;
            case DeleteMessagesFailure failed:
                _compaction.OnDeleteFailed(failed);
                return true;
            case StateLoadFailed failed:
                _snapshotSelector.OnLoadFailed(failed);
                return true;
            case StateLoaded loaded:
                _machine.OnLoaded(loaded.Snapshot, loaded.Progress);
                PublishIntegrity();
                return true;
            default:
                return false;
        }
    }
}
