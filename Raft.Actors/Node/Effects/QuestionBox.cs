using Raft.Actors.Dispatch;
using Raft.Actors.Node.State;

namespace Raft.Actors.Node.Effects;

/// <summary>
/// The address for the answers to one kind of question. Any sender that reaches the port can send what looks like another
/// server's answer, and a vote that nobody gave would elect a second leader. So each question names an actor that waits for its
/// answers, whose name nobody can guess: only a server that was asked, or a listener on the wire, can answer. Servers answer the
/// sender of a question, whoever it is.
/// </summary>
internal sealed class QuestionBox(NodeState state, Outbox outbox)
{
    private IActorRef _box = ActorRefs.Nobody;

    /// <summary>Opens a box for the answers to one question, unless one is open.</summary>
    /// <param name="question">The question, in the name of the box.</param>
    /// <returns>The box: the sender of the question.</returns>
    public IActorRef Open(string question)
    {
        if (_box.IsNobody())
        {
            _box = outbox.Spawn(AnswerBox.Props.On(state.Settings.Dispatcher), $"{question}-{outbox.NewSecret()}");
        }

        return _box;
    }

    /// <summary>From now on answers come too late.</summary>
    public void Close()
    {
        if (!_box.IsNobody())
        {
            outbox.Stop(_box);
            _box = ActorRefs.Nobody;
        }
    }
}
