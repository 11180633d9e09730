using System.Buffers;
using System.Buffers.Binary;
using System.Security.Cryptography;
using Raft.Actors.StateMachine;
using Raft.Partitions.Messages;

namespace Raft.Partitions.State;

/// <summary>
/// A complete or partial serialized copy of the slots that are moving between partitions: the blocks of their snapshot, each
/// prefixed with its length.
/// </summary>
internal sealed class SlotCopy(SlotCopyId id, ArrayBufferWriter<byte> bytes)
{
    public SlotCopy(SlotCopyId id)
        : this(id, new ArrayBufferWriter<byte>())
    {
    }

    public SlotCopyId Id => id;

    /// <summary>
    /// The bytes received so far. They are append-only, so a snapshot can read them while later commands are applied.
    /// </summary>
    public ReadOnlyMemory<byte> Bytes => bytes.WrittenMemory;

    public bool IsComplete => Bytes.Length == id.Length && HashOf(Bytes.Span) == id.Hash;

    /// <summary>Returns the length of a copy of the snapshot without storing it, or null if it exceeds the limit.</summary>
    public static int? Measure(SlotSnapshot snapshot)
    {
        var length = 0L;
        foreach (var block in snapshot.Blocks())
        {
            length += sizeof(int) + block.Length;
            if (length > SlotCopyId.MaxLength)
            {
                return null;
            }
        }

        return (int)length;
    }

    /// <summary>Serializes a snapshot whose length is known from <see cref="Measure"/>.</summary>
    public static SlotCopy Of(SlotSnapshot snapshot, int length, long move, int version)
    {
        var bytes = new ArrayBufferWriter<byte>(length);
        foreach (var block in snapshot.Blocks())
        {
            BinaryPrimitives.WriteInt32LittleEndian(bytes.GetSpan(sizeof(int)), block.Length);
            bytes.Advance(sizeof(int));
            bytes.Write(block.Span);
        }

        return new SlotCopy(new SlotCopyId(move, bytes.WrittenCount, HashOf(bytes.WrittenSpan), version), bytes);
    }

    public void Add(ReadOnlySpan<byte> chunk) => bytes.Write(chunk);

    public ReadOnlyMemory<byte> Slice(int offset, int maxBytes)
    {
        var remaining = Bytes[Math.Min(offset, Bytes.Length)..];
        return remaining[..Math.Min(maxBytes, remaining.Length)];
    }

    public Slot?[] Read(Func<IStateMachine> factory)
    {
        using var reader = new SlotSnapshot.Reader(factory);
        for (var remaining = Bytes; !remaining.IsEmpty;)
        {
            var end = sizeof(int) + BinaryPrimitives.ReadInt32LittleEndian(remaining.Span);
            reader.Add(remaining[sizeof(int)..end]);
            remaining = remaining[end..];
        }

        return reader.Complete();
    }

    private static string HashOf(ReadOnlySpan<byte> content) => Convert.ToHexString(SHA256.HashData(content));
}
