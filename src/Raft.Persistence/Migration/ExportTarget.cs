using Akka.Persistence.Query;
using Raft.Persistence.Migration;

namespace Raft.Persistence;

/// <summary>The empty Akka.Persistence.Sql journal and snapshot store that a <see cref="JournalExport"/> fills.</summary>
/// <param name="Journal">The journal's plugin ID. It must have a <c>connection-string</c>, and no event adapters.</param>
/// <param name="SnapshotStore">The snapshot store's plugin ID. It must have a <c>connection-string</c>.</param>
public sealed record ExportTarget(
    string Journal = "akka.persistence.journal.sql", string SnapshotStore = "akka.persistence.snapshot-store.sql")
{
    private readonly IReadOnlyCollection<long>? _offsets;

    /// <summary>Returns whether to export the entity with a given persistence ID; by default, all are exported.</summary>
    public Func<string, bool> Includes { get; init; } = static _ => true;

    /// <summary>
    /// The offsets that projections have stored outside the journal. Required: set it to <c>[]</c> if there are none.
    /// <see cref="ExportReport.Offsets"/> has the SQL offset of each.
    /// </summary>
    public IReadOnlyCollection<long> Offsets
    {
        get => _offsets ?? [];
        init => _offsets = value;
    }

    /// <summary>
    /// Whether to export events whose event adapter gave them a manifest; false by default. Akka.Persistence.Sql does not store
    /// that manifest, so an adapter that reads such an event receives the serializer's manifest instead.
    /// </summary>
    public bool DropsAdapterManifests { get; init; }

    /// <summary>The timeout of each request to the database, and of the wait for the group; 1 minute by default.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromMinutes(1);

    internal bool IsOffsetsSet => _offsets is not null;

    internal ImmutableList<StoredProjection> Projections { get; private init; } = [];

    /// <summary>
    /// Adds a projection that is a persistent actor, and stores its offset in its own events or snapshots. Its copy gets the SQL
    /// offset of the same event, so the projection need not have read to the end.
    /// </summary>
    /// <typeparam name="T">
    /// The type of the events or snapshots that contain an offset, in their stored form; event adapters are not applied.
    /// </typeparam>
    /// <param name="persistenceId">The projection's persistence ID.</param>
    /// <param name="getOffset">Returns the offset in an event or snapshot, or null if it contains none.</param>
    /// <param name="withOffset">
    /// Receives the newest event or snapshot that contains an offset, and the new offset. For an event, returns an additional
    /// event that stores the new offset and changes nothing else. For a snapshot, returns the replacement snapshot.
    /// </param>
    /// <returns>A new target with the additional projection.</returns>
    public ExportTarget WithProjection<T>(string persistenceId, Func<T, Offset?> getOffset, Func<T, Offset, T> withOffset)
        where T : notnull =>
        this with { Projections = Projections.Add(StoredProjection.Of(persistenceId, getOffset, withOffset)) };
}

/// <summary>The totals of a successful export.</summary>
/// <param name="Entities">The number of entities that were copied and verified.</param>
/// <param name="Events">The number of their events.</param>
/// <param name="Snapshots">The number of their snapshots.</param>
/// <param name="Offsets">
/// For each of <see cref="ExportTarget.Offsets"/> and of the projections' offsets, the SQL offset from which the same events
/// follow.
/// </param>
public sealed record ExportReport(long Entities, long Events, long Snapshots, IReadOnlyDictionary<long, long> Offsets);
