namespace Raft.Persistence.Messages;

/// <summary>A change of entities. Each may be applied late or twice without harm, so it needs no session.</summary>
internal abstract record EntityCommand;

/// <summary>Writes of many entities, each with its own fate. The answer is <see cref="EventsAppended"/>.</summary>
internal sealed record AppendEvents(ImmutableArray<EntityWrite> Writes) : EntityCommand;

/// <summary>Deletes an entity's first events. Its highest number stays. The answer is <see cref="EntityState"/>.</summary>
/// <param name="Entity">The persistence id.</param>
/// <param name="To">The last number to delete. Send no more than a highest number that you have read: a late copy with a higher
/// one would delete later events.</param>
internal sealed record DeleteEvents(string Entity, long To) : EntityCommand;

/// <summary>
/// A change of an entity's snapshots, as a compare-and-set: a late copy finds another revision, and destroys nothing. The answer
/// is <see cref="SnapshotsChanged"/>, also for a copy of the last change, or <see cref="RevisionOutdated"/>. Have one under way
/// per entity.
/// </summary>
/// <param name="Entity">The persistence id.</param>
/// <param name="Change">An id for one saving (all of its parts) or one deletion.</param>
/// <param name="Revision">From <see cref="EntityState"/> or from the last answer. 0 is a safe guess.</param>
internal abstract record SnapshotChange(string Entity, Guid Change, long Revision) : EntityCommand;

/// <summary>
/// One part of a snapshot. Parts count from 0, and go one after the other, each with the revision that the one before was
/// answered. The last makes the snapshot count, instead of one with the same number. Any other change drops the parts so far.
/// </summary>
internal sealed record SaveSnapshotPart(
    string Entity, Guid Change, long Revision, SnapshotHeader Header, int Part, ReadOnlyMemory<byte> Bytes)
    : SnapshotChange(Entity, Change, Revision);

/// <summary>Deletes the entity's snapshots within a range.</summary>
internal sealed record DeleteSnapshotRange(string Entity, Guid Change, long Revision, SnapshotRange Range)
    : SnapshotChange(Entity, Change, Revision);
