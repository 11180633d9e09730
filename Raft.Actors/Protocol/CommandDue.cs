namespace Raft.Actors.Protocol;

/// <summary>
/// To the node: one of the state machine's own requests, such as a timer's command, or a barrier that records the log time until
/// that is due. Only a leader handles it, like a client's request.
/// </summary>
internal sealed record CommandDue(IRaftRequest Command)
{
    /// <summary>Proposes commands in order, and directs only the response to the last one to an actor.</summary>
    public static void SendAll(IActorRef node, IReadOnlyList<Apply> commands, IActorRef replyTo)
    {
        for (var i = 0; i < commands.Count; i++)
        {
            node.Tell(new CommandDue(commands[i]), i == commands.Count - 1 ? replyTo : ActorRefs.Nobody);
        }
    }
}
