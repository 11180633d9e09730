namespace Raft.Persistence.Messages;

/// <summary>A command that changes entities. Each is safe to apply late or twice, so none needs a session.</summary>
internal abstract record EntityCommand;

/// <summary>
/// A batch of writes for several entities, each of which succeeds or fails independently. The result is
/// <see cref="EventsAppended"/>.
/// </summary>
internal sealed record AppendEvents(ImmutableArray<EntityWrite> Writes) : EntityCommand;

/// <summary>
/// Deletes a prefix of an entity's events, and keeps its highest sequence number. The result is <see cref="EntityState"/>.
/// </summary>
/// <param name="Entity">The persistence ID.</param>
/// <param name="To">
/// The last sequence number to delete. It must not exceed a highest sequence number that the caller has read; otherwise a
/// delayed duplicate could delete later events.
/// </param>
internal sealed record DeleteEvents(string Entity, long To) : EntityCommand
{
    /// <inheritdoc cref="EntityEpoch" />
    public long Epoch { get; init; }
}

/// <summary>
/// A compare-and-set change of an entity's snapshots: a delayed duplicate finds a different revision and has no effect. The
/// result is <see cref="SnapshotsChanged"/>, also for a duplicate of the last change, or <see cref="RevisionOutdated"/>. Only
/// one change per entity may be in flight.
/// </summary>
/// <param name="Entity">The persistence ID.</param>
/// <param name="Change">The ID of one save, shared by all its parts, or of one deletion.</param>
/// <param name="Revision">
/// The expected revision, from <see cref="EntityState"/> or the last result. If it is unknown, pass 0: a mismatch changes
/// nothing and returns the current revision.
/// </param>
internal abstract record SnapshotChange(string Entity, Guid Change, long Revision) : EntityCommand
{
    /// <inheritdoc cref="EntityEpoch" />
    public long Epoch { get; init; }
}

/// <summary>
/// Saves one part of a snapshot. Parts are numbered from 0 and sent sequentially, each with the revision returned for the
/// previous one. The last part makes the snapshot visible, replacing any with the same sequence number. Any other change
/// discards an incomplete snapshot's parts.
/// </summary>
internal sealed record SaveSnapshotPart(
    string Entity, Guid Change, long Revision, SnapshotHeader Header, int Part, ReadOnlyMemory<byte> Bytes)
    : SnapshotChange(Entity, Change, Revision);

/// <summary>Deletes the entity's snapshots within a range.</summary>
internal sealed record DeleteSnapshotRange(string Entity, Guid Change, long Revision, SnapshotRange Range)
    : SnapshotChange(Entity, Change, Revision);
