namespace Raft.Actors.Common.Dispatch;

/// <summary>
/// Sends the requests of concurrent callers in one <see cref="Turn"/>, so that they share a journal write and a socket write.
/// A batch of responses resumes its callers one after another on the thread pool. Their next requests wait for a work item
/// that is queued behind the last of them; otherwise the first would be replicated alone. Thread-safe, and preserves order.
/// </summary>
/// <param name="defer">Runs a work item later. The default is the thread pool's global queue.</param>
internal sealed class RequestBatcher(Action<IThreadPoolWorkItem>? defer = null) : IThreadPoolWorkItem
{
    /// <summary>A batch of this size is sent at once, which bounds the queue while the thread pool is busy.</summary>
    public const int MaxBatchSize = 256;

    private readonly Action<IThreadPoolWorkItem> _defer =
        defer ?? (static work => ThreadPool.UnsafeQueueUserWorkItem(work, preferLocal: false));

    private readonly Lock _lock = new();
    private readonly Queue<(ICanTell Target, object Request, IActorRef ReplyTo)> _batch = new();
    private int _pendingCount;

    /// <summary>Sends a request now or with the next batch. Call <see cref="OnCompleted"/> when it has ended.</summary>
    /// <param name="target">The recipient.</param>
    /// <param name="request">The request.</param>
    /// <param name="replyTo">The response address.</param>
    /// <param name="isUrgent">Whether the request must not wait for the thread pool.</param>
    public void Send(ICanTell target, object request, IActorRef replyTo, bool isUrgent = false)
    {
        var isOnlyCaller = Interlocked.Increment(ref _pendingCount) == 1;
        int size;
        lock (_lock)
        {
            _batch.Enqueue((target, request, replyTo));
            size = _batch.Count;
        }

        if (isOnlyCaller || isUrgent || size >= MaxBatchSize || !Thread.CurrentThread.IsThreadPoolThread)
        {
            // An actor that awaited something in the caller's synchronization context would continue there.
            Flush(inTurn:
                isOnlyCaller && SynchronizationContext.Current is null && TaskScheduler.Current == TaskScheduler.Default);
        }
        else if (size == 1)
        {
            _defer(this);
        }
    }

    /// <summary>Records that a request has a response, or that its caller has stopped waiting.</summary>
    public void OnCompleted() => Interlocked.Decrement(ref _pendingCount);

    /// <inheritdoc />
    public void Execute() => Flush(inTurn: true);

    private void Flush(bool inTurn)
    {
        // The turn runs the recipients after the lock is released.
        using var turn = inTurn ? Turn.Begin() : null;
        lock (_lock)
        {
            while (_batch.TryDequeue(out var next))
            {
                next.Target.Tell(next.Request, next.ReplyTo);
            }
        }
    }
}
