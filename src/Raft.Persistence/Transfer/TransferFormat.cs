using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;
using Raft.Persistence.Messages;
using Raft.Persistence.Store;

namespace Raft.Persistence.Transfer;

/// <summary>
/// The first item of a state transfer. The rows that follow bring a receiver whose progress is <c>From</c> up to the sender's
/// counters, <c>Totals</c>.
/// </summary>
internal sealed record TransferBegin(StateMark From, Totals Totals);

/// <summary>The last item of a state transfer, with the number of items that preceded it.</summary>
internal sealed record TransferEnd(long Items);

/// <summary>
/// The wire format of an entity state transfer. A block is a version byte followed by any number of items. The begin and end
/// items enclose the metadata of changed entities, the new snapshot parts, and the new undeleted events. An entity that has
/// changed other than by appended events is followed by all of its snapshots, in descending sequence number order.
/// </summary>
internal static class TransferFormat
{
    public static byte Version => StoredFormats.EntityTransfer.Written;

    /// <summary>Returns a reader of a block's items.</summary>
    /// <exception cref="InvalidDataException">The block has another format.</exception>
    public static WireReader Open(ReadOnlyMemory<byte> block)
    {
        var reader = new WireReader(block);
        if (reader.Byte() is var version && version != Version)
        {
            throw new InvalidDataException(
                $"The entities have format {version}, but this version reads only format {Version}. Use the version of "
                + "RaftAkka that wrote them.");
        }

        return reader;
    }

    /// <summary>Reads the position of the last event from the first block of a state.</summary>
    public static long ReadLastPosition(ReadOnlyMemory<byte> firstBlock)
    {
        var reader = Open(firstBlock);
        return Read(ref reader) is TransferBegin begin
            ? begin.Totals.LastPosition
            : throw new InvalidDataException("The entities do not begin with their counters.");
    }

    public static void Write(ref WireWriter writer, object item)
    {
        switch (item)
        {
            case TransferBegin begin:
                writer.Byte(1);
                writer.Index(begin.From.Position);
                writer.Index(begin.From.Stamp);
                writer.Index(begin.Totals.Entities);
                writer.Index(begin.Totals.LastPosition);
                writer.Index(begin.Totals.Changes);
                begin.Totals.Gaps.Write(ref writer);
                begin.Totals.TermGap.Write(ref writer);
                break;
            case EntityHead head:
                writer.Byte(2);
                writer.Index(head.Id);
                writer.Text(head.Name);
                writer.Index(head.Last);
                writer.Index(head.Highest);
                writer.Index(head.Stretch);
                writer.Index(head.DeletedTo);
                writer.Index(head.Changed);
                writer.Index(head.Revision);
                writer.Id(head.LastChange);
                writer.Index(head.Unfinished);
                writer.Index(head.NextPart);
                writer.Index(head.ImportedTo);
                writer.Bool(head.HasWritten);
                break;
            case SnapshotRow row:
                writer.Byte(3);
                writer.Index(row.Entity);
                writer.Index(row.Stamp);
                writer.Header(row.Header);
                break;
            case PartRow row:
                writer.Byte(4);
                writer.Index(row.Stamp);
                writer.Index(row.Snapshot);
                writer.Index(row.Part);
                writer.Bytes(row.Bytes.Span);
                break;
            case EventRow row:
                writer.Byte(5);
                writer.Index(row.Position);
                writer.Index(row.Previous);
                writer.Index(row.Entity);
                writer.Index(row.Stretch);
                writer.Text(row.Writer);
                writer.Event(row.Data);
                break;
            case TransferEnd end:
                writer.Byte(6);
                writer.Index(end.Items);
                break;
            default:
                throw new ArgumentException($"{item.GetType().Name} is not a state transfer item.", nameof(item));
        }
    }

    public static object Read(ref WireReader reader) => reader.Byte() switch
    {
        1 => new TransferBegin(
            new StateMark(reader.Index(), reader.Index()),
            new Totals(reader.Index(), reader.Index(), reader.Index(), OffsetGaps.Read(ref reader), TermGap.Read(ref reader))),
        2 => new EntityHead(reader.Index(), reader.Text())
        {
            Last = reader.Index(),
            Highest = reader.Index(),
            Stretch = reader.Int(),
            DeletedTo = reader.Index(),
            Changed = reader.Index(),
            Revision = reader.Index(),
            LastChange = reader.Id(),
            Unfinished = reader.Index(),
            NextPart = reader.Int(),
            ImportedTo = reader.Index(),
            HasWritten = reader.Bool(),
        },
        3 => new SnapshotRow(reader.Index(), reader.Index(), reader.Header()),
        4 => new PartRow(reader.Index(), reader.Index(), reader.Int(), reader.Bytes()),
        5 => new EventRow(reader.Index(), reader.Index(), reader.Index(), reader.Int(), reader.Text(), reader.Event()),
        6 => new TransferEnd(reader.Index()),
        var kind => throw new MalformedMessageException($"{kind} is not a known item type in an entity state transfer"),
    };
}
