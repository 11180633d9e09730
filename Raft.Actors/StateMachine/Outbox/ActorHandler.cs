namespace Raft.Actors.StateMachine.Outbox;

/// <summary>
/// Delivers messages to an actor. Nothing can take a message out of a mailbox, so a retry of one that still waits there would
/// only repeat it. An attempt therefore fails only once the actor has had its turn at the message, and has not responded.
/// </summary>
/// <param name="resolveAsync">Returns the actor.</param>
internal sealed class ActorHandler(Func<CancellationToken, Task<IActorRef>> resolveAsync)
{
    // A probe to a remote actor may be lost.
    private const int TimeoutsPerProbe = 10;

    private readonly Lock _lock = new();

    // The attempts in the order sent, each with whether an earlier one has had its response since its timeout last began.
    private readonly LinkedList<bool> _waiting = new();

    public async Task AskAsync(object message, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var actor = await resolveAsync(cancellationToken).ConfigureAwait(false);
        using var abandoned = new CancellationTokenSource();
        LinkedListNode<bool> position;
        Task<object> response;
        lock (_lock)
        {
            position = _waiting.AddLast(false);
            response = actor.Ask<object>(message, Timeout.InfiniteTimeSpan, abandoned.Token);
        }

        do
        {
            await Task.WhenAny(response, Task.Delay(timeout, abandoned.Token)).ConfigureAwait(false);
        }
        while (!response.IsCompleted && TakeProgress(position));

        while (!response.IsCompleted)
        {
            // The probe waits in the same mailbox. An actor that has thrown, or has stopped, responds only to the probe.
            var probe = actor.Ask<object>(new Identify(null), TimeoutsPerProbe * timeout, abandoned.Token);
            await Task.WhenAny(response, probe).ConfigureAwait(false);
            if (probe is { IsCompleted: true, Exception: null })
            {
                break;
            }
        }

        await abandoned.CancelAsync().ConfigureAwait(false);
        Remove(position, hasResponse: !response.IsCanceled);
        if (response.IsCanceled)
        {
            throw new TimeoutException(
                $"{actor.Path} did not respond within {timeout.TotalSeconds} s; it may have thrown or stopped. Respond with "
                + "Status.Success or Status.Failure");
        }

        if (await response.ConfigureAwait(false) is not Status.Success and var other)
        {
            throw (other as Status.Failure)?.Cause ?? new InvalidOperationException(
                $"{actor.Path} responded with a {other?.GetType().Name}; respond with Status.Success to confirm a message");
        }
    }

    private bool TakeProgress(LinkedListNode<bool> position)
    {
        lock (_lock)
        {
            var hasAdvanced = position.Value;
            position.Value = false;
            return hasAdvanced;
        }
    }

    private void Remove(LinkedListNode<bool> position, bool hasResponse)
    {
        lock (_lock)
        {
            for (var later = position.Next; hasResponse && later is not null; later = later.Next)
            {
                later.Value = true;
            }

            _waiting.Remove(position);
        }
    }
}
