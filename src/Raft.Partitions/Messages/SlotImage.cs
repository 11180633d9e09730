using System.Buffers.Binary;
using System.Collections;

namespace Raft.Partitions.Messages;

/// <summary>A slot's own index and log time when its image was taken.</summary>
internal sealed record SlotClock(long Index, long LogTime);

/// <summary>
/// The blocks in which a partition backs up and restores slots. Each slot begins with a head, and each block of its state
/// machine follows a marker of its own, because that block may already have the maximum size. The images of any slots can be
/// concatenated, so a backup does not depend on how the slots were distributed.
/// </summary>
internal static class SlotImage
{
    /// <summary>The selection of the slots that are frozen for a move, which no bitmap equals.</summary>
    public static ReadOnlyMemory<byte> FrozenSlots { get; } = "frozen"u8.ToArray();

    /// <summary>Creates the first block of a slot.</summary>
    public static byte[] Head(int slot, SlotClock clock)
    {
        Span<byte> bytes = stackalloc byte[2 * sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, clock.Index);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[sizeof(long)..], clock.LogTime);
        return SlotEnvelope.Wrap(slot, bytes);
    }

    public static byte[] Marker(int slot) => SlotEnvelope.Wrap(slot, []);

    /// <summary>Reads a head or a marker. The clock is null for a marker.</summary>
    /// <exception cref="InvalidDataException">The block is neither.</exception>
    public static (int Slot, SlotClock? Clock) Read(ReadOnlySpan<byte> block) =>
        (SlotEnvelope.SlotOf(block), block.Length - SlotEnvelope.Length) switch
        {
            (int slot and < Slots.Count, 0) => (slot, null),
            (int slot and < Slots.Count, 2 * sizeof(long)) => (slot, new SlotClock(
                BinaryPrimitives.ReadInt64LittleEndian(block[SlotEnvelope.Length..]),
                BinaryPrimitives.ReadInt64LittleEndian(block[^sizeof(long)..]))),
            _ => throw new InvalidDataException("a block of the backup has no slot number"),
        };

    /// <summary>Returns the state machine's blocks in the image of one slot.</summary>
    /// <exception cref="InvalidDataException">A head or a marker is missing.</exception>
    public static async IAsyncEnumerable<ReadOnlyMemory<byte>> UnwrapAsync(IAsyncEnumerable<ReadOnlyMemory<byte>> image)
    {
        var followsMarker = false;
        await foreach (var block in image.ConfigureAwait(false))
        {
            if (followsMarker)
            {
                yield return block;
            }

            followsMarker = !followsMarker && Read(block.Span).Clock is null;
        }
    }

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
