using System.Buffers.Binary;
using Raft.Actors.Protocol.Serialization;

namespace Raft.Partitions.Messages;

/// <summary>
/// Tags application requests with their hash slot, and tags application results to distinguish them from a partition's
/// <see cref="Refusal"/>. A command's slot is prepended to its extensions instead of its payload, so that the leader can
/// still check the payload's type.
/// </summary>
internal static class SlotEnvelope
{
    public const int Length = 3;

    // Neither tag byte can start a JSON document, so an envelope is never mistaken for a partition control message.
    private const byte ApplicationTag = 0xF5;
    private const byte RefusalTag = 0xF6;

    /// <summary>The result of a request for a slot that the partition does not serve. The request was not applied.</summary>
    public static object Refusal { get; } = new[] { RefusalTag };

    public static byte[] Wrap(int slot, ReadOnlySpan<byte> payload) =>
        [ApplicationTag, (byte)slot, (byte)(slot >> 8), .. payload];

    /// <summary>Returns the slot in an envelope; null if the bytes are not an envelope.</summary>
    public static int? SlotOf(ReadOnlySpan<byte> bytes) =>
        bytes is [ApplicationTag, _, _, ..] ? BinaryPrimitives.ReadUInt16LittleEndian(bytes[1..]) : null;

    /// <summary>Returns whether a command controls the partition itself, or is an operator's command for one slot.</summary>
    public static bool RequiresOperator(IStateMachine inner, ReadOnlySpan<byte> command, ReadOnlySpan<byte> extensions) =>
        SlotOf(extensions) is null || (inner is IOperatorRule rule && rule.RequiresOperator(command, extensions[Length..]));

    public static byte[] WrapQuery(int slot, EncodedPayload query) => Wrap(slot, [(byte)query.Format, .. query.Bytes.Span]);

    public static EncodedPayload PayloadOfQuery(ReadOnlyMemory<byte> bytes) =>
        new((PayloadFormat)bytes.Span[Length], bytes[(Length + 1)..]);

    public static object QueryOf(ReadOnlyMemory<byte> bytes, PayloadCodec codec) =>
        codec.Decode(PayloadOfQuery(bytes))
        ?? throw new InvalidDataException("the query is null");

    public static object? WrapResult(object? result) =>
        BytesOf(result) is { } bytes ? (byte[])[ApplicationTag, .. bytes.Span] : result;

    public static object? ResultOf(object? wrapped) => BytesOf(wrapped) is { IsEmpty: false } bytes ? bytes[1..] : wrapped;

    public static bool IsRefusal(object? wrapped) => BytesOf(wrapped) is { Span: [RefusalTag] };

    public static ReadOnlyMemory<byte>? BytesOf(object? payload) => payload switch
    {
        byte[] bytes => bytes,
        ReadOnlyMemory<byte> bytes => bytes,
        Memory<byte> bytes => bytes,
        _ => default(ReadOnlyMemory<byte>?),
    };
}
