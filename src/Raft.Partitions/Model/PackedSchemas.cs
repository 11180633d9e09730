using System.Buffers.Binary;
using System.IO.Compression;
using System.Runtime.CompilerServices;
using Raft.Tables.Schemas;

namespace Raft.Partitions.Model;

/// <summary>
/// Converts schemas to the text in which the partition map holds them. They are compressed, because all must fit into one
/// command, and those of two releases are nearly equal.
/// </summary>
internal static class PackedSchemas
{
    private const int MaxBytes = 16 * 1024 * 1024;
    private const int Quality = 5;
    private const int WindowBits = 22;

    // Every server passes its map to each of its replicas once a second.
    private static readonly ConditionalWeakTable<string, SchemaCatalog> Unpacked = [];

    public static string Pack(SchemaCatalog schemas)
    {
        var plain = schemas.Encode();
        var packed = new byte[sizeof(int) + BrotliEncoder.GetMaxCompressedLength(plain.Length)];
        BinaryPrimitives.WriteInt32LittleEndian(packed, plain.Length);
        return BrotliEncoder.TryCompress(plain, packed.AsSpan(sizeof(int)), out var length, Quality, WindowBits)
            ? Convert.ToBase64String(packed, 0, sizeof(int) + length)
            : throw new InvalidOperationException($"failed to compress {plain.Length} bytes of schemas");
    }

    public static SchemaCatalog Unpack(string? text) => text is null ? SchemaCatalog.Empty : Unpacked.GetValue(text, Decode);

    public static bool IsValid(string text)
    {
        try
        {
            _ = Unpack(text);
            return true;
        }
        catch (Exception cause) when (cause is not OutOfMemoryException)
        {
            return false;
        }
    }

    private static SchemaCatalog Decode(string text)
    {
        var packed = Convert.FromBase64String(text);
        var plain = new byte[Math.Clamp(BinaryPrimitives.ReadInt32LittleEndian(packed), 0, MaxBytes)];
        return BrotliDecoder.TryDecompress(packed.AsSpan(sizeof(int)), plain, out var length) && length == plain.Length
            ? SchemaCatalog.Decode(plain)
            : throw new InvalidDataException("the schemas of a partitioned group are malformed");
    }
}
