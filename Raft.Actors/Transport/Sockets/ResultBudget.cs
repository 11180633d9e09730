namespace Raft.Actors.Transport.Sockets;

/// <summary>Limits the command results that wait beyond the send queues of all connections. Thread-safe.</summary>
internal sealed class ResultBudget(long maxBytes)
{
    private const long MaxProcessBytes = 256 * 1024 * 1024;

    private long _bytes;

    public static ResultBudget OfProcess { get; } =
        new(Math.Min(MaxProcessBytes, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 16));

    public bool TryReserve(long bytes)
    {
        if (Interlocked.Add(ref _bytes, bytes) <= maxBytes)
        {
            return true;
        }

        Release(bytes);
        return false;
    }

    public void Release(long bytes) => Interlocked.Add(ref _bytes, -bytes);
}
