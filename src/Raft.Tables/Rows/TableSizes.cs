using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Raft.Tables.Rows;

/// <summary>Counts each table's rows and their memory as they are applied, so that an operator's query scans nothing.</summary>
internal sealed class TableSizes
{
    // A state has few tables, and comparing their prefixes allocates nothing.
    private readonly List<(byte[] Prefix, long Rows, long Bytes)> _tables = [];

    public IEnumerable<(string Name, long Rows, long Bytes)> All => _tables
        .Where(static table => table.Rows > 0)
        .Select(static table => (RowKeys.TableOf(table.Prefix), table.Rows, table.Bytes));

    /// <summary>Whether any table has a row. The root row does not count.</summary>
    public bool HasTableRows => _tables.Exists(static table => table.Rows > 0 && table.Prefix[0] == (byte)RowKind.Table);

    /// <summary>The memory of the rows of messages and their attempts, in bytes.</summary>
    public long OutboxBytes { get; private set; }

    public long CountRows(byte[] prefix) => _tables.Find(table => table.Prefix.AsSpan().SequenceEqual(prefix)).Rows;

    public void Add(StoredRow row) => Count(row.KeySpan, row.MemoryBytes, sign: 1);

    public void Remove(ReadOnlySpan<byte> key, int bytes) => Count(key, bytes, sign: -1);

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void Count(ReadOnlySpan<byte> key, int bytes, int sign)
    {
        var prefix = RowKeys.TablePrefixOf(key);
        if (prefix.IsEmpty)
        {
            OutboxBytes += RowKeys.KindOf(key) is RowKind.Outbox or RowKind.Attempts ? sign * bytes : 0;
            return;
        }

        foreach (ref var table in CollectionsMarshal.AsSpan(_tables))
        {
            if (prefix.SequenceEqual(table.Prefix))
            {
                table.Rows += sign;
                table.Bytes += sign * bytes;
                return;
            }
        }

        _tables.Add((prefix.ToArray(), sign, sign * bytes));
    }
}
