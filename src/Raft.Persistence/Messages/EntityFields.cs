using System.Runtime.InteropServices;
using Raft.Actors.Protocol.Primitives;

namespace Raft.Persistence.Messages;

internal delegate T FieldReader<out T>(ref WireReader reader);

internal delegate void FieldWriter<in T>(ref WireWriter writer, T value);

/// <summary>
/// The binary encoding of values that are used in both messages and state transfers. Decoded payloads are slices of the
/// source buffer.
/// </summary>
internal static class EntityFields
{
    public static void List<T>(this ref WireWriter writer, ImmutableArray<T> values, FieldWriter<T> write)
    {
        writer.Index(values.Length);
        foreach (var value in values)
        {
            write(ref writer, value);
        }
    }

    public static ImmutableArray<T> List<T>(this ref WireReader reader, FieldReader<T> read)
    {
        var count = reader.Count(1);
        if (count == 0)
        {
            return [];
        }

        var values = new T[count];
        foreach (ref var value in values.AsSpan())
        {
            value = read(ref reader);
        }

        return ImmutableCollectionsMarshal.AsImmutableArray(values);
    }

    public static void Id(this ref WireWriter writer, Guid id) => writer.Bytes(id == Guid.Empty ? [] : id.ToByteArray());

    public static Guid Id(this ref WireReader reader) => reader.Bytes() switch
    {
        { Length: 0 } => Guid.Empty,
        { Length: 16 } bytes => new Guid(bytes.Span),
        var bytes => throw new MalformedMessageException($"an id has {bytes.Length} bytes instead of 16"),
    };

    public static void Event(this ref WireWriter writer, EventData data)
    {
        writer.Index(data.Number);
        writer.Signed(data.Timestamp);
        writer.Signed(data.Serializer);
        writer.Text(data.SerializerManifest);
        writer.Text(data.AdapterManifest);
        writer.Bytes(data.Payload.Span);
        writer.List(data.Tags, (ref items, item) => items.Text(item));
    }

    public static EventData Event(this ref WireReader reader) => new(
        reader.Index(),
        reader.Signed(),
        reader.SignedInt(),
        reader.Text(),
        reader.Text(),
        reader.Bytes(),
        reader.List((ref items) => items.Text()));

    public static void Stored(this ref WireWriter writer, StoredEvent stored)
    {
        writer.Index(stored.Position);
        writer.Text(stored.Entity);
        writer.Text(stored.Writer);
        writer.Event(stored.Data);
    }

    public static StoredEvent Stored(this ref WireReader reader) => new(
        reader.Index(), reader.Text(), reader.Text(), reader.Event());

    public static void Write(this ref WireWriter writer, EntityWrite write)
    {
        writer.Text(write.Entity);
        writer.Text(write.Writer);
        writer.Index(write.After);
        writer.List(write.Events, Event);
        writer.Index(write.Epoch);
    }

    public static EntityWrite Write(this ref WireReader reader) =>
        new(reader.Text(), reader.Text(), reader.Index(), reader.List(Event)) { Epoch = reader.Index() };

    public static void Header(this ref WireWriter writer, SnapshotHeader header)
    {
        writer.Index(header.Number);
        writer.Signed(header.Timestamp);
        writer.Signed(header.Serializer);
        writer.Text(header.Manifest);
        writer.Index(header.Parts);
    }

    public static SnapshotHeader Header(this ref WireReader reader) => new(
        reader.Index(), reader.Signed(), reader.SignedInt(), reader.Text(), reader.Int());

    public static void Range(this ref WireWriter writer, SnapshotRange range)
    {
        writer.Signed(range.MinNumber);
        writer.Signed(range.MaxNumber);
        writer.Signed(range.MinTimestamp);
        writer.Signed(range.MaxTimestamp);
    }

    public static SnapshotRange Range(this ref WireReader reader) => new(
        reader.Signed(), reader.Signed(), reader.Signed(), reader.Signed());

    public static void Save(this ref WireWriter writer, SaveSnapshotPart save)
    {
        writer.Text(save.Entity);
        writer.Id(save.Change);
        writer.Index(save.Revision);
        writer.Header(save.Header);
        writer.Index(save.Part);
        writer.Bytes(save.Bytes.Span);
        writer.Index(save.Epoch);
    }

    public static SaveSnapshotPart Save(this ref WireReader reader) =>
        new(reader.Text(), reader.Id(), reader.Index(), reader.Header(), reader.Int(), reader.Bytes())
        {
            Epoch = reader.Index(),
        };

    public static void Result(this ref WireWriter writer, WriteResult result)
    {
        writer.Byte((byte)result.Status);
        writer.Index(result.Highest);
    }

    public static WriteResult Result(this ref WireReader reader) =>
        new((EntityWriteStatus)reader.Choice((byte)EntityWriteStatus.Outdated, "write status"), reader.Index());
}
