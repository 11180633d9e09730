using System.Buffers.Binary;
using Raft.Actors.Serialization;

namespace Raft.Partitions.Messages;

/// <summary>
/// How the application's requests name their slot, and how its results differ from a refusal. A command stays as it is, so the
/// leader still checks its type; its extensions begin with the slot.
/// </summary>
internal static class SlotEnvelope
{
    public const int Length = 3;

    // No JSON begins with either.
    private const byte OfApplication = 0xF5;
    private const byte OfRefusal = 0xF6;

    /// <summary>The result for a slot that the partition does not serve. Nothing was done.</summary>
    public static object Refusal { get; } = new[] { OfRefusal };

    public static byte[] Wrap(int slot, ReadOnlySpan<byte> rest) => [OfApplication, (byte)slot, (byte)(slot >> 8), .. rest];

    /// <summary>Null if the bytes name none.</summary>
    public static int? SlotOf(ReadOnlySpan<byte> bytes) =>
        bytes is [OfApplication, _, _, ..] ? BinaryPrimitives.ReadUInt16LittleEndian(bytes[1..]) : null;

    public static byte[] WrapQuery(int slot, EncodedPayload query) => Wrap(slot, [(byte)query.Format, .. query.Bytes.Span]);

    public static object QueryOf(ReadOnlyMemory<byte> bytes, PayloadCodec codec) =>
        codec.Decode(new EncodedPayload((PayloadFormat)bytes.Span[Length], bytes[(Length + 1)..]))
        ?? throw new InvalidDataException("the query is null");

    public static object? WrapResult(object? result) =>
        BytesOf(result) is { } bytes ? (byte[])[OfApplication, .. bytes.Span] : result;

    public static object? ResultOf(object? wrapped) => BytesOf(wrapped) is { IsEmpty: false } bytes ? bytes[1..] : wrapped;

    public static bool IsRefusal(object? wrapped) => BytesOf(wrapped) is { Span: [OfRefusal] };

    public static ReadOnlyMemory<byte>? BytesOf(object? payload) => payload switch
    {
        byte[] bytes => bytes,
        ReadOnlyMemory<byte> bytes => bytes,
        Memory<byte> bytes => bytes,
        _ => default(ReadOnlyMemory<byte>?),
    };
}
