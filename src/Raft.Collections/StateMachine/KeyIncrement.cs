using System.Globalization;
using System.Text;
using Raft.Actors.Protocol.Primitives;

namespace Raft.Collections.StateMachine;

/// <summary>
/// The command that adds to a key's value, which is a decimal integer as in JSON. An absent key counts as 0. The layout is:
/// format version, <see cref="Kind"/>, the key, and the other properties in order.
/// </summary>
/// <param name="Key">The key.</param>
/// <param name="Delta">The amount to add, which may be negative.</param>
/// <param name="TimeToLive">The milliseconds that the key gets unless it has a time already; 0 for none.</param>
/// <param name="Min">The lowest sum that is stored.</param>
/// <param name="Max">The highest sum that is stored.</param>
internal sealed record KeyIncrement(
    ReadOnlyMemory<byte> Key, long Delta, long TimeToLive = 0, long Min = long.MinValue, long Max = long.MaxValue)
{
    // Stored in the byte where a single command has its KeyValueCommandKind.
    private const byte Kind = 131;

    public static bool IsCommand(ReadOnlySpan<byte> bytes) => KeyValueCommandCodec.Is(Kind, bytes);

    /// <summary>Decodes a command, or returns null if the bytes are none.</summary>
    public static KeyIncrement? Decode(ReadOnlyMemory<byte> bytes) =>
        KeyValueFields.ReadOrDefault(bytes, KeyValueCommandCodec.FormatVersion, static (ref reader) => reader.Byte() == Kind
            ? new KeyIncrement(reader.Key(), reader.Signed(), reader.Signed(), reader.Signed(), reader.Signed())
            : null) is { TimeToLive: >= 0 and <= KeyValueLimits.MaxTimeToLive } increment
            ? increment
            : null;

    /// <summary>Returns the number in a value, or null. An operator's tools may have added a line break.</summary>
    public static long? Parse(ReadOnlySpan<byte> value) =>
        long.TryParse(value, NumberStyles.Integer, CultureInfo.InvariantCulture, out var number) ? number : null;

    public static byte[] Format(long number) => Encoding.ASCII.GetBytes(number.ToString(CultureInfo.InvariantCulture));

    /// <summary>Returns the sum, or null if it is out of range.</summary>
    public long? AddTo(long number) => (Int128)number + Delta is var sum && sum >= Min && sum <= Max ? (long)sum : null;

    public byte[] Encode()
    {
        var writer = new WireWriter(Key.Length + 48);
        writer.Byte(KeyValueCommandCodec.FormatVersion);
        writer.Byte(Kind);
        writer.Bytes(Key.Span);
        writer.Signed(Delta);
        writer.Signed(TimeToLive);
        writer.Signed(Min);
        writer.Signed(Max);
        return writer.ToArray();
    }
}
