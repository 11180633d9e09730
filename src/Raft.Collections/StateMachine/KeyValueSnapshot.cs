using System.Buffers;
using System.Buffers.Binary;
using Raft.Actors.Protocol.Stored;

namespace Raft.Collections.StateMachine;

/// <summary>
/// A point-in-time snapshot of the key-value store. The first block holds "RKV", the format version, the number of
/// entries, the quota and the clock. The other blocks hold whole entries (version, expiry or 0, key and value) in key order.
/// </summary>
/// <param name="entries">The entries.</param>
/// <param name="quota">The quota, in bytes.</param>
/// <param name="minVersion">The version that is written for older entries.</param>
/// <param name="clock">The clock by which keys expire.</param>
internal sealed class KeyValueSnapshot(ImmutableSortedSet<KeyValueEntry> entries, long quota, long minVersion, KeyClock clock)
    : ICanonicalSnapshot
{
    public const int HeaderBytes = 4 + (4 * sizeof(long));
    public const int EntryHeaderBytes = sizeof(long) + sizeof(int) + sizeof(int) + sizeof(long);

    private const int BlockBytes = 64 * 1024;

    public static byte FormatVersion => StoredFormats.Keys.Written;

    public static ReadOnlySpan<byte> Magic => "RKV"u8;

    /// <inheritdoc />
    public string Format => $"key-value/{FormatVersion}";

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

    private static void Write(ArrayBufferWriter<byte> block, KeyValueEntry entry)
    {
        var header = block.GetSpan(EntryHeaderBytes);
        BinaryPrimitives.WriteInt64LittleEndian(header, entry.Version);
        BinaryPrimitives.WriteInt32LittleEndian(header[8..], entry.Key.Length);
        BinaryPrimitives.WriteInt32LittleEndian(header[12..], entry.Value.Length);
        BinaryPrimitives.WriteInt64LittleEndian(header[16..], (entry as ExpiringEntry)?.ExpiresAt ?? 0);
        block.Advance(EntryHeaderBytes);
        block.Write(entry.Key.Span);
        block.Write(entry.Value.Span);
    }

    private void WriteHeader(ArrayBufferWriter<byte> block)
    {
        var header = block.GetSpan(HeaderBytes);
        Magic.CopyTo(header);
        header[3] = FormatVersion;
        BinaryPrimitives.WriteInt64LittleEndian(header[4..], entries.Count);
        BinaryPrimitives.WriteInt64LittleEndian(header[12..], quota);
        BinaryPrimitives.WriteInt64LittleEndian(header[20..], clock.Now);
        BinaryPrimitives.WriteInt64LittleEndian(header[28..], clock.LogTime);
        block.Advance(HeaderBytes);
    }
}
