using Akka.Persistence;
using Raft.Actors.Applying;
using Raft.Actors.Durable;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.State;
using Raft.Actors.Replication;
using Raft.Actors.Resting;
using Raft.Actors.Snapshots;

namespace Raft.Actors.Node;

/// <summary>
/// Message dispatch: a message is offered to the current role, then to the handlers common to all roles, then to the node's
/// components.
/// </summary>
internal sealed partial class RaftNode
{
    /// <summary>
    /// Whether the state machine is still being created. Until then the node cannot compare its name with a peer's, and drops
    /// peer messages, which their senders retry.
    /// </summary>
    private bool AwaitsBuild => _environment.AnnouncesBuild && _state.Identity.Build is null;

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
    private void BecomeOutsider(UntypedReceive behaviour)
    {
        _state.Role = RaftRole.Follower;
        _state.Leader.Change(default);
        Become(behaviour);
    }

    private void Handle(object message, Func<object, bool> behaviour)
    {
        var wasAsked = false;
        if (message is AnswerReceived received)
        {
            (message, wasAsked) = (received.Answer, true);
        }

        var peerMessage = message as IPeerMessage;
        if (peerMessage is not null && (AwaitsBuild || _door.Refuses(peerMessage, wasAsked)))
        {
            return;
        }

        try
        {
            // The handlers are ordered by message frequency.
            if (!behaviour(message) && !OnCommon(message) && !OnPart(message) && !IsTooLate(message))
            {
                Unhandled(message);
            }
        }
        catch (SafetyBrokenException broken)
        {
            if (peerMessage is null || _environment.ArePeersProven)
            {
                Exclude(broken.Message);
            }
            else
            {
                _door.RefuseContradiction(peerMessage, broken);
            }
        }
    }

    /// <summary>
    /// Returns whether an unhandled message belongs to an election or a leadership that has ended, and can be ignored.
    /// </summary>
    private static bool IsTooLate(object message) => message
        is PreVoteResponse or VoteResponse or RequestReadIndex or NodeTick or IFollowerReport or LaterTermSeen or CommandDue;

    /// <summary>Offers a message to the components that are active in every role.</summary>
    private bool OnPart(object message) =>
        _snapshots.Handle(message) || _founding.Handle(message) || _reading.Handle(message) || _passedOn.Handle(message)
        || OnIntegrity(message) || _storageRepair.Handle(message);

    /// <summary>Handles the messages that are treated the same way in every role.</summary>
    private bool OnCommon(object message)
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
            case Rest rest:
                OnRest(rest);
                return true;
            case RestEnded ended:
                _rest.OnEnded(ended);
                return true;
            case TimeoutNow timeout:
                OnTimeoutNow(timeout);
                return true;
            case NodeTick.Transfer:
                _handOver.OnTimeout();
                return true;
            case NodeTick.Retry:
                _faults.OnRetry();
                return true;
            case InstallSnapshot install:
                OnInstallSnapshot(install);
                return true;
            case StatePiece piece:
                _installation.OnStatePiece(piece);
                return true;
            case AppliedUpTo applied:
                _machine.Advance(applied);
                return true;
            case StateMachineFault fault:
                OnFault(fault);
                return true;
            case VersionSupported supported:
                _machine.LearnVersion(supported.Version);
                return true;
            case Terminated terminated when _machine.Is(terminated.ActorRef):
                _faults.RestartAtOnce("its state machine actor was stopped");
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
                _restores.OnReplacementChecked(result, _leader?.Intake);
                return true;
            case SnapshotStored stored when _installation.Awaits(stored.Snapshot):
                _installation.OnStored(stored.Snapshot);
                return true;
            case CheckpointReached reached when _installation.Awaits(reached.Checkpoint):
                _installation.Install(reached.Checkpoint);
                return true;
            case StateOpened opened:
                _machine.OnOpened(opened);
                return true;
            case StateOverruled overruled:
                OnOverruled(overruled);
                return true;
            case ReadingEnded ended:
                _exports.End(ended);
                return true;
            case DeleteMessagesSuccess deleted:
                _compaction.Deleted(deleted);
                return true;
            case DeleteMessagesFailure failed:
                _compaction.NotDeleted(failed);
                return true;
            case RestoreFailed failed:
                _loading.OnLoadFailed(failed);
                return true;
            case StateRestored restored:
                _machine.OnLoaded(restored.Snapshot);
                PublishIntegrity();
                return true;
            default:
                return false;
        }
    }
}
