namespace Raft.Collections.StateMachine;

/// <summary>The kind of a query. The numeric values are part of the query format.</summary>
internal enum KeyValueQueryKind : byte
{
    /// <summary>Reads one key's value.</summary>
    Get = 1,

    /// <summary>Counts the keys.</summary>
    Count = 2,

    /// <summary>Lists the keys with a prefix.</summary>
    List = 3,

    /// <summary>Lists the keys with a prefix, including their values.</summary>
    Page = 4,

    /// <summary>Reads the usage and the quota.</summary>
    Usage = 5,
}

/// <summary>A query of the key-value state machine.</summary>
/// <param name="Kind">The kind of query.</param>
/// <param name="Key">The key, or the prefix to list, which may be empty.</param>
/// <param name="After">The key after which a list starts; empty to start at the first key.</param>
/// <param name="Limit">The maximum number of keys to list.</param>
internal readonly record struct KeyValueQuery(
    KeyValueQueryKind Kind,
    ReadOnlyMemory<byte> Key,
    ReadOnlyMemory<byte> After = default,
    int Limit = 0)
{
    private const byte FormatVersion = 1;

    public static KeyValueQuery Get(ReadOnlyMemory<byte> key) => new(KeyValueQueryKind.Get, key);

    public static KeyValueQuery Count() => new(KeyValueQueryKind.Count, default);

    public static KeyValueQuery Usage() => new(KeyValueQueryKind.Usage, default);

    public static KeyValueQuery List(ReadOnlyMemory<byte> prefix, ReadOnlyMemory<byte> after, int limit) =>
        new(KeyValueQueryKind.List, prefix, after, limit);

    public static KeyValueQuery Page(ReadOnlyMemory<byte> prefix, ReadOnlyMemory<byte> after) =>
        new(KeyValueQueryKind.Page, prefix, after, KeyValueLimits.MaxListedKeys);

    public byte[] Encode()
    {
        var bytes = new byte[2 + ByteWriter.SizeOf(Key.Span) + ByteWriter.SizeOf(After.Span) + sizeof(int)];
        var writer = new ByteWriter(bytes);
        writer.WriteByte(FormatVersion);
        writer.WriteByte((byte)Kind);
        writer.WriteBytes(Key.Span);
        writer.WriteBytes(After.Span);
        writer.WriteInt32(Limit);
        return bytes;
    }

    /// <summary>Decodes a query.</summary>
    /// <exception cref="FormatException">
    /// The bytes are not a valid query. Throwing is safe: a query changes nothing, and the error is returned to the client.
    /// </exception>
    public static KeyValueQuery Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        return reader.TryReadByte(out var format) && format == FormatVersion
            && reader.TryReadByte(out var kind)
            && kind is >= (byte)KeyValueQueryKind.Get and <= (byte)KeyValueQueryKind.Usage
            && reader.TryReadBytes(0, KeyValueLimits.MaxKeyBytes, out var key)
            && reader.TryReadBytes(0, KeyValueLimits.MaxKeyBytes, out var after)
            && reader.TryReadInt32(out var limit) && limit >= 0
            && reader.AtEnd
                ? new KeyValueQuery((KeyValueQueryKind)kind, key, after, limit)
                : throw new FormatException($"the query ({bytes.Length} bytes) is not a valid key-value store query");
    }
}
