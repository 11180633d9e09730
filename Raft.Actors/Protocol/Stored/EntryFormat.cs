using System.Runtime.InteropServices;
using Raft.Actors.Protocol.Primitives;

namespace Raft.Actors.Protocol.Stored;

/// <summary>
/// Serializes consecutive log entries for AppendEntries and the journal. The layout is the count and the first index, then
/// each entry's term, kind, timestamp, clock offset, data and extensions, and its session if the kind's high bit is set. The next
/// bit marks an ordered session. Later indexes are implicit, so the format cannot express gaps. Entry data is opaque.
/// </summary>
internal static class EntryFormat
{
    private const byte WithSession = 0x80;
    private const byte WithOrderedSession = 0xC0;

    // The smallest encoded entry: one byte each for the term, kind, timestamp, clock offset, data format, data length and
    // extensions length.
    private const int MinimumEntrySize = 7;

    /// <summary>Estimates the serialized size of the entries, for sizing the initial buffer.</summary>
    public static int SizeHint(ImmutableArray<LogEntry> entries)
    {
        var size = 64L;
        if (!entries.IsDefault)
        {
            foreach (var entry in entries)
            {
                size += entry.Size;
            }
        }

        return (int)Math.Min(size, 64 * 1024 * 1024);
    }

    /// <summary>Writes the entries.</summary>
    /// <exception cref="ArgumentException">The indexes are not consecutive.</exception>
    public static void Write(ref WireWriter writer, ImmutableArray<LogEntry> entries)
    {
        if (entries.IsDefaultOrEmpty)
        {
            writer.Index(0);
            return;
        }

        writer.Index(entries.Length);
        var index = entries[0].Index;
        writer.Index(index);
        foreach (var entry in entries)
        {
            if (entry.Index != index)
            {
                throw new ArgumentException($"found entry {entry.Index} where entry {index} was expected", nameof(entries));
            }

            index++;
            writer.Index(entry.Term);
            writer.Byte((byte)((byte)entry.Kind | FlagsOf(entry.Session)));
            writer.Signed(entry.Timestamp);
            writer.Signed(EncodeOffset(entry.ClockOffset));
            writer.Payload(entry.Data);
            writer.Bytes(entry.Extensions.Span);
            if (entry.Session is not null)
            {
                SessionFormat.Write(ref writer, entry.Session);
            }
        }
    }

    /// <summary>
    /// Reads entries written by <see cref="Write"/>. Their data and extensions are slices of the input buffer.
    /// </summary>
    public static ImmutableArray<LogEntry> Read(ref WireReader reader)
    {
        var count = reader.Count(MinimumEntrySize);
        if (count == 0)
        {
            return [];
        }

        var first = reader.Index();
        if (first > long.MaxValue - count)
        {
            throw new MalformedMessageException("an entry's index is out of range");
        }

        var entries = new LogEntry[count];
        for (var i = 0; i < count; i++)
        {
            var term = reader.Index();
            var kind = reader.Choice((byte)EntryKind.Transaction, WithOrderedSession, "entry kind", out var flags);
            var timestamp = reader.Signed();
            var clockOffset = DecodeOffset(reader.Signed());
            var data = reader.Payload();
            entries[i] = new LogEntry(first + i, term, (EntryKind)kind, data, reader.Bytes(), timestamp)
            {
                ClockOffset = clockOffset,
                Session = flags switch
                {
                    0 => null,
                    WithSession => SessionFormat.ReadSession(ref reader, isOrdered: false),
                    WithOrderedSession => SessionFormat.ReadSession(ref reader, isOrdered: true),
                    _ => throw new MalformedMessageException($"entry {first + i} is marked as ordered, but has no session"),
                },
            };
        }

        return ImmutableCollectionsMarshal.AsImmutableArray(entries);
    }

    // Zero stands for an unknown offset, so that it takes one byte like the usual ones.
    private static long EncodeOffset(long? offset) => offset >= 0 ? offset.Value + 1 : offset ?? 0;

    private static long? DecodeOffset(long encoded) => encoded switch
    {
        0 => null,
        > 0 => encoded - 1,
        _ => encoded,
    };

    private static byte FlagsOf(CommandSession? session) => session switch
    {
        null => 0,
        { PreviousSequence: null } => WithSession,
        _ => WithOrderedSession,
    };
}
