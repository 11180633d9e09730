namespace Raft.Tables.Rows;

/// <summary>Counts the use of memory that the replicas of a process share. Thread-safe.</summary>
/// <param name="limit">The memory, in bytes.</param>
internal class SharedMemory(long limit)
{
    private long _used;
    private long _planned;

    public long Limit => limit;

    public long Used => Interlocked.Read(ref _used);

    public long Free => limit - Used;

    /// <summary>The bytes that backfills, and migrations which have not begun, will add.</summary>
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

    /// <summary>The memory of the data checks. It is not limited here, but together with the rows.</summary>
    public SharedMemory Checks { get; } = new(long.MaxValue);
}

/// <summary>Measures the rows of one replica against <c>raft.transactions.quota</c>.</summary>
/// <param name="configured">The setting's value; 0 to share the process's memory.</param>
/// <param name="memory">The process's memory.</param>
internal sealed class RowQuota(long configured, RowMemory memory)
{
    // Local indexes are temporary, and must not make writes fail. They use what the rows leave free, and this share beyond it.
    private const double ShareOfChecks = 0.25;

    private long _bytes;
    private long _planned;
    private long _checkBytes;

    /// <summary>Whether the data checks take more memory than they may.</summary>
    public bool AreChecksTooLarge =>
        GetLevel(configured > 0 ? _checkBytes : memory.Checks.Used) is var level
        && level.UsedBytes > (1 + ShareOfChecks) * level.QuotaBytes;

    /// <summary>The bytes that the backfills and migrations of all replicas which share this quota will add.</summary>
    public long PlannedBytes => configured > 0 ? _planned : memory.Planned;

    /// <summary>Records the bytes that this replica's backfill and migrations will add.</summary>
    public void SetPlanned(long bytes)
    {
        memory.AddPlanned(bytes - _planned);
        _planned = bytes;
    }

    /// <param name="bytes">The memory of the rows and timers.</param>
    /// <param name="checkBytes">The memory of the data checks.</param>
    public void SetUsed(long bytes, long checkBytes = 0)
    {
        memory.Add(bytes - _bytes);
        _bytes = bytes;
        memory.Checks.Add(checkBytes - _checkBytes);
        _checkBytes = checkBytes;
    }

    /// <param name="growth">The bytes that transactions add which are not applied yet.</param>
    public QuotaLevel GetLevel(long growth = 0) => configured > 0
        ? new QuotaLevel(_bytes + growth, configured) { IsOfRows = true }
        : new QuotaLevel(memory.Used + growth, memory.Limit) { IsOfRows = true, TotalBytes = _bytes };
}
