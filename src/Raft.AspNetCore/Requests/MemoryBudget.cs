namespace Raft.AspNetCore.Requests;

/// <summary>
/// Limits the total memory of an HTTP server's large requests and responses. A request that exceeds the budget is rejected
/// immediately rather than queued, so that waiting requests cannot hold memory.
/// </summary>
/// <param name="bytes">The size of the budget, in bytes.</param>
/// <param name="limitedBy">What a refusal names as the source of that size.</param>
internal sealed class MemoryBudget(long bytes, string limitedBy = "a quarter of the heap, up to 256 MiB")
{
    private const long MinBytes = 32 << 20;

    private long _free = bytes;

    public string LimitedBy => limitedBy;

    /// <summary>The number of bytes currently available.</summary>
    public long Free => Interlocked.Read(ref _free);

    /// <summary>Returns the size of a budget that leaves most of a heap to the state and the log.</summary>
    public static long SizeFor(long heapBytes, long maxBytes = 256 << 20) =>
        Math.Min(maxBytes, Math.Max(MinBytes, heapBytes / 4));

    /// <summary>Reserves the given number of bytes, or nothing if they are not all available.</summary>
    public bool TryReserve(long count)
    {
        if (Interlocked.Add(ref _free, -count) >= 0)
        {
            return true;
        }

        Interlocked.Add(ref _free, count);
        return false;
    }

    /// <summary>Returns reserved bytes to the budget.</summary>
    public void Return(long count) => Interlocked.Add(ref _free, count);
}

/// <summary>The memory that one request has reserved from the budget until it ends.</summary>
internal sealed class RequestMemory(MemoryBudget budget)
{
    /// <summary>
    /// The size up to which a request or response body is not charged to the budget. Like connection buffers, this memory is
    /// bounded by <c>host.http.max-connections</c>.
    /// </summary>
    public const int UnchargedBytes = 64 * 1024;

    private long _reserved;

    /// <summary>Increases this request's reservation to the given size, unless it is already that large.</summary>
    /// <exception cref="RequestRefusedException">
    /// The budget is exhausted. The client is told that nothing was applied, so do not call this method after a write.
    /// </exception>
    public void Reserve(long bytes)
    {
        var more = bytes - _reserved;
        if (bytes <= UnchargedBytes || more <= 0)
        {
            return;
        }

        if (!budget.TryReserve(more))
        {
            throw new RequestRefusedException(
                StatusCodes.Status503ServiceUnavailable,
                $"failed to reserve {bytes} bytes, because other large requests are in progress ({budget.LimitedBy}); try again");
        }

        _reserved = bytes;
    }

    /// <summary>Returns the whole reservation when the request ends.</summary>
    public void Release()
    {
        budget.Return(_reserved);
        _reserved = 0;
    }
}
