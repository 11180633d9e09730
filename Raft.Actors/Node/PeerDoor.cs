using Akka.Event;
using Raft.Actors.LogLines;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.State;
using Raft.Actors.Replication;

namespace Raft.Actors.Node;

/// <summary>
/// Keeps out the messages of strangers (<see cref="PeerGate"/>), answers to nothing (<see cref="QuestionBox"/>), and
/// messages that contradict what is known here.
/// </summary>
internal sealed class PeerDoor(NodeState state, Outbox outbox)
{
    private readonly PeerGate _gate = new(state.Settings.Group, state.Self, state.Settings.Kind);

    /// <summary>Whether a message is refused. The log says so, once in a while.</summary>
    /// <param name="message">The message.</param>
    /// <param name="wasAsked">Whether it came to where this server waits for answers.</param>
    public bool Refuses(IPeerMessage message, bool wasAsked)
    {
        if (WhyRefused(message, wasAsked) is not { } refusal)
        {
            return false;
        }

        if (_gate.ShouldLog(refusal.Kind, message.Header.From, state.Configuration, state.Now))
        {
            outbox.Logger.Warning(
                "{0} refused {1} from {2}: {3}",
                state.Name, message.GetType().Name, LogText.Clean(outbox.Sender.Path.ToString()), LogText.Clean(refusal.Reason));
        }

        if (message is ForwardedRequest)
        {
            // Its sender is a client. It asked a server that does not know yet that it is no member any more.
            outbox.Reply(new NotLeader(state.Leader.Id, state.LeaderAddress));
        }

        return true;
    }

    /// <summary>A request that this server cannot read. The log says so, once in a while.</summary>
    public void Refuse(UnreadableRequest unreadable)
    {
        if (outbox.ShouldLog(default, "unreadable"))
        {
            outbox.Logger.Warning(
                "{0} refused a request from {1}: {2}",
                state.Name, LogText.Clean(outbox.Sender.Path.ToString()), unreadable.Reason);
        }

        outbox.Reply(new InvalidRequest(unreadable.Reason));
    }

    /// <summary>
    /// A server contradicts what is known here, and nothing proves that the message comes from that server: anybody
    /// could keep this one out of its group by such a message. So it changes nothing. While the leader that is followed
    /// contradicts what is committed here, this server serves nobody; the leader's next entries say who was right.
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
                "{0} refused {1}: {2}. Either somebody else sent it in that server's name, or the group's safety is broken "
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
                "this server asked nobody to answer there: somebody made the answer up, or a server runs another program");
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
                $"server {header.From} runs another state machine than '{own.StateMachine}'; its status has the name. "
                + "After renaming the class, set raft.state-machine.name to the old name")
            : null;

    /// <summary>
    /// Whether a message is an answer that came to where this node can always be found. Answers to reads name a number
    /// that nobody can guess, in the place of an actor.
    /// </summary>
    private static bool IsUnasked(IPeerMessage message) => message is IPeerAnswer and not ReadIndexResponse;
}
