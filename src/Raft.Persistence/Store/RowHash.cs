using System.IO.Hashing;
using System.Runtime.InteropServices;

namespace Raft.Persistence.Store;

/// <summary>
/// Hashes the logical content of a row. A state's hash is the sum of its rows' hashes, so it does not depend on their order, and
/// a removed row is subtracted. The sum is stored: any change here needs a new file format and a new <see cref="Format"/>.
/// </summary>
internal static class RowHash
{
    private const long Head = 1, Progress = 2, Event = 3, Snapshot = 4, Part = 5;

    /// <summary>
    /// The name of the hash format. It depends on byte order: numbers and strings are hashed in their in-memory
    /// representation, because encoding them would slow down each write.
    /// </summary>
    public static string Format => BitConverter.IsLittleEndian ? "entities-2" : "entities-2-big-endian";

    public static ulong Of(EntityHead head) => OfProgress(head) + Combine(
        Head, head.Id, Hash(head.Name), head.DeletedTo, head.Changed, head.Revision, Hash(head.LastChange), head.Unfinished,
        head.NextPart, head.ImportedTo, head.HasWritten ? 1 : 0);

    /// <summary>Returns the part of an entity's metadata hash that changes when events are appended.</summary>
    public static ulong OfProgress(EntityHead head) => Combine(Progress, head.Id, head.Last, head.Highest, head.Stretch);

    public static ulong Of(EventRow row)
    {
        var data = row.Data;
        var tags = 0L;
        foreach (var tag in data.Tags)
        {
            tags = (long)Combine(tags, Hash(tag));
        }

        return Combine(
            Event, row.Position, row.Previous, row.Entity, row.Stretch, Hash(row.Writer), data.Number, data.Timestamp,
            data.Serializer, Hash(data.SerializerManifest), Hash(data.AdapterManifest), Hash(data.Payload.Span), tags);
    }

    public static ulong Of(SnapshotRow row) => Combine(
        Snapshot, row.Entity, row.Stamp, row.Header.Number, row.Header.Timestamp, row.Header.Serializer,
        Hash(row.Header.Manifest), row.Header.Parts);

    public static ulong Of(PartRow row) => Combine(Part, row.Stamp, row.Snapshot, row.Part, Hash(row.Bytes.Span));

    private static ulong Combine(params ReadOnlySpan<long> fields) => XxHash3.HashToUInt64(MemoryMarshal.AsBytes(fields));

    private static long Hash(Guid id) => Hash(MemoryMarshal.AsBytes(new ReadOnlySpan<Guid>(in id)));

    private static long Hash(string text) => Hash(MemoryMarshal.AsBytes(text.AsSpan()));

    private static long Hash(ReadOnlySpan<byte> bytes) => (long)XxHash3.HashToUInt64(bytes);
}
