using Akka.Persistence.Query;
using Raft.Persistence.Query;

namespace Raft.Persistence.Migration;

/// <summary>Where <see cref="JournalImport"/> reads.</summary>
/// <param name="Journal">The journal's plugin id, such as <c>akka.persistence.journal.sql</c>. Give it no event adapters: events
/// are copied in the form in which they are stored.</param>
/// <param name="SnapshotStore">The snapshot store's plugin id; null: no snapshots are copied.</param>
/// <param name="Queries">The journal's read journal. It must answer <see cref="ICurrentPersistenceIdsQuery"/> and
/// <see cref="ICurrentEventsByPersistenceIdQuery"/>, whose envelopes give the tags.</param>
public sealed record ImportOptions(string Journal, string? SnapshotStore, IReadJournal Queries)
{
    internal const int DefaultParallelism = 16;

    /// <summary>
    /// Persistence ids beside those that the read journal lists; they may repeat those. Akka.Persistence.Sql lists no entity that
    /// has deleted all its events, or has only snapshots. Take <see cref="JournalImport.UnlistedSqlEntities"/> for it.
    /// </summary>
    public required IAsyncEnumerable<string> MoreEntities { get; init; }

    /// <summary>Which persistence ids are copied; by default all.</summary>
    public Func<string, bool> Includes { get; init; } = static _ => true;

    /// <summary>How many entities are copied at a time; at least 1. Each holds 500 events or one snapshot in memory.</summary>
    public int Parallelism { get; init; } = DefaultParallelism;

    /// <summary>How long the source may take for one answer; above zero.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Allows an import into a group that had data before its first import; false by default. Such a group keeps its own offsets,
    /// so a query cannot tell them from the source's. A projection that keeps an offset of the source then skips or repeats
    /// events without an error.
    /// </summary>
    public bool AllowOverlappingOffsets { get; init; }

    /// <summary>Is told of each entity when it is done, one call at a time.</summary>
    public Action<ImportedEntity>? OnEntity { get; init; }
}

/// <summary>What an import has done with an entity.</summary>
public enum ImportOutcome
{
    /// <summary>Something was copied, and now the group has all of it.</summary>
    Copied,

    /// <summary>The group had all of it, or the source has nothing.</summary>
    Unchanged,

    /// <summary>It was left alone: it has written in the group, after all of its events were copied.</summary>
    WrittenOn,

    /// <summary>It was left alone: it has written in the group, and the source has events that it did not know.</summary>
    Conflict,
}

/// <summary>One entity of an import.</summary>
/// <param name="PersistenceId">The entity.</param>
/// <param name="Outcome">What was done.</param>
/// <param name="Events">How many events this run has copied.</param>
/// <param name="Snapshots">How many snapshots this run has copied.</param>
public sealed record ImportedEntity(string PersistenceId, ImportOutcome Outcome, long Events, long Snapshots);

/// <summary>What one run of an import has done. An entity that is listed twice counts twice.</summary>
/// <param name="Copied">The entities with <see cref="ImportOutcome.Copied"/>.</param>
/// <param name="Unchanged">The entities with <see cref="ImportOutcome.Unchanged"/>.</param>
/// <param name="WrittenOn">The entities with <see cref="ImportOutcome.WrittenOn"/>.</param>
/// <param name="Conflicts">The entities with <see cref="ImportOutcome.Conflict"/>. Somebody must look at each.</param>
/// <param name="Events">How many events were copied.</param>
/// <param name="Snapshots">How many snapshots were copied.</param>
/// <param name="LastOffset">The offset of the last imported event. A projection that has read the whole source continues here,
/// unless a run has copied events after the application began to write: then it would skip the application's events.
/// With partitions it is their sum, and a projection takes <see cref="LastOffsets"/>.</param>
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
