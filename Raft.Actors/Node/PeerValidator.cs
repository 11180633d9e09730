using Akka.Event;
using Raft.Actors.Common.Logging;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Replication;

namespace Raft.Actors.Node;

/// <summary>
/// Validates peer messages. Rejects unknown senders (<see cref="PeerFilter"/>), unsolicited responses
/// (<see cref="ResponseEndpoint"/>) and messages that contradict local state.
/// </summary>
internal sealed class PeerValidator(NodeState state, NodeOutput output)
{
    private readonly PeerFilter _filter = new(state.Settings.Group, state.Self);

    /// <summary>Validates a peer message, and logs a rejection at a limited rate.</summary>
    /// <param name="message">The message to validate.</param>
    /// <param name="wasSolicited">Whether it arrived at an actor that receives the responses to this server's requests.</param>
    /// <returns><see langword="true"/> if the message was rejected and must be dropped.</returns>
    public bool TryReject(IPeerMessage message, bool wasSolicited)
    {
        if (GetRejection(message, wasSolicited) is not { } refusal)
        {
            return false;
        }

        if (_filter.ShouldLog(refusal.Kind, message.Header.From, state.Configuration, state.Now))
        {
            output.Logger.Warning(
                "{Server} rejected {MessageType} from {Sender}: {Reason}",
                state.Name, message.GetType().Name, LogText.Sanitize(output.Sender.Path.ToString()),
                LogText.Sanitize(refusal.Reason));
        }

        if (message is ForwardedRequest)
        {
            // The sender of a forwarded request is a client. It used a server that has not yet learned of its own removal, so
            // redirect it to the leader.
            output.Reply(new NotLeader(state.Leader.Id, state.LeaderAddress));
        }

        return true;
    }

    /// <summary>Logs a request that could not be deserialized, at a limited rate.</summary>
    public void LogUnreadable(UnreadableRequest unreadable)
    {
        if (output.ShouldLog(default, "unreadable"))
        {
            output.Logger.Warning(
                "{Server} rejected a request from {Sender}: {Reason}",
                state.Name, LogText.Sanitize(output.Sender.Path.ToString()), unreadable.Reason);
        }
    }

    /// <summary>
    /// Rejects a message from an unauthenticated peer that contradicts local state. The node does not exclude itself, because
    /// anyone could then force it out of the group with a forged message. If the message contradicts committed entries, this
    /// server stops serving clients until the leader sends entries that match them.
    /// </summary>
    public void RejectContradiction(IPeerMessage message, SafetyBrokenException violation)
    {
        if (violation.AffectsCommitted)
        {
            state.Safety.RecordContradiction(violation.Message);
        }

        if (output.ShouldLog(message.Header.From, violation.AffectsCommitted ? "contradiction" : "second leader"))
        {
            output.Logger.Error(
                "{Server} rejected {MessageType}: {Reason}. Either the message was forged, or the group's safety is broken "
                + "(docs/operations/lost-servers.md, Broken safety)",
                state.Name, message.GetType().Name, violation.Message);
        }
    }

    private PeerRefusal? GetRejection(IPeerMessage message, bool wasSolicited)
    {
        if (!wasSolicited && RequiresResponseEndpoint(message))
        {
            return new PeerRefusal(
                PeerRefusalKind.Unsolicited,
                "it is an unsolicited response: it was forged, or a server runs a different version");
        }

        var local = new LocalIdentity(state.Identity.Group, state.Log.LastIndex > 0, state.Term);
        return _filter.GetRejection(message, state.Configuration, state.Leader.Id, state.HasLiveLeader, local)
            ?? CheckSoloBootstrap(message.Header)
            ?? CheckStateMachineName(message.Header)
            ?? (message is AppendEntries append && EntryRules.GetValidationError(append) is { } invalidReason
                ? new PeerRefusal(PeerRefusalKind.Malformed, invalidReason)
                : null);
    }

    // The leader of a cluster whose dead member had this address and id may get here before the bootstrap is durable.
    private PeerRefusal? CheckSoloBootstrap(PeerHeader header) =>
        state.Identity.Group.IsNone && !header.Identity.Group.IsNone
        && state.Settings.InitialConfiguration.Voters is [var alone] && alone == state.Self
            ? new PeerRefusal(
                PeerRefusalKind.Identity,
                "it belongs to an existing group, but raft.servers lists only this server, which therefore starts a group of its "
                + "own. To join, list the other servers too, and start this one with an empty directory")
            : null;

    private PeerRefusal? CheckStateMachineName(PeerHeader header) =>
        state.Identity.Build is { } localBuild && header.Identity is { StateMachine: not 0 and var peerStateMachine }
        && peerStateMachine != state.Identity.StateMachine
            ? new PeerRefusal(
                PeerRefusalKind.Group,
                $"server {header.From} runs a different state machine than '{localBuild.StateMachine}'; its status shows which. "
                + "If you renamed the class, set raft.state-machine.name to the old name")
            : null;

    /// <summary>
    /// Returns whether a message is a response that is valid only at a per-request endpoint, not at the node's well-known
    /// address. Read index responses are exempt: they carry an unguessable sequence number instead.
    /// </summary>
    private static bool RequiresResponseEndpoint(IPeerMessage message) => message is IPeerResponse and not ReadIndexResponse;
}
