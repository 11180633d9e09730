using System.Buffers.Binary;
using System.Text;
using Raft.Tables.Json;
using Raft.Tables.Releases;
using Raft.Tables.Rows;
using Raft.Tables.Tables;
using Raft.TestKit.Checking;

namespace Raft.TestKit.Transactions;

/// <summary>Recomputes a state's counts and indexes from its rows. No hash finds a wrong one: all replicas have it.</summary>
internal static class TableAudit
{
    private const string Rule = "an index or a count does not match its rows";

    /// <exception cref="StateDamagedException">A row is damaged.</exception>
    public static CheckFailure? FindMismatch(TypedStateMachine machine, string location, string build = "")
    {
        var store = machine.Rows.Store;
        using var view = store.TakeView();
        var rows = view.Read().ToLookup(static row => RowKeys.KindOf(row.Verify().KeySpan));
        if ((FindWrongCount(rows) ?? FindWrongEntry(rows)) is { } mismatch)
        {
            return new CheckFailure(Rule, location, [mismatch], CheckFailure.LibraryBug);
        }

        // A state that was just created or loaded has no check yet.
        var check = machine.Rows.Check ?? machine.CreateCheck(build);
        var wrong = machine.Schema.Tables.SelectMany(table => FindWrongValues(check, table, table.Schemas.GetDefaults(store)));
        return wrong.FirstOrDefault() is { } value
            ? new CheckFailure(Rule, location, [value], "An index's function must depend only on what its row stores.")
            : null;
    }

    public static string Describe(StoredRow? row) => row is { } found
        ? $"{RowKeys.KindOf(found.KeySpan)} {Escape(found.Key[1..])} = {Escape(found.Value)}"
        : "no row";

    private static string Escape(ReadOnlyMemory<byte> bytes) =>
        string.Concat(bytes.ToArray().Select(static value => value is >= 0x20 and < 0x7F ? $"{(char)value}" : $"\\x{value:x2}"));

    private static int EndOfTableName(StoredRow row) => row.KeySpan.IndexOf((byte)0);

    private static string? FindWrongCount(ILookup<RowKind, StoredRow> rows)
    {
        var actual = rows[RowKind.Table].CountBy(static row => Encoding.UTF8.GetString(row.KeySpan[1..EndOfTableName(row)]))
            .ToDictionary();
        var stored = rows[RowKind.Count].ToDictionary(
            static row => Encoding.UTF8.GetString(row.KeySpan[1..]),
            static row => BinaryPrimitives.ReadInt32LittleEndian(row.Value.Span));
        return actual.Keys.Union(stored.Keys)
            .Where(table => actual.GetValueOrDefault(table) != stored.GetValueOrDefault(table))
            .Select(table => $"{table} has {actual.GetValueOrDefault(table)} rows, but counts {stored.GetValueOrDefault(table)}")
            .FirstOrDefault();
    }

    /// <summary>Compares the entries with the index keys that the rows list. That needs no release's code.</summary>
    private static string? FindWrongEntry(ILookup<RowKind, StoredRow> rows)
    {
        var entries = rows[RowKind.Index].ToDictionary(static entry => Convert.ToHexString(entry.KeySpan));
        foreach (var row in rows[RowKind.Table])
        {
            foreach (var indexKey in RowValue.Decode(row.Value).IndexKeys)
            {
                if (!entries.Remove(Convert.ToHexString([.. indexKey.Span, .. row.KeySpan[(EndOfTableName(row) + 1)..]])))
                {
                    return $"an index lacks {Describe(row)}";
                }
            }
        }

        return entries.Count == 0 ? null : $"no row belongs to {Describe(entries.Values.First())}";
    }

    /// <summary>Runs the functions of the indexes that this server would let a handler use, and reads them as it would.</summary>
    private static IEnumerable<string> FindWrongValues(
        DataCheck check, TableDefinition table, ImmutableDictionary<int, StoredDefaults> defaults)
    {
        var stored = table.Indexes.Where(index => check.FindDelay(table, index) is null);
        foreach (var index in stored.Where(index => check.FindMissingRow(table, index) is null))
        {
            var entries = KeyRange.All.Read(check.Rows, index.Prefix).ToLookup(
                static entry => Convert.ToHexString(IndexDefinition.RowKeyOf(entry)),
                static entry => Convert.ToHexString(entry.KeySpan[..^IndexDefinition.RowKeyOf(entry).Length]));
            var listedRows = 0;
            foreach (var row in KeyRange.All.Read(check.Rows, table.Prefix))
            {
                var listed = entries[Convert.ToHexString(row.KeySpan[table.Prefix.Length..])];
                listedRows += listed.Any() ? 1 : 0;
                var value = RowValue.Decode(row.Value, defaults);
                if (!check.HasFinding(row.KeySpan) && string.Concat(listed) != ComputeKey(table, index, value))
                {
                    yield return $"the index {index.Name} does not list {table.DescribeRow(row.KeySpan)} under its value";
                }
            }

            if (listedRows != entries.Count)
            {
                yield return $"the index {index.Name} lists a row that {table.Name} lacks";
            }
        }
    }

    private static string ComputeKey(TableDefinition table, IndexDefinition index, RowValue row) =>
        string.Concat(index.FindKeys(table.Rows.Read(row)).Select(key => Convert.ToHexString(key.Span)));
}
