using Akka.Actor;
using Raft;

namespace Shop;

public abstract record CartRequest(string Cart);
public sealed record GetPrice(string Cart, string Item) : CartRequest(Cart);
public sealed record Buy(string Cart, string Order, string Item) : CartRequest(Cart);

public sealed record Price(decimal Amount);
public sealed record Bought(bool IsReserved);
public sealed record BuyFailed(string Reason, bool IsPermanent);

/// <summary>A sharded entity. All carts compete for the same stock, so the group decides who gets it.</summary>
public sealed class Cart : ReceiveActor
{
    public Cart(IActorRef stock)
    {
        // Whatever else the entity does stays as it was before Raft.
        Receive<GetPrice>(_ => Sender.Tell(new Price(4.50m)));

        // The order's ID is the idempotency key, so a repeated Buy reserves nothing more, and gets the first verdict.
        Receive<Buy>(buy => stock.TellApply(new Reserve(buy.Order, buy.Item), Self, Sender, idempotencyKey: buy.Order));
        Receive<Applied<Verdict>>(applied => Sender.Tell(new Bought(applied.Result.IsReserved)));
        Receive<RequestFailed>(failed =>
            Sender.Tell(new BuyFailed(failed.Failure.Message, failed.Failure.IsPermanent)));
    }
}
