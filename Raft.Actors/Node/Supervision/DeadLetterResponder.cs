using Akka.Event;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.StateMachine.Replica.Workers;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Node.Supervision;

/// <summary>
/// Responds to the requests left in the mailboxes of a stopped node and its state machine. Akka.Persistence stops the node
/// abruptly when a write fails, and Akka turns the queued messages into dead letters.
/// </summary>
/// <param name="node">The node's path.</param>
/// <param name="logger">The supervisor's logger.</param>
internal sealed class DeadLetterResponder(ActorPath node, ILoggingAdapter logger)
{
    /// <summary>
    /// Sends a failure to the clients whose request became a dead letter, and disposes any snapshot view that the dead letter
    /// carries.
    /// </summary>
    /// <param name="deadLetter">
    /// The dead letter. It is ignored unless it was addressed to the node or one of its children.
    /// </param>
    /// <param name="notDone">The response for a request that was never started.</param>
    /// <param name="unknownOutcome">Creates the response for a committed entry.</param>
    /// <param name="self">The sender of the responses.</param>
    public void Respond(DeadLetter deadLetter, RaftFailure notDone, Func<long, RaftFailure> unknownOutcome, IActorRef self)
    {
        switch (deadLetter.Message)
        {
            case Shutdown:
                break;
            case IRaftRequest or ForwardedRequest when IsNodeOrChild(deadLetter.Recipient):
                deadLetter.Sender.Tell(notDone, self);
                break;
            case ViewTaken view when IsNodeOrChild(deadLetter.Recipient):
                view.Discard(logger);
                break;
            case WriteSnapshot write when IsNodeOrChild(deadLetter.Recipient):
                write.View.Discard(logger);
                break;
            case RunQueries batch when IsNodeOrChild(deadLetter.Recipient):
                foreach (var query in batch.Queries)
                {
                    query.Client.Tell(notDone, self);
                }

                break;
            case DiskWork { IsQuery: true } work when node.Equals(deadLetter.Recipient.Path.Parent.Parent):
                work.Receiver.Tell(notDone, self);
                break;
            case ApplyCommitted committed when IsNodeOrChild(deadLetter.Recipient):
                foreach (var pending in committed.Replies)
                {
                    pending.Client.Tell(unknownOutcome(pending.Index), self);
                }

                break;
        }
    }

    private bool IsNodeOrChild(IActorRef recipient) => recipient.Path.Equals(node) || recipient.Path.Parent.Equals(node);
}
