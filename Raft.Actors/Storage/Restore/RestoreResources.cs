using Raft.Actors.Storage.Files;

namespace Raft.Actors.Storage.Restore;

/// <summary>The disk and the memory that a replica uses for a manual restore, and for trials.</summary>
/// <param name="Directory">The directory for the upload; null to keep it in memory.</param>
/// <param name="FindHeapShortage">Returns why the heap has no room for this many more bytes, or null if it has.</param>
internal sealed record RestoreResources(string? Directory, Func<long, string?> FindHeapShortage)
{
    // The rest of the heap is for the logs, for requests, and for the garbage collector's work.
    private const int MaxHeapPercent = 85;

    // Garbage counts as used until it is collected. The gap between the two limits keeps forced collections rare.
    private const int CollectAtPercent = 90;

    /// <summary>Resources that do not depend on the machine, for tests and simulations.</summary>
    public static RestoreResources Unlimited { get; } = new(null, static _ => null);

    /// <summary>
    /// The files for the restore of an on-disk state. If null, its upload is temporary too, which suits only a replica that never
    /// restarts.
    /// </summary>
    public RestoreFiles? Files { get; init; }

    /// <summary>
    /// Creates the second state machine for a trial. If null, as where a test's factory keeps track of the running instance,
    /// snapshots are not tried, and the restore of an on-disk state uses that factory.
    /// </summary>
    public Func<IStateMachine>? CreateTrialMachine { get; init; }

    /// <summary>Returns the bytes that the heap holds, including its garbage.</summary>
    public Func<long> MeasureHeap { get; init; } = static () => 0;

    /// <summary>The limit of the heap, in bytes.</summary>
    public long HeapLimit { get; init; } = long.MaxValue;

    /// <summary>Returns the resources of a real server: its directory, and this process's heap.</summary>
    public static RestoreResources In(string directory) => new(directory, FindProcessHeapShortage)
    {
        Files = new RestoreFiles(LocalFileSystem.Instance, directory),
        MeasureHeap = static () => GC.GetTotalMemory(forceFullCollection: false),
        HeapLimit = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes,
    };

    private static string? FindProcessHeapShortage(long bytes)
    {
        var limit = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
        if (bytes <= (limit / 100 * CollectAtPercent) - GC.GetTotalMemory(forceFullCollection: false))
        {
            return null;
        }

        GC.Collect();
        var needed = GC.GetTotalMemory(forceFullCollection: false) + bytes;
        return needed <= limit / 100 * MaxHeapPercent
            ? null
            : $"the restored state does not fit into memory beside the current one: they need at least {needed} bytes, which is "
                + $"over {MaxHeapPercent}% of the heap limit of {limit}. Raise the limit, restore fewer groups at a time, "
                + "or restore into empty servers";
    }
}
