using System.IO.Hashing;
using Raft.Actors.Serialization;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Store;

/// <summary>
/// Hashes the logical content of a row. A state's hash is the sum of its rows' hashes, so it does not depend on their order, and
/// a removed row is subtracted. The sum is stored: any change here needs a new file format and a new <see cref="Format"/>.
/// </summary>
internal static class RowHash
{
    public const string Format = "entities-1";

    private const int SizeHint = 256;

    private enum Kind
    {
        Head = 1,
        Event = 2,
        Snapshot = 3,
        Part = 4,
    }

    public static ulong Of(EntityHead head)
    {
        var writer = new WireWriter(SizeHint);
        writer.Text(head.Name);
        writer.Id(head.LastChange);
        writer.Bool(head.HasWritten);
        return Finish(
            ref writer, Kind.Head,
            [
                head.Id, head.Last, head.Highest, head.Stretch, head.DeletedTo, head.Changed, head.Revision, head.Unfinished,
                head.NextPart, head.ImportedTo,
            ]);
    }

    public static ulong Of(EventRow row)
    {
        var writer = new WireWriter(SizeHint + row.Data.Payload.Length);
        writer.Text(row.Writer);
        writer.Event(row.Data);
        return Finish(ref writer, Kind.Event, [row.Position, row.Previous, row.Entity, row.Stretch]);
    }

    public static ulong Of(SnapshotRow row)
    {
        var writer = new WireWriter(SizeHint);
        writer.Header(row.Header);
        return Finish(ref writer, Kind.Snapshot, [row.Entity, row.Stamp]);
    }

    public static ulong Of(PartRow row)
    {
        var writer = new WireWriter(SizeHint);
        writer.Hash(XxHash3.HashToUInt64(row.Bytes.Span));
        return Finish(ref writer, Kind.Part, [row.Stamp, row.Snapshot, row.Part]);
    }

    private static ulong Finish(ref WireWriter writer, Kind kind, scoped ReadOnlySpan<long> numbers)
    {
        foreach (var number in numbers)
        {
            writer.Index(number);
        }

        var bytes = writer.ToPooled();
        var hash = XxHash3.HashToUInt64(bytes.Memory.Span, (long)kind);
        bytes.Return();
        return hash;
    }
}
