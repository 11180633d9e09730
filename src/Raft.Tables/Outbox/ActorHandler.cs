namespace Raft.Tables.Outbox;

/// <summary>Adapts an application's actor to an outbox handler, by means of a <see cref="DeliveryActor"/>.</summary>
/// <param name="resolveAsync">Returns the application's actor.</param>
internal sealed class ActorHandler(Func<CancellationToken, Task<IActorRef>> resolveAsync)
{
    private Lazy<IActorRef>? _deliveryActor;

    public async Task AskAsync(object message, OutboxDelivery delivery, CancellationToken cancellationToken)
    {
        var target = await resolveAsync(cancellationToken).ConfigureAwait(false);
        var system = SystemOf(target);
        var deliveryActor = GetOrStartDeliveryActor(system);

        using var abandoned = new CancellationTokenSource();
        var request = new DeliveryActor.Request(target, message, delivery, abandoned);
        deliveryActor.Tell(request, ActorRefs.NoSender);
        using var recall = delivery.Recalled.Register(
            () => deliveryActor.Tell(new DeliveryActor.Recall(request), ActorRefs.NoSender));

        var result = request.Result.Task;
        await Task.WhenAny(result, system.WhenTerminated).ConfigureAwait(false);
        if (!result.IsCompleted)
        {
            throw new InvalidOperationException($"{target.Path} did not respond, because its actor system has terminated");
        }

        var response = await result.ConfigureAwait(false);
        if (response is not Status.Success)
        {
            throw (response as Status.Failure)?.Cause ?? new InvalidOperationException(
                $"{target.Path} responded with a {response?.GetType().Name}; respond with Status.Success to confirm a message");
        }
    }

    /// <summary>Returns the local actor system that a reference belongs to, even if its actor is remote.</summary>
    private static ExtendedActorSystem SystemOf(IActorRef actor) =>
        (ExtendedActorSystem)((IInternalActorRef)actor).Provider.Guardian.Underlying.System;

    // Handlers may be registered before any actor system exists, and the first attempts may arrive on several threads.
    private IActorRef GetOrStartDeliveryActor(ExtendedActorSystem system)
    {
        return LazyInitializer.EnsureInitialized(ref _deliveryActor, () => new Lazy<IActorRef>(Start)).Value;

        IActorRef Start() => system.SystemActorOf(Props.Create(static () => new DeliveryActor()));
    }
}
