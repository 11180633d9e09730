using System.Runtime.InteropServices;
using Raft.Actors.Serialization;

namespace Raft.Hyperion;

/// <summary>
/// The head of an object: a byte with the number of types with fields in it, and eight bytes for each.
/// </summary>
internal readonly ref struct PayloadHead
{
    private PayloadHead(ReadOnlySpan<byte> bytes) => Bytes = bytes;

    /// <summary>The hashes of the types (<see cref="CarriedType.Hash"/>), in the order in which the object names them.</summary>
    public ulong[] Types => MemoryMarshal.Cast<byte, ulong>(Bytes[1..]).ToArray();

    /// <summary>How long it is, in bytes.</summary>
    public int Length => Bytes.Length;

    private ReadOnlySpan<byte> Bytes { get; }

    /// <summary>The head of an object that names these types.</summary>
    /// <exception cref="PayloadException">There are too many.</exception>
    public static byte[] Of(IReadOnlyList<PayloadShape> named)
    {
        var types = TypesOf(named);
        return types.Length <= byte.MaxValue
            ? [(byte)types.Length, .. MemoryMarshal.AsBytes<ulong>(types)]
            : throw new PayloadException($"it has {types.Length} types; the limit is {byte.MaxValue}");
    }

    /// <summary>The hashes of those of these types that have fields.</summary>
    public static ulong[] TypesOf(IReadOnlyList<PayloadShape> named) =>
        [.. named.Where(static type => !type.IsCounted).Select(static type => type.Hash)];

    /// <summary>Reads one.</summary>
    /// <exception cref="PayloadException">The bytes are too few.</exception>
    public static PayloadHead In(ReadOnlySpan<byte> bytes)
    {
        var length = bytes.IsEmpty ? 1 : 1 + (bytes[0] * sizeof(ulong));
        return length <= bytes.Length
            ? new PayloadHead(bytes[..length])
            : throw new PayloadException("the bytes end in the middle of an object");
    }
}
