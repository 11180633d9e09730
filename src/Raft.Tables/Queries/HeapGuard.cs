namespace Raft.Tables.Queries;

/// <summary>
/// Tells long queries when the heap is nearly full, so that they fail before the node does. Nothing shows which objects a
/// handler keeps: a sum keeps none, and a sort keeps all. Thread-safe.
/// </summary>
/// <param name="limit">The memory that the heap may use, in bytes.</param>
/// <param name="measure">Returns the size of the heap, after a full collection if its argument is true.</param>
internal sealed class HeapGuard(long limit, Func<bool, long> measure)
{
    // The difference is allocated between two collections, and the rest is the collector's own room.
    private const double MaxLiveShare = 0.65;
    private const double CollectionShare = 0.75;

    private readonly Lock _lock = new();

    public static HeapGuard OfProcess { get; } = new(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes, MeasureHeap);

    /// <summary>Returns why a query must end; null if it may go on.</summary>
    public string? FindShortage()
    {
        if (!IsNearlyFull)
        {
            return null;
        }

        // Most of the heap may be garbage. Queries that get here together share one collection.
        lock (_lock)
        {
            var live = IsNearlyFull ? measure(true) : 0;
            return live <= MaxLiveShare * limit
                ? null
                : $"the query was ended, because the heap holds {live >> 20} of {limit >> 20} MiB; read through an index "
                    + "or in pages instead of sorting or collecting all rows, or add memory";
        }
    }

    private bool IsNearlyFull => measure(false) > CollectionShare * limit;

    private static long MeasureHeap(bool collects)
    {
        if (collects)
        {
            GC.Collect();
        }

        return GC.GetTotalMemory(forceFullCollection: false);
    }
}
