using Akka.Actor;
using Akka.Persistence.Query;
using Raft.Persistence.Migration;

namespace Raft.Persistence;

/// <summary>A journal and its snapshot store, as a source of a <see cref="JournalImport"/>. Immutable.</summary>
public sealed class ImportSource
{
    private ImportSource(
        Func<ActorSystem, TimeSpan, IEntitySource> open,
        Func<string, bool>? includes = null,
        ImmutableList<StoredProjection>? projections = null)
    {
        Open = open;
        Includes = includes ?? (static _ => true);
        Projections = projections ?? [];
    }

    /// <summary>Creates the source's reader, given the application and the timeout of a request.</summary>
    internal Func<ActorSystem, TimeSpan, IEntitySource> Open { get; }

    internal Func<string, bool> Includes { get; }

    internal ImmutableList<StoredProjection> Projections { get; }

    /// <summary>
    /// Reads Akka.Persistence.Sql's default plugins, <c>akka.persistence.journal.sql</c> and
    /// <c>akka.persistence.snapshot-store.sql</c>. See <see cref="Sql(string, string)"/>.
    /// </summary>
    /// <returns>The source.</returns>
    public static ImportSource Sql() => Sql("akka.persistence.journal.sql", "akka.persistence.snapshot-store.sql");

    /// <summary>
    /// Reads plugins of Akka.Persistence.Sql, which the application must reference. Entities are listed from the plugins'
    /// tables, including those that have only deleted events or snapshots. No read journal needs to be configured.
    /// </summary>
    /// <param name="journal">
    /// The journal's plugin ID, such as <c>akka.persistence.journal.sharding</c>. It must have a <c>connection-string</c> and
    /// no event adapters, because events are copied in their stored form.
    /// </param>
    /// <param name="snapshotStore">The snapshot store's plugin ID; null to copy no snapshots. Sources may share one.</param>
    /// <returns>The source.</returns>
    public static ImportSource Sql(string journal, string? snapshotStore)
    {
        ArgumentException.ThrowIfNullOrEmpty(journal);
        return new((system, timeout) =>
            new SourceJournal(system, journal, snapshotStore, timeout, new SqlCatalog(system, journal, snapshotStore, timeout)));
    }

    /// <summary>Reads any other Akka.Persistence plugins. The verification does not compare their stored bytes.</summary>
    /// <param name="journal">The journal's plugin ID. It must have no event adapters.</param>
    /// <param name="snapshotStore">The snapshot store's plugin ID; null to copy no snapshots.</param>
    /// <param name="queries">
    /// The journal's read journal. It must implement <see cref="ICurrentPersistenceIdsQuery"/> and
    /// <see cref="ICurrentEventsByPersistenceIdQuery"/>, whose envelopes supply the tags.
    /// </param>
    /// <param name="moreEntities">
    /// The persistence IDs that the read journal does not list, typically those with only deleted events or snapshots. An
    /// entity that is in neither list starts empty.
    /// </param>
    /// <returns>The source.</returns>
    /// <exception cref="ArgumentException">The read journal lacks one of the two queries.</exception>
    public static ImportSource Journal(
        string journal, string? snapshotStore, IReadJournal queries, IEnumerable<string> moreEntities)
    {
        ArgumentException.ThrowIfNullOrEmpty(journal);
        ArgumentNullException.ThrowIfNull(moreEntities);
        if (queries is not (ICurrentPersistenceIdsQuery ids and ICurrentEventsByPersistenceIdQuery))
        {
            throw new ArgumentException(
                $"{queries} does not support the CurrentPersistenceIds and CurrentEventsByPersistenceId queries. Use a read "
                    + "journal that does.", nameof(queries));
        }

        HashSet<string> more = [.. moreEntities];
        return new((system, timeout) =>
            new SourceJournal(system, journal, snapshotStore, timeout, new QueryCatalog(system, ids, more)));
    }

    /// <summary>
    /// Reads another Raft journal. Payloads are copied as bytes, so only projections need the application's types. Connect a
    /// second, client-only <c>RaftRuntime</c> to its servers, and pass the result of <c>RaftPersistence.Get(runtime)</c>.
    /// </summary>
    /// <param name="store">The client of the group, whose <c>max-command-bytes</c> must not exceed the target's.</param>
    /// <returns>The source.</returns>
    public static ImportSource Raft(EntityStore store)
    {
        ArgumentNullException.ThrowIfNull(store);
        return new((_, _) => new SourceGroup(store.Group));
    }

    /// <summary>Restricts the import to some of this source's entities.</summary>
    /// <param name="includes">Returns whether to import the entity with a given persistence ID.</param>
    /// <returns>A new source with the entities that pass this filter and all earlier ones.</returns>
    public ImportSource Where(Func<string, bool> includes)
    {
        ArgumentNullException.ThrowIfNull(includes);
        return new(Open, entity => Includes(entity) && includes(entity), Projections);
    }

    /// <summary>
    /// Adds a projection of this source that is a persistent actor, and stores its offset in its own events or snapshots.
    /// The import checks that it has read the whole source, and then moves it to <see cref="ImportReport.LastOffset"/>.
    /// </summary>
    /// <typeparam name="T">
    /// The type of the events or snapshots that contain an offset, in their stored form; event adapters are not applied.
    /// </typeparam>
    /// <param name="persistenceId">The projection's persistence ID.</param>
    /// <param name="tag">The tag that the projection queries; null if it queries all events.</param>
    /// <param name="getOffset">Returns the offset in an event or snapshot, or null if it contains none.</param>
    /// <param name="withOffset">
    /// Receives the newest event or snapshot that contains an offset, and the new offset. For an event, returns an additional
    /// event that stores the new offset and changes nothing else. For a snapshot, returns the replacement snapshot.
    /// </param>
    /// <param name="handles">
    /// Returns whether the projection handles the events of a given persistence ID; null (the default) for all. Only those
    /// events count as unread. The events of this source's projections never do.
    /// </param>
    /// <returns>A new source with the additional projection.</returns>
    public ImportSource WithProjection<T>(
        string persistenceId,
        string? tag,
        Func<T, Offset?> getOffset,
        Func<T, Offset, T> withOffset,
        Func<string, bool>? handles = null)
        where T : notnull
    {
        var projection = StoredProjection.Of(persistenceId, getOffset, withOffset);
        return new(Open, Includes, Projections.Add(projection with { Tag = tag, Handles = handles ?? projection.Handles }));
    }
}
