namespace Raft.Actors.StateMachine.Replica;

/// <summary>
/// The memory that the rows of all replicas in a process share, unless they have quotas of their own. Thread-safe.
/// </summary>
/// <param name="limit">The memory, in bytes.</param>
internal sealed class RowMemory(long limit)
{
    // Installing a snapshot holds the old and the new rows at once, and the log and the garbage collector need room too.
    private const double ShareOfHeap = 0.3;

    private long _used;

    public static RowMemory OfProcess { get; } = new((long)(ShareOfHeap * GC.GetGCMemoryInfo().TotalAvailableMemoryBytes));

    public long Limit => limit;

    public long Used => Interlocked.Read(ref _used);

    public void Add(long bytes) => Interlocked.Add(ref _used, bytes);
}

/// <summary>Measures the rows of one replica against <c>raft.transactions.quota</c>.</summary>
/// <param name="configured">The setting's value; 0 to share the process's memory.</param>
/// <param name="memory">The process's memory.</param>
internal sealed class RowQuota(long configured, RowMemory memory)
{
    private long _bytes;

    public void SetUsed(long bytes)
    {
        memory.Add(bytes - _bytes);
        _bytes = bytes;
    }

    /// <param name="growth">The bytes that transactions add which are not applied yet.</param>
    public QuotaLevel GetLevel(long growth = 0) => configured > 0
        ? new QuotaLevel(_bytes + growth, configured) { IsOfRows = true }
        : new QuotaLevel(memory.Used + growth, memory.Limit) { IsOfRows = true, TotalBytes = _bytes };
}
