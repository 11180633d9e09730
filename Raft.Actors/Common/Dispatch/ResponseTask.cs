namespace Raft.Actors.Common.Dispatch;

/// <summary>
/// An actor reference that exposes a local actor's response as a task. Unlike Akka's <c>Ask</c>, it registers no temporary
/// path, because no remote sender needs to resolve it.
/// </summary>
/// <param name="target">The actor that receives the request.</param>
/// <param name="isFinal">
/// Returns whether a server's response to that actor is final, so that the task can complete without waiting for the actor to
/// relay it.
/// </param>
/// <param name="environment">Decides on which thread the caller continues.</param>
internal sealed class ResponseTask(IActorRef target, Predicate<object> isFinal, ClientEnvironment environment) : MinimalActorRef
{
    private readonly TaskCompletionSource<object> _response = environment.NewResponse();

    /// <summary>Completes with the first message received.</summary>
    public Task<object> Response => _response.Task;

    /// <inheritdoc />
    public override ActorPath Path => target.Path;

    /// <inheritdoc />
    public override IActorRefProvider Provider => ((IInternalActorRef)target).Provider;

    /// <summary>
    /// Completes the task early if a response on its way to the target actor is final. This avoids waiting for that actor's
    /// mailbox.
    /// </summary>
    public void CompleteIfFinal(object message)
    {
        if (isFinal(message))
        {
            _response.TrySetResult(message);
        }
    }

    /// <summary>Cancels the task when a token is cancelled, until the result is disposed.</summary>
    public CancellationTokenRegistration CancelOn(CancellationToken cancellationToken) => cancellationToken.UnsafeRegister(
        static (response, token) => ((TaskCompletionSource<object>)response!).TrySetCanceled(token), _response);

    /// <inheritdoc />
    protected override void TellInternal(object message, IActorRef sender) => _response.TrySetResult(message);
}
