using System.Buffers.Binary;

namespace Raft.Fuzz.Inputs;

/// <summary>Corrupts bytes as a hostile or buggy sender would.</summary>
internal static class ByteMutator
{
    private const int MaxGrowth = 4096;

    /// <summary>
    /// Boundary values of the integer types, encoded as the varints that Protobuf and RaftAkka use (7 bits per byte), and as
    /// MessagePack's integers, lengths and nil.
    /// </summary>
    private static readonly byte[][] Boundaries =
    [
        [0], [1], [0x7F], [0x80, 1], [0xFF, 0x7F], [0xFF, 0xFF, 3],
        [0xFF, 0xFF, 0xFF, 0xFF, 7],
        [0x80, 0x80, 0x80, 0x80, 8],
        [0xFF, 0xFF, 0xFF, 0xFF, 0x0F],
        [0xFE, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0x7F],
        [0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0x7F],
        [0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 1],
        [0xC0], [0xFF], [0x90], [0x9F], [0xA0], [0xDC, 0x80, 1],
        [0xCE, 0x80, 0, 0, 0],
        [0xDB, 0x7F, 0xFF, 0xFF, 0xFF],
        [0xDD, 0xFF, 0xFF, 0xFF, 0xFF],
        [0xCF, 0x80, 0, 0, 0, 0, 0, 0, 0],
        [0xD3, 0x80, 0, 0, 0, 0, 0, 0, 0],
    ];

    private static readonly int[] Integers = [0, 1, -1, 127, 255, 256, 65535, 65536, int.MaxValue, int.MinValue, 1 << 24];

    /// <summary>Returns a corrupted copy of the bytes.</summary>
    /// <param name="bytes">The original bytes.</param>
    /// <param name="other">Another input, from which parts may be spliced in.</param>
    /// <param name="random">Chooses the kind, position and number of mutations.</param>
    public static byte[] Mutate(byte[] bytes, byte[] other, Random random)
    {
        var damaged = new List<byte>(bytes);
        for (var left = 1 + random.Next(random.Next(2) == 0 ? 1 : 8); left > 0; left--)
        {
            MutateOnce(damaged, other, random);
        }

        return [.. damaged];
    }

    private static void MutateOnce(List<byte> bytes, byte[] other, Random random)
    {
        var position = random.Next(bytes.Count + 1);
        switch (random.Next(9))
        {
            case 0 when position < bytes.Count:
                bytes[position] ^= (byte)(1 << random.Next(8));
                break;
            case 1 when position < bytes.Count:
                bytes[position] = (byte)random.Next(256);
                break;
            case 2:
                bytes.RemoveRange(position, bytes.Count - position);
                break;
            case 3:
                bytes.RemoveRange(position, random.Next(Math.Min(16, bytes.Count - position) + 1));
                break;
            case 4:
                var more = new byte[random.Next(random.Next(20) == 0 ? MaxGrowth : 16)];
                random.NextBytes(more);
                bytes.InsertRange(position, more);
                break;
            case 5:
                var boundary = Boundaries[random.Next(Boundaries.Length)];
                bytes.RemoveRange(position, Math.Min(bytes.Count - position, random.Next(1 + boundary.Length)));
                bytes.InsertRange(position, boundary);
                break;
            case 6 when bytes.Count - position >= sizeof(int):
                Span<byte> number = stackalloc byte[sizeof(int)];
                BinaryPrimitives.WriteInt32LittleEndian(number, Integers[random.Next(Integers.Length)]);
                bytes.RemoveRange(position, sizeof(int));
                bytes.InsertRange(position, number);
                break;
            case 7 when other.Length > 0:
                var from = random.Next(other.Length);
                bytes.InsertRange(position, other.AsSpan(from, random.Next(Math.Min(256, other.Length - from) + 1)));
                break;
            case 8:
                // Duplicate a range, to repeat a field, entry or header that may appear only once.
                var length = random.Next(Math.Min(64, bytes.Count - position) + 1);
                bytes.InsertRange(position, bytes.GetRange(position, length));
                break;
        }
    }
}
