using System.Buffers;
using System.Buffers.Binary;
using Raft.Actors.Protocol.Stored;

namespace Raft.Collections.StateMachine;

/// <summary>
/// A point-in-time snapshot of the key-value store. The first block holds "RKV", the format version, the number of
/// entries, the quota and the clock. The other blocks hold whole entries (version, expiry or 0, key and value) in key order.
/// From version 5 on, the header ends with the clock's <see cref="ClockOrigin"/>, and an expiry with its kind.
/// </summary>
/// <param name="entries">The entries.</param>
/// <param name="quota">The quota, in bytes.</param>
/// <param name="minVersion">The version that is written for older entries.</param>
/// <param name="clock">The clock by which keys expire.</param>
internal sealed class KeyValueSnapshot(ImmutableSortedSet<KeyValueEntry> entries, long quota, long minVersion, KeyClock clock)
    : ICanonicalSnapshot
{
    private const int BlockBytes = 64 * 1024;

    public static ReadOnlySpan<byte> Magic => "RKV"u8;

    /// <inheritdoc />
    public string Format => $"key-value/{FormatVersion}";

    private bool HasOrigin => clock.Origin is not null;

    private byte FormatVersion => StoredFormats.Keys.WrittenAt(HasOrigin ? GroupLevel.RealTimeExpiry : GroupLevel.First);

    public static int HeaderBytes(bool hasOrigin) => 4 + ((hasOrigin ? 9 : 4) * sizeof(long));

    public static int EntryHeaderBytes(bool hasOrigin) => (2 * sizeof(long)) + (2 * sizeof(int)) + (hasOrigin ? 1 : 0);

    /// <inheritdoc />
    public IEnumerable<ReadOnlyMemory<byte>> Blocks()
    {
        // The buffer grows on demand, because a store may be far smaller than a block.
        var block = new ArrayBufferWriter<byte>();
        WriteHeader(block);
        yield return block.WrittenMemory;
        block.ResetWrittenCount();
        foreach (var entry in entries.Select(stored => stored.AtLeast(minVersion)))
        {
            Write(block, entry);
            if (block.WrittenCount >= BlockBytes)
            {
                yield return block.WrittenMemory;
                block.ResetWrittenCount();
            }
        }

        if (block.WrittenCount > 0)
        {
            yield return block.WrittenMemory;
        }
    }

    /// <inheritdoc />
    public void Dispose()
    {
        // There is nothing to release: the set is garbage-collected.
    }

    private void Write(ArrayBufferWriter<byte> block, KeyValueEntry entry)
    {
        var header = block.GetSpan(EntryHeaderBytes(HasOrigin));
        BinaryPrimitives.WriteInt64LittleEndian(header, entry.Version);
        BinaryPrimitives.WriteInt32LittleEndian(header[8..], entry.Key.Length);
        BinaryPrimitives.WriteInt32LittleEndian(header[12..], entry.Value.Length);
        BinaryPrimitives.WriteInt64LittleEndian(header[16..], entry.Expiry?.At ?? 0);
        if (HasOrigin)
        {
            header[24] = (byte)(entry.Expiry?.Kind ?? default);
        }

        block.Advance(EntryHeaderBytes(HasOrigin));
        block.Write(entry.Key.Span);
        block.Write(entry.Value.Span);
    }

    private void WriteHeader(ArrayBufferWriter<byte> block)
    {
        var header = block.GetSpan(HeaderBytes(HasOrigin));
        Magic.CopyTo(header);
        header[3] = FormatVersion;
        BinaryPrimitives.WriteInt64LittleEndian(header[4..], entries.Count);
        BinaryPrimitives.WriteInt64LittleEndian(header[12..], quota);
        BinaryPrimitives.WriteInt64LittleEndian(header[20..], clock.Now);
        BinaryPrimitives.WriteInt64LittleEndian(header[28..], clock.LogTime);
        if (clock.Origin is var (outages, ofWrites, current))
        {
            BinaryPrimitives.WriteInt64LittleEndian(header[36..], outages);
            BinaryPrimitives.WriteInt64LittleEndian(header[44..], ofWrites.Earliest);
            BinaryPrimitives.WriteInt64LittleEndian(header[52..], ofWrites.Latest);
            BinaryPrimitives.WriteInt64LittleEndian(header[60..], current.Earliest);
            BinaryPrimitives.WriteInt64LittleEndian(header[68..], current.Latest);
        }

        block.Advance(HeaderBytes(HasOrigin));
    }
}
