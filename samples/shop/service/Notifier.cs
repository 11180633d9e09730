using Akka.Actor;
using Akka.Event;
using Raft;

namespace Shop;

/// <summary>Stands in for a mail to the customer. The outbox repeats a message until it is confirmed.</summary>
public sealed class Notifier : ReceiveActor
{
    public Notifier() => Receive<OutboxMessage<HoldExpired>>(message =>
    {
        Context.GetLogger().Info("The hold of {Order} has expired", message.Body.Order);
        Sender.Tell(new Status.Success(null));
    });
}
