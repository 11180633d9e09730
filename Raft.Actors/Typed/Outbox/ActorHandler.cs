namespace Raft.Actors.Typed.Outbox;

/// <summary>
/// Delivers messages to an actor. Nothing can take a message out of a mailbox, so they wait here until the actor has taken the
/// previous one, and an attempt fails only once the actor has had its turn at the message, and has not responded.
/// </summary>
/// <param name="resolveAsync">Returns the actor.</param>
internal sealed class ActorHandler(Func<CancellationToken, Task<IActorRef>> resolveAsync)
{
    // A probe to a remote actor may be lost.
    private const int TimeoutsPerProbe = 10;
    private const int MaxTimeoutDoublings = 3;

    private readonly Lock _lock = new();

    // The attempts in the order sent, each with whether an earlier one has had its response since its timeout last began.
    private readonly LinkedList<bool> _waiting = new();

    // The attempts whose messages the actor has not taken yet, in order. Each task completes when its attempt is the first.
    private readonly LinkedList<TaskCompletionSource> _turns = new();

    public async Task AskAsync(object message, OutboxDelivery delivery, CancellationToken cancellationToken)
    {
        var actor = await resolveAsync(cancellationToken).ConfigureAwait(false);
        var turn = Enqueue();
        try
        {
            await turn.Value.Task.WaitAsync(delivery.Recalled).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            delivery.ThrowIfRecalled();
            if (await SendAsync(actor, message, delivery, turn).ConfigureAwait(false) is not Status.Success and var other)
            {
                throw (other as Status.Failure)?.Cause ?? new InvalidOperationException(
                    $"{actor.Path} responded with a {other?.GetType().Name}; respond with Status.Success to confirm a message");
            }
        }
        finally
        {
            EndTurn(turn);
        }
    }

    /// <summary>Waits until the actor has taken a message, by means of a probe that follows it through the mailbox.</summary>
    private static async Task AwaitTakenAsync(IActorRef actor, Task response, TimeSpan timeout, CancellationToken abandoned)
    {
        while (!response.IsCompleted)
        {
            var probe = actor.Ask<object>(new Identify(null), TimeoutsPerProbe * timeout, abandoned);
            await Task.WhenAny(response, probe).ConfigureAwait(false);
            if (probe is { IsCompleted: true, Exception: null })
            {
                return;
            }
        }
    }

    private LinkedListNode<TaskCompletionSource> Enqueue()
    {
        lock (_lock)
        {
            var turn = _turns.AddLast(new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
            _turns.First!.Value.TrySetResult();
            return turn;
        }
    }

    private void EndTurn(LinkedListNode<TaskCompletionSource> turn)
    {
        lock (_lock)
        {
            turn.List?.Remove(turn);
            _turns.First?.Value.TrySetResult();
        }
    }

    private async Task<object> SendAsync(
        IActorRef actor, object message, OutboxDelivery delivery, LinkedListNode<TaskCompletionSource> turn)
    {
        using var abandoned = new CancellationTokenSource();
        var response = actor.Ask<object>(message, Timeout.InfiniteTimeSpan, abandoned.Token);
        LinkedListNode<bool> position;
        lock (_lock)
        {
            position = _waiting.AddLast(false);
        }

        await AwaitTakenAsync(actor, response, delivery.Timeout, abandoned.Token).ConfigureAwait(false);
        EndTurn(turn);

        // An actor that has thrown looks like one that has passed the work to a task or a child, whose late success must count.
        var timeouts = 1 << Math.Min(delivery.Attempt, MaxTimeoutDoublings);
        for (var left = timeouts; left > 0 && !response.IsCompleted; left = TakeProgress(position) ? timeouts : left - 1)
        {
            await Task.WhenAny(response, Task.Delay(delivery.Timeout, abandoned.Token)).ConfigureAwait(false);
        }

        await abandoned.CancelAsync().ConfigureAwait(false);
        Remove(position, hasResponse: !response.IsCanceled);
        if (response.IsCanceled)
        {
            throw new TimeoutException(
                $"{actor.Path} did not respond within {timeouts * delivery.Timeout.TotalSeconds} s; it may have "
                + "thrown or stopped. Respond with Status.Success or Status.Failure");
        }

        return await response.ConfigureAwait(false);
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
