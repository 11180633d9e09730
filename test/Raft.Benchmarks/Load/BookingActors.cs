using Akka.Actor;

namespace Raft.Benchmarks.Load;

/// <summary>Generates an application's load: actors that send bookings to a client's actor.</summary>
internal static class BookingActors
{
    /// <summary>The control command for actors that send a plain <see cref="Apply"/>.</summary>
    public const string ByTell = "tell";

    /// <summary>The control command for actors that call <c>TellApply</c>.</summary>
    public const string ByTellApply = "tell-apply";

    public static Task<WorkloadResult> RunAsync(ActorSystem system, IActorRef client, string way, int clients, int seconds)
    {
        Action<IActorRef> send = way == ByTell
            ? self => client.Tell(new Apply(Booking.Sample), self)
            : self => client.TellApply(Booking.Sample, self);
        return ActorClients.RunAsync(system, clients, _ => send, Task.Delay(TimeSpan.FromSeconds(seconds)), warmUpSeconds: 0);
    }
}
