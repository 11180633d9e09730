using Raft.Actors.Serialization.Schemas;
using Raft.Tables.Json;
using Raft.Tables.Rows;
using Raft.Tables.Tables;

namespace Raft.Tables.Releases;

/// <summary>
/// The next rows of a data check's scan. The scan checks them from the first on, and spare threads from the last back, until they
/// meet. The scan never waits for those threads, so it finds and reports a row that hangs or fails as it would without them.
/// </summary>
internal sealed class CheckBlock
{
    // So many simple rows take a millisecond or two, which is worth waking a thread.
    private const int MaxRows = 512;
    private const int MaxBytes = 256 * 1024;

    private readonly List<StoredRow> _rows = [];
    private readonly TableDefinition _table;
    private readonly ImmutableDictionary<int, StoredDefaults> _defaults;
    private readonly long _maxTransactionBytes;
    private readonly PassedRow?[] _passed;

    // The rows from the first of these positions up to the second are nobody's yet.
    private volatile int _front;
    private int _back;

    /// <param name="store">The state. A verdict holds as long as its row's bytes and the table's defaults do.</param>
    /// <param name="table">The table.</param>
    /// <param name="first">The row that the scan has reached.</param>
    /// <param name="maxRows">A further limit on the number of rows.</param>
    /// <param name="maxTransactionBytes">The size limit of the transaction that will store a row.</param>
    public CheckBlock(IRowStore store, TableDefinition table, StoredRow first, int maxRows, long maxTransactionBytes)
    {
        _table = table;
        _defaults = table.Schemas.GetDefaults(store);
        _maxTransactionBytes = maxTransactionBytes;
        using var view = store.TakeView();
        using var rows = view.ReadRange(KeyRange.All.Below(table.Prefix).StartingAt(first.Key.ToArray())).GetEnumerator();
        for (var bytes = 0L; !IsFull && rows.MoveNext();)
        {
            _rows.Add(rows.Current);
            bytes += rows.Current.Length;
            IsFull = _rows.Count == Math.Min(maxRows, MaxRows) || bytes >= MaxBytes;
        }

        _passed = new PassedRow?[_rows.Count];
        _back = _rows.Count;
    }

    /// <summary>Whether it ends at a limit. The last rows of a table, or a small one, are not worth another thread.</summary>
    public bool IsFull { get; }

    public bool HasUnclaimedRows => _front < Volatile.Read(ref _back);

    public bool HasDefaultsOf(IRowReader store) => _table.Schemas.GetDefaults(store) == _defaults;

    public bool IsNext(StoredRow row) => _front < _rows.Count && _rows[_front].HasSameBytes(row);

    /// <summary>Returns the verdict of the next row, and checks it unless a spare thread has passed it.</summary>
    public RowVerdict CheckNext(StateSchema schema)
    {
        var position = _front++;
        return Volatile.Read(ref _passed[position])?.Verdict ?? Check(schema, position);
    }

    /// <summary>Runs on a spare thread, with the declarations of an instance of the state machine that no other uses.</summary>
    public void CheckFromEnd(StateSchema schema)
    {
        using var culture = InvariantCultureScope.Enter();
        while (Interlocked.Decrement(ref _back) is var position && position >= _front)
        {
            // A finding refers to the indexes of this thread's instance, so the scan repeats that check.
            if (Check(schema, position) is { Finding: null } verdict)
            {
                Volatile.Write(ref _passed[position], new PassedRow(verdict));
            }
        }
    }

    /// <summary>Lets the spare threads end.</summary>
    public void Close() => Volatile.Write(ref _back, 0);

    private RowVerdict Check(StateSchema schema, int position) =>
        RowCheck.Run(schema, _defaults, _rows[position], _maxTransactionBytes);

    private sealed record PassedRow(RowVerdict Verdict);
}
