namespace Raft.Actors.Typed.Rows;

/// <summary>Counts the use of memory that the replicas of a process share. Thread-safe.</summary>
/// <param name="limit">The memory, in bytes.</param>
internal class SharedMemory(long limit)
{
    private long _used;
    private long _planned;

    public long Limit => limit;

    public long Used => Interlocked.Read(ref _used);

    public long Free => limit - Used;

    /// <summary>The bytes that migrations will add which have not begun.</summary>
    public long Planned => Interlocked.Read(ref _planned);

    public void Add(long bytes) => Interlocked.Add(ref _used, bytes);

    public void AddPlanned(long bytes) => Interlocked.Add(ref _planned, bytes);
}

/// <summary>
/// The memory that the rows of all replicas in a process share, unless they have quotas of their own. Thread-safe.
/// </summary>
/// <param name="limit">The memory, in bytes.</param>
internal sealed class RowMemory(long limit) : SharedMemory(limit)
{
    // Installing a snapshot holds the old and the new rows at once, and the log and the garbage collector need room too.
    private const double ShareOfHeap = 0.3;

    public static RowMemory OfProcess { get; } = new((long)(ShareOfHeap * GC.GetGCMemoryInfo().TotalAvailableMemoryBytes));

    /// <summary>The further memory that all outboxes share, so that no backlog takes the room of rows.</summary>
    public SharedMemory Outbox { get; } = new(limit / 3);
}

/// <summary>Measures the rows of one replica against <c>raft.transactions.quota</c>.</summary>
/// <param name="configured">The setting's value; 0 to share the process's memory.</param>
/// <param name="memory">The process's memory.</param>
internal sealed class RowQuota(long configured, RowMemory memory)
{
    private long _bytes;
    private long _planned;

    /// <summary>The bytes that the migrations of all replicas which share this quota will add.</summary>
    public long PlannedBytes => configured > 0 ? _planned : memory.Planned;

    /// <summary>Records the bytes that this replica's migrations will add.</summary>
    public void SetPlanned(long bytes)
    {
        memory.AddPlanned(bytes - _planned);
        _planned = bytes;
    }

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
