using System.Runtime.InteropServices;
using Raft.Actors.Protocol.Payloads;

namespace Raft.Hyperion;

/// <summary>
/// The header of a serialized object: one byte with the number of types that have fields, followed by an eight-byte hash for
/// each.
/// </summary>
internal readonly ref struct HyperionHeader
{
    private HyperionHeader(ReadOnlySpan<byte> bytes) => Bytes = bytes;

    /// <summary>The type hashes (<see cref="CarriedType.Hash"/>), in order of first occurrence in the object.</summary>
    public ulong[] Types => MemoryMarshal.Cast<byte, ulong>(Bytes[1..]).ToArray();

    /// <summary>The header's length in bytes.</summary>
    public int Length => Bytes.Length;

    private ReadOnlySpan<byte> Bytes { get; }

    /// <summary>Builds the header for an object that contains the given types.</summary>
    /// <exception cref="PayloadException">There are more than 255 types with fields.</exception>
    public static byte[] Of(IReadOnlyList<PayloadShape> named)
    {
        var types = TypesOf(named);
        return types.Length <= byte.MaxValue
            ? [(byte)types.Length, .. MemoryMarshal.AsBytes<ulong>(types)]
            : throw new PayloadException($"it has {types.Length} types; the limit is {byte.MaxValue}");
    }

    /// <summary>Returns the hashes of the given types that have fields.</summary>
    public static ulong[] TypesOf(IReadOnlyList<PayloadShape> named) =>
        [.. named.Where(static type => !type.IsCounted).Select(static type => type.Hash)];

    /// <summary>Reads the header at the start of a payload.</summary>
    /// <exception cref="PayloadException">The payload is truncated.</exception>
    public static HyperionHeader Read(ReadOnlySpan<byte> bytes)
    {
        var length = bytes.IsEmpty ? 1 : 1 + (bytes[0] * sizeof(ulong));
        return length <= bytes.Length
            ? new HyperionHeader(bytes[..length])
            : throw new PayloadException("the bytes end in the middle of an object");
    }
}
