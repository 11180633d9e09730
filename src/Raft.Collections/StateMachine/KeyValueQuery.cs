using Raft.Actors.Protocol.Primitives;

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

    /// <summary>Lists the keys with a prefix, including their values and their times to live.</summary>
    Range = 6,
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
    private const byte FormatVersion = 2;

    // COMPAT(0.4.0): its servers give a page a time only for this limit, which each release lowers to its maximum.
    private const int TimedPageLimit = KeyValueLimits.MaxListedKeys + 1;

    // COMPAT(0.4.0): its servers refuse another field, but take this bit of the limit for their maximum, so cut their result.
    private const int DeadlinesFlag = 1 << 20;

    /// <summary>The <see cref="KeyValueQueryResult.Page.Time"/> of the last page that named its overdue keys.</summary>
    public long? Since { get; init; }

    /// <summary>Whether a range has the real time and each key's deadline, if the store knows them.</summary>
    public bool WantsDeadlines { get; init; }

    public static KeyValueQuery Get(ReadOnlyMemory<byte> key) => new(KeyValueQueryKind.Get, key);

    public static KeyValueQuery Count() => new(KeyValueQueryKind.Count, default);

    public static KeyValueQuery Usage() => new(KeyValueQueryKind.Usage, default);

    public static KeyValueQuery List(ReadOnlyMemory<byte> prefix, ReadOnlyMemory<byte> after, int limit) =>
        new(KeyValueQueryKind.List, prefix, after, limit);

    public static KeyValueQuery Page(ReadOnlyMemory<byte> prefix, ReadOnlyMemory<byte> after) =>
        new(KeyValueQueryKind.Page, prefix, after, TimedPageLimit);

    public static KeyValueQuery Range(ReadOnlyMemory<byte> prefix, ReadOnlyMemory<byte> after, int limit) =>
        new(KeyValueQueryKind.Range, prefix, after, limit);

    public byte[] Encode()
    {
        var writer = new WireWriter(0);
        writer.Byte(FormatVersion);
        writer.Byte((byte)Kind);
        writer.Bytes(Key.Span);
        writer.Bytes(After.Span);
        writer.Signed(WantsDeadlines ? Limit | DeadlinesFlag : Limit);
        if (Since is { } since)
        {
            writer.Index(since);
        }

        return writer.ToArray();
    }

    /// <summary>Decodes a query.</summary>
    /// <exception cref="FormatException">
    /// The bytes are not a valid query. Throwing is safe: a query changes nothing, and the error is returned to the client.
    /// </exception>
    public static KeyValueQuery Decode(ReadOnlyMemory<byte> bytes) => KeyValueFields.ReadOrDefault(bytes, FormatVersion, Read)
        ?? throw new FormatException($"the query ({bytes.Length} bytes) is not a valid key-value store query");

    private static KeyValueQuery? Read(ref WireReader reader)
    {
        var kind = (KeyValueQueryKind)reader.Byte();
        var key = reader.Bytes(0, KeyValueLimits.MaxKeyBytes);
        var after = reader.Bytes(0, KeyValueLimits.MaxKeyBytes);
        var limit = reader.SignedInt();
        long? since = kind == KeyValueQueryKind.Page && reader.Remaining > 0 ? reader.Index() : null;
        var wantsDeadlines = kind == KeyValueQueryKind.Range && limit is >= DeadlinesFlag and < 2 * DeadlinesFlag;
        var query = new KeyValueQuery(kind, key, after, wantsDeadlines ? limit - DeadlinesFlag : limit);
        return Enum.IsDefined(kind) && limit >= 0 ? query with { Since = since, WantsDeadlines = wantsDeadlines } : null;
    }
}
