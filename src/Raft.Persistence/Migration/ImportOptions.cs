using Akka.Persistence.Query;
using Raft.Persistence.Query;

namespace Raft.Persistence.Migration;

/// <summary>The source and the options of a <see cref="JournalImport"/>.</summary>
/// <param name="Journal">
/// The source journal's plugin ID, such as <c>akka.persistence.journal.sql</c>. Configure it without event adapters, because
/// events are copied in their stored form.
/// </param>
/// <param name="SnapshotStore">The source snapshot store's plugin ID; null to copy no snapshots.</param>
/// <param name="Queries">
/// The source's read journal. It must implement <see cref="ICurrentPersistenceIdsQuery"/> and
/// <see cref="ICurrentEventsByPersistenceIdQuery"/>, whose envelopes supply the tags.
/// </param>
public sealed record ImportOptions(string Journal, string? SnapshotStore, IReadJournal Queries)
{
    internal const int DefaultParallelism = 16;

    /// <summary>
    /// Persistence IDs to import in addition to those that the read journal lists; duplicates are allowed.
    /// Akka.Persistence.Sql does not list entities that have deleted all their events or have only snapshots, so use
    /// <see cref="JournalImport.UnlistedSqlEntities"/> for it.
    /// </summary>
    public required IAsyncEnumerable<string> MoreEntities { get; init; }

    /// <summary>A filter that selects the persistence IDs to copy; all by default.</summary>
    public Func<string, bool> Includes { get; init; } = static _ => true;

    /// <summary>
    /// The number of entities that are copied concurrently; at least 1, and 16 by default. Each holds up to 500 events or one
    /// snapshot in memory.
    /// </summary>
    public int Parallelism { get; init; } = DefaultParallelism;

    /// <summary>The timeout of each request to the source; greater than zero, and 1 minute by default.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Whether to allow an import into a group that had data before its first import; false by default. Such a group keeps
    /// its own offsets, so a query cannot distinguish them from the source's. A projection that still uses an offset of the
    /// source then silently skips or repeats events.
    /// </summary>
    public bool AllowOverlappingOffsets { get; init; }

    /// <summary>A callback that is invoked when an entity has been processed. Calls are never concurrent.</summary>
    public Action<ImportedEntity>? OnEntity { get; init; }
}

/// <summary>The outcome of importing one entity.</summary>
public enum ImportOutcome
{
    /// <summary>Events or snapshots were copied, and the group now has all of the entity's data.</summary>
    Copied,

    /// <summary>Nothing was copied, because the group already had everything or the source has no data.</summary>
    Unchanged,

    /// <summary>
    /// The entity was skipped, because it has written to the group after all its events were copied. No events are missing.
    /// </summary>
    WrittenOn,

    /// <summary>
    /// The entity was skipped, because it has written to the group although the source has events that were never copied. The
    /// two histories have diverged.
    /// </summary>
    Conflict,
}

/// <summary>The result of importing one entity.</summary>
/// <param name="PersistenceId">The entity's persistence ID.</param>
/// <param name="Outcome">The outcome.</param>
/// <param name="Events">The number of events that this run copied.</param>
/// <param name="Snapshots">The number of snapshots that this run copied.</param>
public sealed record ImportedEntity(string PersistenceId, ImportOutcome Outcome, long Events, long Snapshots);

/// <summary>The totals of one import run. An entity that is listed twice is counted twice.</summary>
/// <param name="Copied">The number of entities with <see cref="ImportOutcome.Copied"/>.</param>
/// <param name="Unchanged">The number of entities with <see cref="ImportOutcome.Unchanged"/>.</param>
/// <param name="WrittenOn">The number of entities with <see cref="ImportOutcome.WrittenOn"/>.</param>
/// <param name="Conflicts">
/// The number of entities with <see cref="ImportOutcome.Conflict"/>. An operator must review each of them.
/// </param>
/// <param name="Events">The number of events copied.</param>
/// <param name="Snapshots">The number of snapshots copied.</param>
/// <param name="LastOffset">
/// The offset of the last imported event. A projection that has read the whole source can resume from it, unless a run copied
/// events after the application began to write; the projection would then skip the application's events. With partitions,
/// this is the sum of their offsets, and a projection must use <see cref="LastOffsets"/>.
/// </param>
public sealed record ImportReport(
    long Copied, long Unchanged, long WrittenOn, long Conflicts, long Events, long Snapshots, long LastOffset)
{
    /// <summary>The offset of each partition's last imported event; null if there are no partitions.</summary>
    public RaftOffset? LastOffsets { get; init; }

    internal ImportReport With(ImportedEntity entity) => (entity.Outcome switch
    {
        ImportOutcome.Copied => this with { Copied = Copied + 1 },
        ImportOutcome.Unchanged => this with { Unchanged = Unchanged + 1 },
        ImportOutcome.WrittenOn => this with { WrittenOn = WrittenOn + 1 },
        _ => this with { Conflicts = Conflicts + 1 },
    }).With(entity.Events, entity.Snapshots);

    private ImportReport With(long events, long snapshots) =>
        this with { Events = Events + events, Snapshots = Snapshots + snapshots };
}
