using Raft.Persistence.Messages;

namespace Raft.Persistence.Store;

/// <summary>
/// The global counters of the entity state. Like all rows, they are determined by the Raft log alone and are identical on all
/// servers.
/// </summary>
/// <param name="Entities">The highest entity ID assigned.</param>
/// <param name="LastPosition">The position of the last event.</param>
/// <param name="Changes">
/// The last change stamp assigned. Every change other than an appended event takes the next stamp.
/// </param>
/// <param name="Gaps">The positions that epochs have skipped.</param>
/// <param name="TermGap">The positions that the latest term has skipped.</param>
internal readonly record struct Totals(
    long Entities, long LastPosition, long Changes, OffsetGaps Gaps = default, TermGap TermGap = default)
{
    /// <summary>The position before the next event's.</summary>
    public long End => Math.Max(LastPosition, Math.Max(Gaps.End, TermGap.Offsets.Before));
}

/// <summary>An entity's metadata: its latest event, deletion point and snapshot revision.</summary>
/// <param name="Id">The entity's numeric ID, assigned from 1 in order of creation.</param>
/// <param name="Name">The persistence ID.</param>
internal sealed record EntityHead(long Id, string Name)
{
    /// <summary>The position of the entity's newest event, or 0 if it has none.</summary>
    public long Last { get; init; }

    public long Highest { get; init; }

    /// <summary>
    /// The total read cost of the entity's events since its last entry in the sparse index: the
    /// <see cref="EventRow.Stretch"/> of its newest event.
    /// </summary>
    public int Stretch { get; init; }

    public long DeletedTo { get; init; }

    /// <summary>
    /// The value of the group's change counter (<see cref="Totals.Changes"/>) at the entity's last change other than an
    /// appended event.
    /// </summary>
    public long Changed { get; init; }

    /// <summary>The number of changes made to the entity's snapshots.</summary>
    public long Revision { get; init; }

    /// <summary>The ID of the last snapshot change, used to detect retries.</summary>
    public Guid LastChange { get; init; }

    /// <summary>
    /// The ID (<see cref="SnapshotRow.Stamp"/>) of the entity's partially saved snapshot, or 0 if there is none.
    /// </summary>
    public long Unfinished { get; init; }

    /// <summary>The index of the next part expected for the partially saved snapshot.</summary>
    public int NextPart { get; init; }

    /// <summary>The highest sequence number imported from another journal.</summary>
    public long ImportedTo { get; init; }

    /// <summary>Whether the entity itself has written to this group, after which imports are rejected.</summary>
    public bool HasWritten { get; init; }

    /// <summary>
    /// Returns whether the entity has changed since the group had the given last event position and change counter.
    /// </summary>
    public bool IsNewerThan(long position, long stamp) => Last > position || Changed > stamp;
}

/// <summary>
/// A stored event. Rows are append-only, and each links to the entity's previous event, because an index by entity would
/// write one page per event.
/// </summary>
/// <param name="Position">The event's position among all events of the group.</param>
/// <param name="Previous">The position of the entity's previous event, or 0 if there is none.</param>
/// <param name="Entity">The entity's numeric ID.</param>
/// <param name="Stretch">
/// The total read cost (<see cref="WeightOf"/>) of the entity's events since its last milestone, or 0 if this event is a
/// milestone. A milestone is an event in the sparse index by sequence number, and a stretch is the run of events that ends
/// with one. A lookup never follows links for more than one stretch.
/// </param>
/// <param name="Writer">The ID of the entity incarnation that wrote the event.</param>
/// <param name="Data">The event's content.</param>
internal sealed record EventRow(long Position, long Previous, long Entity, int Stretch, string Writer, EventData Data)
{
    /// <summary>
    /// The spacing of the sparse index by sequence number: an entity gets an index entry after 64 KiB of events, or after 128
    /// small events.
    /// </summary>
    public const int StretchWeight = 64 * 1024;

    /// <summary>Returns an event's weight: the estimated cost of reading it, in bytes.</summary>
    public static int WeightOf(EventData data) => Math.Max(512, data.Size);
}

/// <summary>
/// A completely saved entity snapshot. Its ID, <c>Stamp</c>, is the value of the group's change counter when its first part
/// was stored.
/// </summary>
internal sealed record SnapshotRow(long Entity, long Stamp, SnapshotHeader Header);

/// <summary>
/// One part of an entity snapshot. <c>Stamp</c> is the value of the group's change counter when the part was stored, and
/// <c>Snapshot</c> is the ID of its snapshot.
/// </summary>
internal sealed record PartRow(long Stamp, long Snapshot, int Part, ReadOnlyMemory<byte> Bytes);
