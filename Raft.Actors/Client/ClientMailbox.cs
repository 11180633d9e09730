using Akka.Configuration;
using Akka.Dispatch;
using Akka.Dispatch.MessageQueues;
using Raft.Actors.Common.Dispatch;

namespace Raft.Actors.Client;

/// <summary>
/// The unbounded mailbox of a client's actor. It gives each request its sender's current span as the parent, because only the
/// mailbox runs on the sender's thread.
/// </summary>
internal sealed class ClientMailbox(Akka.Actor.Settings settings, Config config)
    : MailboxType(settings, config), IProducesMessageQueue<ClientMailbox.TracingQueue>
{
    /// <summary>The path of the mailbox's configuration section.</summary>
    public const string Id = "akka.actor.mailbox.raft-client";

    /// <inheritdoc />
    public override IMessageQueue Create(IActorRef owner, ActorSystem system) => new TracingQueue();

    internal sealed class TracingQueue : IMessageQueue, IUnboundedMessageQueueSemantics
    {
        private readonly UnboundedMessageQueue _queue = new();

        public bool HasMessages => _queue.HasMessages;

        public int Count => _queue.Count;

        // A task's request has its parent already, and may be sent in a batch on another caller's thread.
        public void Enqueue(IActorRef receiver, Envelope envelope) => _queue.Enqueue(
            receiver,
            envelope.Sender is ResponseTask ? envelope : new(RequestTracing.CaptureParent(envelope.Message), envelope.Sender));

        public bool TryDequeue(out Envelope envelope) => _queue.TryDequeue(out envelope);

        public void CleanUp(IActorRef owner, IMessageQueue deadletters) => _queue.CleanUp(owner, deadletters);
    }
}
