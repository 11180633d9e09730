using Raft.Actors.Protocol.Primitives;

namespace Raft.Collections.StateMachine;

/// <summary>Reads the fields that the store's commands, queries and results share, within the store's limits.</summary>
internal static class KeyValueFields
{
    public delegate T Reader<out T>(ref WireReader reader);

    /// <summary>Reads a format version, and then a value that must fill the remaining bytes.</summary>
    /// <returns>The value, or the default of its type if the bytes are malformed.</returns>
    public static T? ReadOrDefault<T>(ReadOnlyMemory<byte> bytes, byte format, Reader<T> read)
    {
        try
        {
            var reader = new WireReader(bytes);
            var value = reader.Byte() == format ? read(ref reader) : default;
            return reader.Remaining == 0 ? value : default;
        }
        catch (MalformedMessageException)
        {
            return default;
        }
    }

    public static ReadOnlyMemory<byte> Key(this ref WireReader reader) => reader.Bytes(1, KeyValueLimits.MaxKeyBytes);

    public static ReadOnlyMemory<byte> Value(this ref WireReader reader) => reader.Bytes(0, KeyValueLimits.MaxValueBytes);

    /// <summary>Reads the milliseconds that a key has left, or null for a permanent key.</summary>
    public static long? TimeLeft(this ref WireReader reader) => reader.Signed() is >= 0 and var left ? left : null;

    public static ReadOnlyMemory<byte> Bytes(this ref WireReader reader, int min, int max)
    {
        var bytes = reader.Bytes();
        return bytes.Length >= min && bytes.Length <= max
            ? bytes
            : throw new MalformedMessageException($"a field has {bytes.Length} bytes instead of {min} to {max}");
    }
}
