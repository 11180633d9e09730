using Raft.Actors.Protocol;
using Raft.AspNetCore.Requests;

namespace Raft.Host.Http;

/// <summary>
/// Limits the number of concurrent reads sent to the node. A result can be charged to the memory budget only after it has
/// arrived, so until then each pending read may cost as much as the largest value.
/// </summary>
/// <remarks>
/// Each consistency level has its own limit, so that reads that wait for a leader do not block reads that need none.
/// </remarks>
internal sealed class ReadTurns
{
    /// <summary>
    /// The maximum number of concurrent reads per consistency level. More would not be faster, because reads share the
    /// leader's confirmation rounds.
    /// </summary>
    public const int Count = 64;

    private readonly Dictionary<ReadConsistency, SemaphoreSlim> _turns =
        Enum.GetValues<ReadConsistency>().ToDictionary(static kind => kind, static _ => new SemaphoreSlim(Count));

    /// <summary>Waits for a permit. Dispose it once memory for the result has been reserved.</summary>
    /// <exception cref="RequestRefusedException">No permit became available before the deadline.</exception>
    public async ValueTask<Turn> WaitAsync(ReadConsistency consistency, Deadline deadline, CancellationToken aborted)
    {
        var turns = _turns[consistency];
        return await turns.WaitAsync(deadline.Remaining, aborted)
            ? new Turn(turns)
            : throw new RequestRefusedException(
                StatusCodes.Status503ServiceUnavailable,
                $"the request timed out waiting behind {Count} concurrent reads of this consistency level; try again");
    }

    /// <summary>A permit for one read.</summary>
    internal readonly struct Turn(SemaphoreSlim turns) : IDisposable
    {
        /// <inheritdoc />
        public void Dispose() => turns.Release();
    }
}
