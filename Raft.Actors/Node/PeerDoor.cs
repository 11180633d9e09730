using Akka.Event;
using Raft.Actors.LogLines;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.State;
using Raft.Actors.Replication;

namespace Raft.Actors.Node;

/// <summary>
/// Validates peer messages. Rejects unknown senders (<see cref="PeerGate"/>), unsolicited responses
/// (<see cref="QuestionBox"/>) and messages that contradict local state.
/// </summary>
internal sealed class PeerDoor(NodeState state, Outbox outbox)
{
    private readonly PeerGate _gate = new(state.Settings.Group, state.Self, state.Settings.Kind);

    /// <summary>Validates a peer message, and logs a rejection at a limited rate.</summary>
    /// <param name="message">The message to validate.</param>
    /// <param name="wasAsked">Whether it arrived at an actor that receives the responses to this server's requests.</param>
    /// <returns><see langword="true"/> if the message was rejected and must be dropped.</returns>
    public bool Refuses(IPeerMessage message, bool wasAsked)
    {
        if (WhyRefused(message, wasAsked) is not { } refusal)
        {
            return false;
        }

        if (_gate.ShouldLog(refusal.Kind, message.Header.From, state.Configuration, state.Now))
        {
            outbox.Logger.Warning(
                "{Server} rejected {MessageType} from {Sender}: {Reason}",
                state.Name, message.GetType().Name, LogText.Clean(outbox.Sender.Path.ToString()), LogText.Clean(refusal.Reason));
        }

        if (message is ForwardedRequest)
        {
            // The sender is a client, whose server has not yet learned of its own removal.
            outbox.Reply(new NotLeader(state.Leader.Id, state.LeaderAddress));
        }

        return true;
    }

    /// <summary>Rejects a request that could not be deserialized, and logs it at a limited rate.</summary>
    public void Refuse(UnreadableRequest unreadable)
    {
        if (outbox.ShouldLog(default, "unreadable"))
        {
            outbox.Logger.Warning(
                "{Server} rejected a request from {Sender}: {Reason}",
                state.Name, LogText.Clean(outbox.Sender.Path.ToString()), unreadable.Reason);
        }

        outbox.Reply(new InvalidRequest(unreadable.Reason));
    }

    /// <summary>
    /// Rejects a message from an unauthenticated peer that contradicts local state. The node does not exclude itself, because
    /// anyone could then force it out of the group with a forged message. While the current leader contradicts committed
    /// entries, this server stops serving clients; the leader's next entries resolve the doubt.
    /// </summary>
    public void RefuseContradiction(IPeerMessage message, SafetyBrokenException broken)
    {
        if (broken.IsOfCommitted)
        {
            state.Safety.Doubt(broken.Message);
        }

        if (outbox.ShouldLog(message.Header.From, broken.IsOfCommitted ? "contradiction" : "second leader"))
        {
            outbox.Logger.Error(
                "{Server} rejected {MessageType}: {Reason}. Either the message was forged, or the group's safety is broken "
                + "(docs/repair.md, Broken safety)",
                state.Name, message.GetType().Name, broken.Message);
        }
    }

    private PeerRefusal? WhyRefused(IPeerMessage message, bool wasAsked)
    {
        if (!wasAsked && IsUnasked(message))
        {
            return new PeerRefusal(
                PeerRefusalKind.Unasked,
                "it is an unsolicited response: it was forged, or a server runs a different version");
        }

        var own = new LocalIdentity(state.Identity.Group, state.Log.LastIndex > 0, state.Term);
        return _gate.Refusal(message, state.Configuration, state.Leader.Id, state.HasLiveLeader, own)
            ?? WhyOfAnotherStateMachine(message.Header)
            ?? (message is AppendEntries append && EntryRules.WhyNot(append) is { } senseless
                ? new PeerRefusal(PeerRefusalKind.Senseless, senseless)
                : null);
    }

    private PeerRefusal? WhyOfAnotherStateMachine(PeerHeader header) =>
        state.Identity.Build is { } own && header.Identity is { StateMachine: not 0 and var theirs }
        && theirs != state.Identity.StateMachine
            ? new PeerRefusal(
                PeerRefusalKind.Group,
                $"server {header.From} runs a different state machine than '{own.StateMachine}'; its status shows which. If "
                + $"you renamed the class, set raft.state-machine.name to the old name")
            : null;

    /// <summary>
    /// Returns whether a message is a response that is valid only at a per-request endpoint, not at the node's well-known
    /// address. Read index responses are exempt: they carry an unguessable sequence number instead.
    /// </summary>
    private static bool IsUnasked(IPeerMessage message) => message is IPeerAnswer and not ReadIndexResponse;
}
