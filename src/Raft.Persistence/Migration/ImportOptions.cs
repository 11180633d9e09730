using Akka.Persistence.Query;

namespace Raft.Persistence;

/// <summary>The options of a <see cref="JournalImport"/>.</summary>
public sealed record ImportOptions
{
    /// <summary>
    /// Receives the progress at the start and end of each phase, and once a second in between. Calls are never concurrent.
    /// </summary>
    public IProgress<ImportProgress>? Progress { get; init; }

    /// <summary>
    /// Whether to copy without verifying and without moving projections; false by default. Set it for a first run while the
    /// source is still in use, which shortens the downtime. If the source deletes copied data afterwards, the final run fails
    /// unless <see cref="AllowStaleData"/> is set.
    /// </summary>
    public bool CopyOnly { get; init; }

    /// <summary>
    /// The number of entities that are processed concurrently; at least 1, and 16 by default. Each holds up to 500 events, or
    /// two copies of one snapshot, in memory. A SQLite source is read one entity at a time, which is faster.
    /// </summary>
    public int Parallelism { get; init; } = 16;

    /// <summary>
    /// The timeout of each replay or snapshot load in the source, and of the initial wait for the target's servers; greater
    /// than zero, and 1 minute by default.
    /// </summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Whether to allow an import into a group that had data before its first import; false by default. Such a group keeps
    /// its own offsets, so a query cannot distinguish them from the source's. A projection that still uses an offset of the
    /// source then silently skips or repeats events. It also allows a run to copy events after the application has written.
    /// Stop the group's entities first: an import into a group with data does not stop a process that already runs some.
    /// </summary>
    public bool AllowOverlappingOffsets { get; init; }

    /// <summary>
    /// Whether to accept events and snapshots that the source deleted after an earlier run had copied them; false by default.
    /// They stay in the target, where queries return them and entities may recover them. See <see cref="ImportReport.Stale"/>.
    /// </summary>
    public bool AllowStaleData { get; init; }

    /// <summary>
    /// Whether to accept entities whose state changes, because they recover acknowledged events that the source's replay filter
    /// discarded; false by default. See <see cref="ImportReport.Revived"/>.
    /// </summary>
    public bool AllowRevivedEvents { get; init; }
}

/// <summary>The phases of an import, in order.</summary>
public enum ImportPhase
{
    /// <summary>Counting the sources' entities, and checking that no entity is in two sources.</summary>
    Listing,

    /// <summary>Copying the events and snapshots that the target lacks.</summary>
    Copying,

    /// <summary>Reading every entity back from the target, and comparing it with its source.</summary>
    Verifying,

    /// <summary>Finding the last imported offset, and storing it in the given projections.</summary>
    MovingProjections,
}

/// <summary>The progress of one import run.</summary>
/// <param name="Phase">The current phase.</param>
/// <param name="Done">The number of entities that the phase has processed; in the last phase, of projections.</param>
/// <param name="Total">The number that the phase has to process; 0 while listing, when it is not yet known.</param>
/// <param name="Events">The number of events that this run has copied.</param>
/// <param name="Snapshots">The number of snapshots that this run has copied.</param>
public sealed record ImportProgress(ImportPhase Phase, long Done, long Total, long Events, long Snapshots);

/// <summary>The totals of one successful import run. Concurrent runs may each count the same data as copied.</summary>
/// <param name="Copied">The number of entities of which this run copied anything.</param>
/// <param name="Unchanged">The number of entities that the target already had completely.</param>
/// <param name="WrittenOn">
/// The number of entities that were skipped, because they have written to the target after all their events were copied.
/// </param>
/// <param name="Stale">
/// The number of entities that still have events or a newest snapshot that the source deleted after an earlier run had copied
/// them. They recover that data too. Always 0 with <see cref="ImportOptions.CopyOnly"/>, which does not check.
/// </param>
/// <param name="Events">The number of events that this run copied.</param>
/// <param name="Snapshots">The number of snapshots that this run copied.</param>
/// <param name="LastOffset">
/// The offset of the last imported event, as a <see cref="Sequence"/>. A projection that has read the whole source can resume
/// from it, unless <see cref="ImportOptions.AllowOverlappingOffsets"/> was needed.
/// </param>
public sealed record ImportReport(
    long Copied, long Unchanged, long WrittenOn, long Stale, long Events, long Snapshots, Offset LastOffset)
{
    /// <summary>
    /// The number of entities that now recover acknowledged events which the source's replay filter discarded. The log names
    /// each. Always 0 with <see cref="ImportOptions.CopyOnly"/>.
    /// </summary>
    public long Revived { get; init; }
}
