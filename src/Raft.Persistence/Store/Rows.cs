using Raft.Persistence.Messages;

namespace Raft.Persistence.Store;

/// <summary>The counters of a state. Like all rows, they follow from the log alone, and are equal on all servers.</summary>
/// <param name="Entities">The last entity's id.</param>
/// <param name="LastPosition">The last event's position.</param>
/// <param name="Changes">The last stamp. Each change other than a new event takes the next one.</param>
/// <param name="Backup">The backup that the group began with, or empty.</param>
/// <param name="RestoredItems">How many items of that backup are here.</param>
/// <param name="IsRestoring">More of them are to come.</param>
internal readonly record struct Totals(
    long Entities, long LastPosition, long Changes, Guid Backup, long RestoredItems, bool IsRestoring);

/// <summary>Where an entity stands.</summary>
/// <param name="Id">From 1 on, in the order in which entities came.</param>
/// <param name="Name">The persistence id.</param>
internal sealed record EntityHead(long Id, string Name)
{
    /// <summary>The position of its newest event; 0 for none.</summary>
    public long Last { get; init; }

    public long Highest { get; init; }

    /// <summary>The <see cref="EventRow.Stretch"/> of its newest event.</summary>
    public int Stretch { get; init; }

    public long DeletedTo { get; init; }

    /// <summary>The stamp of its last change other than a new event.</summary>
    public long Changed { get; init; }

    /// <summary>How often its snapshots were changed.</summary>
    public long Revision { get; init; }

    /// <summary>The id of the last of those changes.</summary>
    public Guid LastChange { get; init; }

    /// <summary>The stamp of the snapshot that still lacks parts; 0 for none.</summary>
    public long Unfinished { get; init; }

    /// <summary>The part that this snapshot needs next.</summary>
    public int NextPart { get; init; }

    /// <summary>The highest number that came from another journal.</summary>
    public long ImportedTo { get; init; }

    /// <summary>The entity itself has written here, so nothing is imported any more.</summary>
    public bool HasWritten { get; init; }

    /// <summary>Whether it has changed since a state with this last position and this last stamp.</summary>
    public bool IsNewerThan(long position, long stamp) => Last > position || Changed > stamp;
}

/// <summary>An event. Rows are only appended, and point backwards: an index would write a page for each.</summary>
/// <param name="Position">Its position.</param>
/// <param name="Previous">The position of its entity's event before it; 0 for none.</param>
/// <param name="Entity">Its entity's id.</param>
/// <param name="Stretch">The weight of the entity's events since its last milestone. At 0 this event is a milestone: it ends a
/// stretch, and a store finds it by its number. So no walk backwards is longer than a stretch.</param>
/// <param name="Writer">The incarnation that wrote it.</param>
/// <param name="Data">The event.</param>
internal sealed record EventRow(long Position, long Previous, long Entity, int Stretch, string Writer, EventData Data)
{
    /// <summary>A stretch ends after 64 KiB, or after 128 small events.</summary>
    public const int StretchWeight = 64 * 1024;

    /// <summary>What it costs to read an event, in bytes.</summary>
    public static int WeightOf(EventData data) => Math.Max(512, data.Size);
}

/// <summary>A snapshot that has all of its parts. Its stamp is that of its first part.</summary>
internal sealed record SnapshotRow(long Entity, long Stamp, SnapshotHeader Header);

/// <summary>A part, with its own stamp and its snapshot's.</summary>
internal sealed record PartRow(long Stamp, long Snapshot, int Part, ReadOnlyMemory<byte> Bytes);
