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

/// <summary>
/// Prepares an empty group for an import, by skipping all offsets below an <see cref="ImportRange"/>. It does not change a group
/// that has data. The result is <see cref="ImportStarted"/>.
/// </summary>
internal sealed record StartImport(long Range) : EntityCommand;

/// <summary>The group's last position, which is below the requested range if the group was not empty.</summary>
internal sealed record ImportStarted(long LastPosition) : EntityResult;
