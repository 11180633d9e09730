using Raft.Actors.Common.Dispatch;
using Raft.Actors.Node.Consensus.State;

namespace Raft.Actors.Node.Output;

/// <summary>
/// An unguessable reply address for one kind of peer request. Anyone who can reach the port could forge a response, and a
/// forged vote could elect a second leader. Each request is therefore sent from a child actor with a random name, so only its
/// recipient or an eavesdropper can respond. Servers always respond to the sender of a request.
/// </summary>
internal sealed class ResponseEndpoint(NodeState state, NodeOutput output)
{
    private IActorRef _actor = ActorRefs.Nobody;

    /// <summary>Starts the actor that receives the responses, unless it is already running.</summary>
    /// <param name="requestName">The kind of request, used as the prefix of the actor's name.</param>
    /// <returns>The actor to use as the sender of the request.</returns>
    public IActorRef Open(string requestName)
    {
        if (_actor.IsNobody())
        {
            _actor = output.Spawn(
                ResponseEndpointActor.Props.On(state.Settings.Dispatcher), $"{requestName}-{output.NewSecret()}");
        }

        return _actor;
    }

    /// <summary>Stops the actor. Responses that arrive later are dropped.</summary>
    public void Close()
    {
        if (!_actor.IsNobody())
        {
            output.Stop(_actor);
            _actor = ActorRefs.Nobody;
        }
    }
}
