namespace Raft.Actors.Node.Output;

/// <summary>
/// Wraps a peer's response that reached the node through a <see cref="ResponseEndpointActor"/>, which proves that it was
/// solicited.
/// </summary>
/// <param name="Response">The response.</param>
internal sealed record ResponseReceived(IPeerResponse Response);

/// <summary>
/// Acts as the sender of the node's requests to peers, and forwards their responses to the node. Its unguessable name is
/// known only to the node and the recipients.
/// </summary>
internal sealed class ResponseEndpointActor : UntypedActor
{
    public static Props Props { get; } = Akka.Actor.Props.Create(() => new ResponseEndpointActor());

    protected override void OnReceive(object message)
    {
        if (message is IPeerResponse response)
        {
            Context.Parent.Forward(new ResponseReceived(response));
        }
        else
        {
            Unhandled(message);
        }
    }
}
