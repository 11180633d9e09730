namespace Raft.Persistence.Messages;

/// <summary>
/// Events of one entity from another journal. They get new positions. The answer is <see cref="EntityState"/> or
/// <see cref="WrittenOn"/>.
/// </summary>
/// <param name="Entity">The persistence id.</param>
/// <param name="After">Nothing changes unless this is the entity's highest number.</param>
/// <param name="Events">The events, perhaps none.</param>
/// <param name="Highest">The entity's highest number afterwards; above the last event's if later ones are deleted.</param>
internal sealed record ImportEvents(string Entity, long After, ImmutableArray<StoredEvent> Events, long Highest) : EntityCommand;

/// <summary>A part of a snapshot from another store. The answer is that of the part, or <see cref="WrittenOn"/>.</summary>
internal sealed record ImportSnapshotPart(SaveSnapshotPart Save) : EntityCommand;

/// <summary>Nothing was imported: the entity itself has written here, after imports up to this number.</summary>
internal sealed record WrittenOn(long ImportedTo) : EntityAnswer;

/// <summary>An entity of a backup. Its numbers rise to these.</summary>
internal sealed record RestoredEntity(string Entity, long DeletedTo, long Highest);

/// <summary>
/// The next items of a backup, all of one kind. Only an empty group begins a restore, and takes nothing else until the end. The
/// answer is <see cref="RestoreProgress"/>.
/// </summary>
/// <param name="Backup">Tells the backup from others.</param>
/// <param name="After">Nothing changes unless the group has exactly this many of its items.</param>
/// <param name="Entities">Entities, in their order.</param>
/// <param name="Events">Events, which keep their positions.</param>
/// <param name="Parts">Parts of snapshots. Their ids and revisions do not count.</param>
/// <param name="EndPosition">Ends the restore, with this as the last position; -1 if more follows.</param>
internal sealed record RestoreItems(
    Guid Backup,
    long After,
    ImmutableArray<RestoredEntity> Entities,
    ImmutableArray<StoredEvent> Events,
    ImmutableArray<SaveSnapshotPart> Parts,
    long EndPosition) : EntityCommand
{
    public int Count => Entities.Length + Events.Length + Parts.Length;
}

/// <summary>How many items of the backup the group has, and whether the restore has ended.</summary>
internal sealed record RestoreProgress(long Items, bool IsComplete) : EntityAnswer;
