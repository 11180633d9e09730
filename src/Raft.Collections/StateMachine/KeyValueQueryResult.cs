using Raft.Actors.Protocol.Primitives;

namespace Raft.Collections.StateMachine;

/// <summary>The result of a <see cref="KeyValueQuery"/>.</summary>
internal abstract record KeyValueQueryResult
{
    private const byte FormatVersion = 3;
    private const byte ValueKind = 1;
    private const byte CountKind = 2;
    private const byte KeysKind = 3;
    private const byte PageKind = 4;
    private const byte UsageKind = 5;
    private const byte RangeKind = 6;
    private const byte TimedPageKind = 7;
    private const byte DatedRangeKind = 8;

    private KeyValueQueryResult()
    {
    }

    /// <summary>The result of a get query.</summary>
    /// <param name="Version">The key's version, or 0 if the key does not exist.</param>
    /// <param name="Bytes">The key's value.</param>
    public sealed record Value(long Version, ReadOnlyMemory<byte> Bytes) : KeyValueQueryResult
    {
        public bool Exists => Version > 0;

        /// <summary>The milliseconds that the key has left; null if it is permanent.</summary>
        public long? TimeToLive { get; init; }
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
    public sealed record Page(ImmutableArray<KeyValueEntry> Entries, bool Truncated, long LastCommand) : KeyValueQueryResult
    {
        /// <summary>The <see cref="KeyClock.Elapsed"/> of the read; null if a key exists until it has been deleted.</summary>
        public long? Time { get; init; }

        /// <summary>
        /// The keys that have become absent since the previous page, although no change has deleted them yet. A page without a
        /// time has none.
        /// </summary>
        public ImmutableArray<ReadOnlyMemory<byte>> Overdue { get; init; } = [];

        /// <summary>Whether those keys are too many to list, so that the reader must ask for them again.</summary>
        public bool IsOverdueTruncated { get; init; }
    }

    /// <summary>The result of a range query.</summary>
    /// <param name="Entries">The entries, ordered by key bytes.</param>
    /// <param name="Truncated">Whether more entries follow.</param>
    public sealed record Range(ImmutableArray<RangeEntry> Entries, bool Truncated) : KeyValueQueryResult
    {
        /// <summary>The <see cref="KeyClock.RealTime"/> of the read. A result without one has no deadlines either.</summary>
        public long? RealTime { get; init; }
    }

    public byte[] Encode()
    {
        var writer = new WireWriter(0);
        writer.Byte(FormatVersion);
        switch (this)
        {
            case Value value:
                writer.Byte(ValueKind);
                writer.Signed(value.Version);
                writer.Bytes(value.Bytes.Span);
                writer.Signed(value.TimeToLive ?? -1);
                break;
            case Count count:
                writer.Byte(CountKind);
                writer.Signed(count.KeyCount);
                writer.Signed(count.Bytes);
                break;
            case Usage usage:
                writer.Byte(UsageKind);
                writer.Signed(usage.KeyCount);
                writer.Signed(usage.UsedBytes);
                writer.Signed(usage.QuotaBytes);
                break;
            case KeyList keys:
                writer.Byte(KeysKind);
                writer.Bool(keys.Truncated);
                writer.Index(keys.Entries.Length);
                foreach (var entry in keys.Entries)
                {
                    writer.Signed(entry.Version);
                    writer.Bytes(entry.Key.Span);
                    writer.Signed(entry.TimeToLive ?? -1);
                }

                break;
            case Page page:
                WritePage(ref writer, page);
                break;
            case Range range:
                WriteRange(ref writer, range);
                break;
        }

        return writer.ToArray();
    }

    /// <summary>Decodes a query result, or returns null if the bytes are malformed.</summary>
    public static KeyValueQueryResult? Decode(ReadOnlyMemory<byte> bytes) =>
        KeyValueFields.ReadOrDefault(bytes, FormatVersion, Read);

    private static KeyValueQueryResult? Read(ref WireReader reader) => reader.Byte() switch
    {
        ValueKind => new Value(reader.Signed(), reader.Value()) { TimeToLive = reader.TimeLeft() },
        CountKind => new Count(reader.Signed(), reader.Signed()),
        UsageKind => new Usage(reader.Signed(), reader.Signed(), reader.Signed()),
        KeysKind => ReadKeys(ref reader),
        PageKind => ReadPage(ref reader),
        TimedPageKind => ReadTimedPage(ref reader),
        RangeKind => ReadRange(ref reader, realTime: null),
        DatedRangeKind => ReadRange(ref reader, reader.Signed()),
        _ => null,
    };

    private static void WritePage(ref WireWriter writer, Page page)
    {
        writer.Byte(page.Time is null ? PageKind : TimedPageKind);
        if (page.Time is { } time)
        {
            writer.Index(time);
            writer.Bool(page.IsOverdueTruncated);
            writer.Index(page.Overdue.Length);
            foreach (var key in page.Overdue)
            {
                writer.Bytes(key.Span);
            }
        }

        writer.Bool(page.Truncated);
        writer.Signed(page.LastCommand);
        foreach (var entry in page.Entries)
        {
            writer.Signed(entry.Version);
            writer.Bytes(entry.Key.Span);
            writer.Bytes(entry.Value.Span);
        }
    }

    private static Page ReadTimedPage(ref WireReader reader)
    {
        var time = reader.Index();
        var isOverdueTruncated = reader.Bool();
        var overdue = new ReadOnlyMemory<byte>[reader.Count(minimumSize: 2)];
        for (var i = 0; i < overdue.Length; i++)
        {
            overdue[i] = reader.Key();
        }

        return ReadPage(ref reader) with { Time = time, Overdue = [.. overdue], IsOverdueTruncated = isOverdueTruncated };
    }

    private static void WriteRange(ref WireWriter writer, Range range)
    {
        writer.Byte(range.RealTime is null ? RangeKind : DatedRangeKind);
        if (range.RealTime is { } realTime)
        {
            writer.Signed(realTime);
        }

        writer.Bool(range.Truncated);
        foreach (var entry in range.Entries)
        {
            writer.Bytes(entry.Key.Span);
            writer.Bytes(entry.Value.Span);
            writer.Signed(entry.Version);
            writer.Signed(entry.TimeToLive ?? -1);
            if (range.RealTime is not null)
            {
                writer.Signed(entry.Deadline ?? -1);
            }
        }
    }

    private static Range ReadRange(ref WireReader reader, long? realTime)
    {
        var truncated = reader.Bool();
        var entries = ImmutableArray.CreateBuilder<RangeEntry>();
        while (reader.Remaining > 0)
        {
            entries.Add(new RangeEntry(reader.Key(), reader.Value(), reader.Signed(), reader.TimeLeft())
            {
                Deadline = realTime is null ? null : reader.TimeLeft(),
            });
        }

        return new Range(entries.ToImmutable(), truncated) { RealTime = realTime };
    }

    private static Page ReadPage(ref WireReader reader)
    {
        var truncated = reader.Bool();
        var lastCommand = reader.Signed();
        var entries = ImmutableArray.CreateBuilder<KeyValueEntry>();
        while (reader.Remaining > 0)
        {
            var version = reader.Signed();
            entries.Add(new KeyValueEntry(reader.Key(), reader.Value(), version));
        }

        return new Page(entries.ToImmutable(), truncated, lastCommand);
    }

    private static KeyList ReadKeys(ref WireReader reader)
    {
        var truncated = reader.Bool();
        var count = reader.Count(minimumSize: 3);
        var entries = ImmutableArray.CreateBuilder<ListedKey>();
        while (entries.Count < count)
        {
            var version = reader.Signed();
            entries.Add(new ListedKey(reader.Key(), version, reader.TimeLeft()));
        }

        return new KeyList(entries.ToImmutable(), truncated);
    }
}

/// <summary>A key, its version and the milliseconds that it has left, in the result of a list query.</summary>
internal readonly record struct ListedKey(ReadOnlyMemory<byte> Key, long Version, long? TimeToLive = null);

/// <summary>A key, its value, its version and the milliseconds that it has left, in the result of a range query.</summary>
internal readonly record struct RangeEntry(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value, long Version, long? TimeToLive)
{
    /// <inheritdoc cref="KeyClock.DeadlineOf"/>
    public long? Deadline { get; init; }
}
