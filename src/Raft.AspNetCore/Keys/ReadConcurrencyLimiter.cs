using Raft.AspNetCore.Requests;

namespace Raft.AspNetCore.Keys;

/// <summary>
/// Limits the number of concurrent reads sent to the node. A result can be charged to the memory budget only after it has
/// arrived, so until then each pending read may cost as much as the largest value.
/// </summary>
/// <remarks>
/// Each consistency level has its own limit, so that reads that wait for a leader do not block reads that need none.
/// </remarks>
internal sealed class ReadConcurrencyLimiter
{
    /// <summary>
    /// The maximum number of concurrent reads per consistency level. More would not be faster, because reads share the
    /// leader's confirmation rounds.
    /// </summary>
    public const int MaxConcurrentReads = 64;

    private readonly Dictionary<ReadConsistency, SemaphoreSlim> _semaphores =
        Enum.GetValues<ReadConsistency>().ToDictionary(static kind => kind, static _ => new SemaphoreSlim(MaxConcurrentReads));

    /// <summary>Waits for a permit. Dispose it once memory for the result has been reserved.</summary>
    /// <exception cref="RequestRefusedException">No permit became available before the deadline.</exception>
    public async ValueTask<Permit> WaitAsync(ReadConsistency consistency, Deadline deadline, CancellationToken aborted)
    {
        var semaphore = _semaphores[consistency];
        return await semaphore.WaitAsync(deadline.Remaining, aborted)
            ? new Permit(semaphore)
            : throw new RequestRefusedException(
                StatusCodes.Status503ServiceUnavailable,
                $"the request timed out waiting behind {MaxConcurrentReads} concurrent reads "
                    + "of this consistency level; try again");
    }

    /// <summary>A permit for one read.</summary>
    internal readonly struct Permit(SemaphoreSlim semaphore) : IDisposable
    {
        /// <inheritdoc />
        public void Dispose() => semaphore.Release();
    }
}
