using System.Buffers.Binary;
using System.Collections;
using Raft.Partitions.Model;

namespace Raft.Partitions.Messages;

/// <summary>
/// The blocks in which a partition backs up and restores slots. Each slot begins with a head, and each block of its state
/// machine follows a marker of its own, because that block may already have the maximum size. The images of any slots can be
/// concatenated, so a backup does not depend on how the slots were distributed.
/// </summary>
internal static class SlotImage
{
    /// <summary>Creates the first block of a slot, with the slot-local index at which the image was taken.</summary>
    public static byte[] Head(int slot, long index)
    {
        Span<byte> bytes = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, index);
        return SlotEnvelope.Wrap(slot, bytes);
    }

    public static byte[] Marker(int slot) => SlotEnvelope.Wrap(slot, []);

    /// <summary>Reads a head or a marker. The index is null for a marker.</summary>
    /// <exception cref="InvalidDataException">The block is neither.</exception>
    public static (int Slot, long? Index) Read(ReadOnlySpan<byte> block) =>
        (SlotEnvelope.SlotOf(block), block.Length - SlotEnvelope.Length) switch
        {
            (int slot and < Slots.Count, 0) => (slot, null),
            (int slot and < Slots.Count, sizeof(long)) =>
                (slot, BinaryPrimitives.ReadInt64LittleEndian(block[SlotEnvelope.Length..])),
            _ => throw new InvalidDataException("a block of the backup has no slot number"),
        };

    /// <summary>Encodes a set of slots as a bitmap.</summary>
    public static byte[] Select(IEnumerable<int> slots)
    {
        var bitmap = new byte[Slots.Count / 8];
        foreach (var slot in slots)
        {
            bitmap[slot / 8] |= (byte)(1 << (slot % 8));
        }

        return bitmap;
    }

    public static IEnumerable<int> Selected(ReadOnlyMemory<byte> bitmap)
    {
        var bits = new BitArray(bitmap.ToArray());
        return Enumerable.Range(0, bits.Length).Where(bits.Get);
    }
}
