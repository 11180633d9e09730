using Raft.Tables.Rows;
using Raft.Tables.Transactions;

namespace Raft.Tables.Serving;

/// <summary>
/// The writes that the leader has evaluated but not applied. The next handler sees them, and queries never do.
/// </summary>
internal sealed class PendingWrites
{
    private const int MessageOverhead = 1024;

    private readonly Dictionary<int, RowTree> _writesBySlot = [];

    /// <summary>The memory that they add to the rows, in bytes.</summary>
    public long Growth { get; private set; }

    /// <summary>The approximate memory that their messages will take, in bytes.</summary>
    public long MessageBytes { get; private set; }

    /// <summary>Returns the rows of a state as they will be after these transactions.</summary>
    public IRowReader GetRows(TransactionTarget target) => _writesBySlot.TryGetValue(target.Slot, out var writes)
        ? new RowOverlay(writes, target.Machine.Rows.Reader)
        : target.Machine.Rows.Reader;

    /// <summary>Adds a transaction's writes, until the result is disposed. Dispose the results in the same order.</summary>
    public IDisposable Add(int slot, LoggedEvaluation evaluation)
    {
        if (!_writesBySlot.TryGetValue(slot, out var writes))
        {
            writes = new RowTree();
            _writesBySlot.Add(slot, writes);
        }

        foreach (var row in evaluation.Writes)
        {
            writes.Put(row);
            MessageBytes += MeasureMessage(row);
        }

        Growth += evaluation.Growth;
        return new Pending(this, writes, evaluation.Writes, evaluation.Growth);
    }

    private static int MeasureMessage(StoredRow row) =>
        RowKeys.KindOf(row.KeySpan) == RowKind.Outbox && !row.IsTombstone ? row.Length + MessageOverhead : 0;

    private void Remove(Pending applied)
    {
        foreach (var row in applied.Writes)
        {
            MessageBytes -= MeasureMessage(row);

            // A later transaction may have written the same key.
            if (applied.Store.Find(row.KeySpan)?.IsSameInstance(row) == true)
            {
                applied.Store.Delete(row.KeySpan);
            }
        }

        Growth -= applied.Growth;
    }

    private sealed record Pending(PendingWrites Owner, RowTree Store, StoredRow[] Writes, long Growth) : IDisposable
    {
        public void Dispose() => Owner.Remove(this);
    }
}
