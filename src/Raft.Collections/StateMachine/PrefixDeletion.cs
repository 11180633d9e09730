using Raft.Actors.Protocol.Primitives;

namespace Raft.Collections.StateMachine;

/// <summary>
/// The command that deletes the keys with a prefix atomically. A watch gets all of them in one message, so it deletes at most
/// <see cref="KeyValueLimits.MaxTransactionKeys"/> keys of <see cref="KeyValueLimits.MaxPageBytes"/> in total. The layout is:
/// format version, <see cref="Kind"/>, and the properties in order.
/// </summary>
/// <param name="Prefix">The prefix, which is not empty.</param>
/// <param name="AllowsPart">Whether the first keys are deleted if more match. Otherwise the command then changes nothing.</param>
internal sealed record PrefixDeletion(ReadOnlyMemory<byte> Prefix, bool AllowsPart = false)
{
    // Stored in the byte where a single command has its KeyValueCommandKind.
    private const byte Kind = 132;

    public static bool IsCommand(ReadOnlySpan<byte> bytes) => KeyValueCommandCodec.Is(Kind, bytes);

    /// <summary>Decodes a command, or returns null if the bytes are none.</summary>
    public static PrefixDeletion? Decode(ReadOnlyMemory<byte> bytes) => KeyValueFields.ReadOrDefault(
        bytes, KeyValueCommandCodec.FormatVersion,
        static (ref reader) => reader.Byte() == Kind ? new PrefixDeletion(reader.Key(), reader.Bool()) : null);

    public byte[] Encode()
    {
        var writer = new WireWriter(Prefix.Length + 8);
        writer.Byte(KeyValueCommandCodec.FormatVersion);
        writer.Byte(Kind);
        writer.Bytes(Prefix.Span);
        writer.Bool(AllowsPart);
        return writer.ToArray();
    }
}
