using System.Runtime.InteropServices;
using Raft.Actors.Protocol.Primitives;

namespace Raft.Actors.Protocol.Stored;

/// <summary>
/// Serializes snapshot messages, snapshot store rows and snapshot journal events. Rows and events each have a version and a
/// checksum.
/// </summary>
internal static class SnapshotFormat
{
    // One byte each for the index, term, configuration index, size, checksum, server count, snapshot number, chunk count and
    // chunk size.
    private const int MinimumSnapshotSize = 9;

    public static void Write(ref WireWriter writer, SnapshotChunk message)
    {
        writer.Byte(StoredFormats.SnapshotChunk.Written);
        writer.Index(message.Number);
        writer.Index(message.Chunk);
        writer.Bytes(message.Bytes.Span);
        writer.Checksum();
    }

    public static SnapshotChunk ReadChunk(ref WireReader reader)
    {
        StoredFormats.SnapshotChunk.Check(reader.Byte());
        var body = reader.CheckedBody();
        var chunk = new SnapshotChunk(body.Index(), body.Int(), body.Bytes());
        body.End();
        return chunk;
    }

    public static void Write(ref WireWriter writer, SnapshotBegun message)
    {
        writer.Byte(StoredFormats.JournalEvent.Written);
        writer.Index(message.Number);
        writer.Checksum();
    }

    public static SnapshotBegun ReadBegun(ref WireReader reader)
    {
        StoredFormats.JournalEvent.Check(reader.Byte());
        var body = reader.CheckedBody();
        var message = new SnapshotBegun(body.Index());
        body.End();
        return message;
    }

    public static void Write(ref WireWriter writer, SnapshotCompleted message)
    {
        var level = message.Snapshots.Max(static snapshot => snapshot.Content.Configuration.Level);
        writer.Byte(StoredFormats.SnapshotEvent.WrittenAt(level));
        writer.Index(message.Snapshots.Length);
        foreach (var snapshot in message.Snapshots)
        {
            Write(ref writer, snapshot.Content);
            writer.Index(snapshot.Number);
            writer.Index(snapshot.Chunks);
            writer.Index(snapshot.ChunkBytes);
        }

        writer.Bool(message.DiscardsLog);
        writer.Index(message.Term);
        writer.Server(message.VotedFor);
        writer.Journal(message.Journal);
        writer.Group(message.Group);
        writer.Index(message.LastLogIndex);
        writer.Checksum();
    }

    public static SnapshotCompleted ReadCompleted(ref WireReader reader)
    {
        StoredFormats.SnapshotEvent.Check(reader.Byte());
        var body = reader.CheckedBody();
        var snapshots = new StoredSnapshot[body.Count(MinimumSnapshotSize)];
        for (var i = 0; i < snapshots.Length; i++)
        {
            snapshots[i] = new StoredSnapshot(ReadDescriptor(ref body), body.Index(), body.Int(), body.Int());
        }

        var message = new SnapshotCompleted(
            ImmutableCollectionsMarshal.AsImmutableArray(snapshots), body.Bool(), body.Index(), body.Server())
        {
            Journal = body.Journal(),
            Group = body.Group(),
            LastLogIndex = body.Index(),
        };
        body.End();
        return message.Snapshots.IsEmpty
            ? throw new MalformedMessageException("the snapshot completion event lists no snapshot")
            : message;
    }

    public static void Write(ref WireWriter writer, InstallSnapshot message)
    {
        writer.Index(message.Sequence);
        Write(ref writer, message.Content);
        writer.Index(message.Offset);
        writer.Bytes((message.Compressed.IsEmpty ? message.Bytes : message.Compressed).Span);
        writer.Index(message.Compressed.IsEmpty ? 0 : message.Bytes.Length);
    }

    public static InstallSnapshot ReadInstallSnapshot(ref WireReader reader, PeerHeader header)
    {
        var message = new InstallSnapshot(header, reader.Index(), ReadDescriptor(ref reader), reader.Index(), reader.Bytes());
        return message with { Bytes = Expand(message.Bytes, ref reader) };
    }

    public static void Write(ref WireWriter writer, StateChunk message)
    {
        writer.Index(message.Stream);
        writer.Index(message.Offset);
        writer.Bytes((message.Compressed.IsEmpty ? message.Bytes : message.Compressed).Span);
        writer.Index(message.Checksum);
        writer.Bool(message.IsLast);
        writer.Index(message.Compressed.IsEmpty ? 0 : message.Bytes.Length);
    }

    public static StateChunk ReadStateChunk(ref WireReader reader, PeerHeader header)
    {
        var chunk = new StateChunk(
            header, reader.Index(), reader.Index(), reader.Bytes(), ReadChecksum(ref reader), reader.Bool());
        return chunk with { Bytes = Expand(chunk.Bytes, ref reader) };
    }

    public static void Write(ref WireWriter writer, SnapshotDescriptor content)
    {
        writer.Index(content.Index);
        writer.Index(content.Term);
        ConfigurationCodec.Write(ref writer, content.Configuration);
        writer.Index(content.ConfigurationIndex);
        writer.Index(content.Bytes);
        writer.Index(content.Checksum);
        writer.Signed(content.Timestamp);
    }

    public static SnapshotDescriptor ReadDescriptor(ref WireReader reader)
    {
        var index = reader.Index();
        var term = reader.Index();
        var configuration = ConfigurationCodec.Read(ref reader);
        return new SnapshotDescriptor(index, term, configuration, reader.Index(), reader.Index(), ReadChecksum(ref reader))
        {
            Timestamp = reader.Signed(),
        };
    }

    public static uint ReadChecksum(ref WireReader reader)
    {
        var value = reader.Index();
        return value <= uint.MaxValue ? (uint)value : throw new MalformedMessageException("a checksum is out of range");
    }

    /// <summary>Reads the length that a chunk had before its compression, which is 0 if it is not compressed.</summary>
    private static ReadOnlyMemory<byte> Expand(ReadOnlyMemory<byte> chunk, ref WireReader reader) =>
        reader.Remaining > 0 && reader.Int() is > 0 and var length ? ChunkCompression.Decompress(chunk.Span, length) : chunk;
}
