namespace Raft.Persistence.Messages;

/// <summary>
/// Imports events of one entity from another journal, and assigns them new positions. The result is <see cref="EntityState"/>
/// or <see cref="WrittenSinceImport"/>.
/// </summary>
/// <param name="Entity">The persistence ID.</param>
/// <param name="After">The entity's expected highest sequence number. Nothing changes if it differs.</param>
/// <param name="Events">The events; may be empty.</param>
/// <param name="Highest">
/// The entity's highest sequence number afterwards. It exceeds the last event's if later events were deleted in the source.
/// </param>
internal sealed record ImportEvents(string Entity, long After, ImmutableArray<StoredEvent> Events, long Highest) : EntityCommand;

/// <summary>
/// Imports one part of a snapshot from another store. The result is the same as for saving the part, or
/// <see cref="WrittenSinceImport"/>.
/// </summary>
internal sealed record ImportSnapshotPart(SaveSnapshotPart Save) : EntityCommand;

/// <summary>
/// Nothing was imported, because the entity has written events of its own since it was imported up to this sequence number.
/// </summary>
internal sealed record WrittenSinceImport(long ImportedTo) : EntityResult;

/// <summary>An entity in a backup. A restore raises the entity's sequence numbers to these values.</summary>
internal sealed record RestoredEntity(string Entity, long DeletedTo, long Highest);

/// <summary>
/// Restores the next batch of a backup's items, all of one kind. Only an empty group can start a restore, and it accepts no
/// other commands until the restore ends. The result is <see cref="RestoreProgress"/>.
/// </summary>
/// <param name="Backup">The backup's ID.</param>
/// <param name="After">The number of items that the group must have restored so far. Nothing changes if it differs.</param>
/// <param name="Entities">Entities, in their original order.</param>
/// <param name="Events">Events, which keep their positions.</param>
/// <param name="Parts">Snapshot parts. Their change IDs and revisions are ignored.</param>
/// <param name="EndPosition">The last position, which ends the restore; -1 if more items follow.</param>
internal sealed record RestoreItems(
    Guid Backup,
    long After,
    ImmutableArray<RestoredEntity> Entities,
    ImmutableArray<StoredEvent> Events,
    ImmutableArray<SaveSnapshotPart> Parts,
    long EndPosition) : EntityCommand
{
    /// <summary>The offsets that the backup's group had skipped. Only the command that ends the restore has them.</summary>
    public OffsetGaps Gaps { get; init; }

    /// <summary>Whether the command only prepares an empty group for an import, by skipping all offsets up to its end.</summary>
    public bool IsImport { get; init; }

    public int Count => Entities.Length + Events.Length + Parts.Length;
}

/// <summary>The number of the backup's items that the group has restored, and whether the restore is complete.</summary>
internal sealed record RestoreProgress(long Items, bool IsComplete) : EntityResult;
