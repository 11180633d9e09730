using Akka.Actor;

namespace Shop;

public abstract record CartRequest(string Cart);
public sealed record GetPrice(string Cart, string Item) : CartRequest(Cart);

public sealed record Price(decimal Amount);
public sealed record BuyFailed(string Reason, bool IsPermanent);

public sealed class Cart : ReceiveActor
{
    public Cart() => Receive<GetPrice>(_ => Sender.Tell(new Price(4.50m)));
}
