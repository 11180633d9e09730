using Raft.Tables.Rows;
using Raft.Tables.Transactions;

namespace Raft.Tables.Serving;

/// <summary>
/// The writes that the leader has evaluated but not applied. The next handler sees them, and queries never do.
/// </summary>
internal sealed class PendingWrites
{
    private const int MessageOverhead = 1024;

    private readonly RowTree _writes = new();

    /// <summary>The memory that they add to the rows, in bytes.</summary>
    public long Growth { get; private set; }

    /// <summary>The approximate memory that their messages will take, in bytes.</summary>
    public long MessageBytes { get; private set; }

    /// <summary>Returns the rows as they will be after these transactions.</summary>
    public IRowReader GetRows(AppliedRows applied) => new RowOverlay(_writes, applied.Reader);

    /// <summary>Adds a transaction's writes, until the result is disposed. Dispose the results in the same order.</summary>
    public IDisposable Add(LoggedEvaluation evaluation)
    {
        foreach (var row in evaluation.Writes)
        {
            _writes.Put(row);
            MessageBytes += MeasureMessage(row);
        }

        Growth += evaluation.Growth;
        return new Pending(this, evaluation.Writes, evaluation.Growth);
    }

    private static int MeasureMessage(StoredRow row) =>
        RowKeys.KindOf(row.KeySpan) == RowKind.Outbox && !row.IsTombstone ? row.Length + MessageOverhead : 0;

    private void Remove(Pending applied)
    {
        foreach (var row in applied.Writes)
        {
            MessageBytes -= MeasureMessage(row);

            // A later transaction may have written the same key.
            if (_writes.Find(row.KeySpan)?.IsSameInstance(row) == true)
            {
                _writes.Delete(row.KeySpan);
            }
        }

        Growth -= applied.Growth;
    }

    private sealed record Pending(PendingWrites Owner, StoredRow[] Writes, long Growth) : IDisposable
    {
        public void Dispose() => Owner.Remove(this);
    }
}
