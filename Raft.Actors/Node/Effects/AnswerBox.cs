namespace Raft.Actors.Node.Effects;

/// <summary>
/// Wraps a peer's response that reached the node through an <see cref="AnswerBox"/>, which proves that it was solicited.
/// </summary>
/// <param name="Answer">The response.</param>
internal sealed record AnswerReceived(IPeerAnswer Answer);

/// <summary>
/// Acts as the sender of the node's requests to peers, and forwards their responses to the node. Its unguessable name is
/// known only to the node and the recipients.
/// </summary>
internal sealed class AnswerBox : UntypedActor
{
    public static Props Props { get; } = Akka.Actor.Props.Create(() => new AnswerBox());

    protected override void OnReceive(object message)
    {
        if (message is IPeerAnswer answer)
        {
            Context.Parent.Forward(new AnswerReceived(answer));
        }
        else
        {
            Unhandled(message);
        }
    }
}
