namespace Raft.Backups.Archiving;

/// <summary>Keeps several requests to a store in flight, because a store needs tens of milliseconds for each.</summary>
/// <param name="MaxRequests">The most requests whose results have not been consumed.</param>
/// <param name="MaxBytes">The size of those results beyond which no further request starts.</param>
internal readonly record struct ReadAhead(int MaxRequests, long MaxBytes = long.MaxValue)
{
    /// <summary>Starts a request for each item, and enumerates the results in the order of the items.</summary>
    public async IAsyncEnumerable<TResult> RunAsync<TItem, TResult>(
        IAsyncEnumerable<TItem> items, Func<TItem, Task<TResult>> request, Func<TItem, long> sizeOf)
    {
        var pending = new Queue<(Task<TResult> Result, long Bytes)>();
        var bytes = 0L;
        try
        {
            await foreach (var item in items.ConfigureAwait(false))
            {
                pending.Enqueue((request(item), sizeOf(item)));
                bytes += sizeOf(item);
                while (pending.Count >= MaxRequests || bytes > MaxBytes)
                {
                    var oldest = pending.Dequeue();
                    bytes -= oldest.Bytes;
                    yield return await oldest.Result.ConfigureAwait(false);
                }
            }

            while (pending.TryDequeue(out var next))
            {
                yield return await next.Result.ConfigureAwait(false);
            }
        }
        finally
        {
            // The first failure has been thrown, and the requests behind it no longer matter.
            await Task.WhenAll(pending.Select(static Task (later) => later.Result))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
