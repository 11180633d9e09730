namespace Raft.Collections.StateMachine;

/// <summary>The result of a <see cref="KeyValueQuery"/>.</summary>
internal abstract record KeyValueQueryResult
{
    private const byte FormatVersion = 1;
    private const byte ValueKind = 1;
    private const byte CountKind = 2;
    private const byte KeysKind = 3;
    private const byte PageKind = 4;
    private const byte UsageKind = 5;

    private KeyValueQueryResult()
    {
    }

    /// <summary>The result of a get query.</summary>
    /// <param name="Version">The key's version, or 0 if the key does not exist.</param>
    /// <param name="Bytes">The key's value.</param>
    public sealed record Value(long Version, ReadOnlyMemory<byte> Bytes) : KeyValueQueryResult
    {
        public bool Exists => Version > 0;
    }

    /// <summary>The result of a count query.</summary>
    /// <param name="KeyCount">The number of keys.</param>
    /// <param name="Bytes">The total size of all keys and values.</param>
    public sealed record Count(long KeyCount, long Bytes) : KeyValueQueryResult;

    /// <summary>The result of a usage query.</summary>
    /// <param name="KeyCount">The number of keys.</param>
    /// <param name="UsedBytes">The bytes that count toward the quota: keys, values and the overhead of each entry.</param>
    /// <param name="QuotaBytes">The quota.</param>
    public sealed record Usage(long KeyCount, long UsedBytes, long QuotaBytes) : KeyValueQueryResult;

    /// <summary>The result of a list query.</summary>
    /// <param name="Entries">The keys and their versions, ordered by key bytes.</param>
    /// <param name="Truncated">Whether more keys follow.</param>
    public sealed record KeyList(ImmutableArray<ListedKey> Entries, bool Truncated) : KeyValueQueryResult;

    /// <summary>The result of a page query.</summary>
    /// <param name="Entries">The entries, ordered by key bytes.</param>
    /// <param name="Truncated">Whether more entries follow.</param>
    /// <param name="LastCommand">
    /// The last index that this server has published to its change feed. The read's own index may belong to an entry without
    /// a command, which a watcher would wait for forever.
    /// </param>
    public sealed record Page(ImmutableArray<KeyValueEntry> Entries, bool Truncated, long LastCommand) : KeyValueQueryResult;

    public byte[] Encode()
    {
        var size = 2 + this switch
        {
            Value value => sizeof(long) + ByteWriter.SizeOf(value.Bytes.Span),
            Count => sizeof(long) + sizeof(long),
            Usage => 3 * sizeof(long),
            KeyList keys => 1 + sizeof(int) + keys.Entries.Sum(static entry => sizeof(long) + ByteWriter.SizeOf(entry.Key.Span)),
            Page page => 1 + sizeof(long) + page.Entries.Sum(static entry =>
                sizeof(long) + ByteWriter.SizeOf(entry.Key.Span) + ByteWriter.SizeOf(entry.Value.Span)),
            _ => throw new NotSupportedException(GetType().Name),
        };
        var bytes = new byte[size];
        var writer = new ByteWriter(bytes);
        writer.WriteByte(FormatVersion);
        switch (this)
        {
            case Value value:
                writer.WriteByte(ValueKind);
                writer.WriteInt64(value.Version);
                writer.WriteBytes(value.Bytes.Span);
                break;
            case Count count:
                writer.WriteByte(CountKind);
                writer.WriteInt64(count.KeyCount);
                writer.WriteInt64(count.Bytes);
                break;
            case Usage usage:
                writer.WriteByte(UsageKind);
                writer.WriteInt64(usage.KeyCount);
                writer.WriteInt64(usage.UsedBytes);
                writer.WriteInt64(usage.QuotaBytes);
                break;
            case KeyList keys:
                writer.WriteByte(KeysKind);
                writer.WriteByte(keys.Truncated ? (byte)1 : (byte)0);
                writer.WriteInt32(keys.Entries.Length);
                foreach (var entry in keys.Entries)
                {
                    writer.WriteInt64(entry.Version);
                    writer.WriteBytes(entry.Key.Span);
                }

                break;
            case Page page:
                writer.WriteByte(PageKind);
                writer.WriteByte(page.Truncated ? (byte)1 : (byte)0);
                writer.WriteInt64(page.LastCommand);
                foreach (var entry in page.Entries)
                {
                    writer.WriteInt64(entry.Version);
                    writer.WriteBytes(entry.Key.Span);
                    writer.WriteBytes(entry.Value.Span);
                }

                break;
        }

        return bytes;
    }

    /// <summary>Decodes a query result, or returns null if the bytes are malformed.</summary>
    public static KeyValueQueryResult? Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        if (!reader.TryReadByte(out var format) || format != FormatVersion || !reader.TryReadByte(out var kind))
        {
            return null;
        }

        KeyValueQueryResult? result = null;
        switch (kind)
        {
            case ValueKind when reader.TryReadInt64(out var version)
                && reader.TryReadBytes(0, KeyValueLimits.MaxValueBytes, out var value):
                result = new Value(version, value);
                break;
            case CountKind when reader.TryReadInt64(out var count) && reader.TryReadInt64(out var total):
                result = new Count(count, total);
                break;
            case UsageKind when reader.TryReadInt64(out var count) && reader.TryReadInt64(out var used)
                && reader.TryReadInt64(out var quota):
                result = new Usage(count, used, quota);
                break;
            case KeysKind when reader.TryReadByte(out var truncated) && truncated <= 1
                && reader.TryReadInt32(out var length) && length is >= 0 and <= KeyValueLimits.MaxListedKeys:
                result = ReadKeys(ref reader, length, truncated == 1);
                break;
            case PageKind when reader.TryReadByte(out var truncated) && truncated <= 1 && reader.TryReadInt64(out var last):
                result = ReadPage(ref reader, truncated == 1, last);
                break;
        }

        return reader.AtEnd ? result : null;
    }

    private static Page? ReadPage(ref ByteReader reader, bool truncated, long lastCommand)
    {
        var entries = ImmutableArray.CreateBuilder<KeyValueEntry>();
        while (!reader.AtEnd)
        {
            if (!reader.TryReadInt64(out var version)
                || !reader.TryReadBytes(1, KeyValueLimits.MaxKeyBytes, out var key)
                || !reader.TryReadBytes(0, KeyValueLimits.MaxValueBytes, out var value))
            {
                return null;
            }

            entries.Add(new KeyValueEntry(key, value, version));
        }

        return new Page(entries.ToImmutable(), truncated, lastCommand);
    }

    private static KeyList? ReadKeys(ref ByteReader reader, int length, bool truncated)
    {
        var entries = ImmutableArray.CreateBuilder<ListedKey>();
        for (var i = 0; i < length; i++)
        {
            if (!reader.TryReadInt64(out var version) || !reader.TryReadBytes(1, KeyValueLimits.MaxKeyBytes, out var key))
            {
                return null;
            }

            entries.Add(new ListedKey(key, version));
        }

        return new KeyList(entries.ToImmutable(), truncated);
    }
}

/// <summary>A key and its version in the result of a list query.</summary>
internal readonly record struct ListedKey(ReadOnlyMemory<byte> Key, long Version);
