using Akka.Actor;
using Akka.Event;
using Raft;
using Raft.Locks;

namespace Shop;

/// <summary>A cluster singleton that books a delivery every second. Two of them must never do that at once.</summary>
public sealed class Restocker : ReceiveActor, IWithTimers
{
    public Restocker(IActorRef stock)
    {
        var token = Context.GetFencingToken();
        var log = Context.GetLogger();
        Receive<Delivery>(delivery => stock.TellApply(new Restock(delivery.Item, delivery.Count, token), Self));
        Receive<Applied<bool>>(applied =>
        {
            if (!applied.Result)
            {
                log.Warning("Another Restocker has taken over, so this one books no more deliveries");
                Timers.CancelAll();
            }
        });
        Receive<RequestFailed>(failed => log.Warning("Failed to book a delivery: {Reason}", failed.Failure.Message));
    }

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart() =>
        Timers.StartPeriodicTimer("tea", new Delivery("tea", 100), TimeSpan.FromSeconds(1));

    private sealed record Delivery(string Item, int Count);
}
