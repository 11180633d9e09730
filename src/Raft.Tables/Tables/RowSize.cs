using Raft.Tables.Rows;

namespace Raft.Tables.Tables;

/// <summary>An import or a backfill writes a row with all of its index entries, so they must fit in one transaction.</summary>
internal static class RowSize
{
    // The checksums and lengths of a row or an entry.
    private const int Overhead = 16;

    // For the transaction's other writes, such as the table's count and the writer's stamp.
    private const int Reserve = 1024;

    /// <summary>Returns the bytes that write a row and all of its entries, and delete those that it no longer has.</summary>
    public static long Measure(int keyLength, RowValue row, ReadOnlySpan<ReadOnlyMemory<byte>> oldIndexKeys)
    {
        long bytes = Overhead + keyLength + row.Json.Length;
        foreach (var indexKey in row.IndexKeys)
        {
            // Both the row and the entry hold the index key.
            bytes += Overhead + keyLength + (2 * indexKey.Length);
        }

        foreach (var indexKey in oldIndexKeys)
        {
            bytes += row.HasIndexKey(indexKey) ? 0 : Overhead + keyLength + indexKey.Length;
        }

        return bytes;
    }

    /// <summary>Returns the memory that a row and its entries gain when it gets the keys of this release's indexes.</summary>
    public static long MeasureGrowth(TableDefinition table, StoredRow row, RowValue stored, ReadOnlyMemory<byte>[] indexKeys)
    {
        var declared = Array.FindAll(indexKeys, key => table.FindIndex(key.Span) is not null);
        if (indexKeys == stored.IndexKeys && declared.Length == indexKeys.Length)
        {
            return 0;
        }

        var next = StoredRow.Of(row.KeySpan, (stored with { IndexKeys = declared }).Encode());
        return next.MemoryBytes - row.MemoryBytes + declared.Sum(MeasureEntry) - stored.IndexKeys.Sum(MeasureEntry);

        long MeasureEntry(ReadOnlyMemory<byte> key) =>
            IndexDefinition.CreateEntry(key.Span, row.KeySpan[table.Prefix.Length..]).MemoryBytes;
    }

    /// <exception cref="NotSupportedException">A transaction has no room for a row of this size.</exception>
    public static void RequireFit(long bytes, long maxBytes)
    {
        if (bytes + Reserve > maxBytes)
        {
            throw new NotSupportedException(
                $"writing it with all of its index entries takes {bytes + Reserve} bytes, but the limit is {maxBytes} "
                + "(raft.transactions.max-bytes); split the row, or index fewer or shorter values");
        }
    }
}
