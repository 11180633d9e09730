using Raft.Actors.StateMachine.Sessions;
using Raft.Actors.Typed.Formats;
using Raft.Actors.Typed.Rows;
using Raft.Actors.Typed.Transactions;

namespace Raft.Actors.Typed.Serving;

/// <summary>
/// The transactions that the leader has evaluated but not applied. The next handler sees their writes, so it need not wait for
/// their commit. Queries never see them.
/// </summary>
internal sealed class PendingWrites
{
    private const int MessageOverhead = 1024;

    private readonly Queue<Pending> _queue = new();
    private readonly Dictionary<int, RowTree> _writesBySlot = [];

    public SessionForecast Sessions { get; } = new();

    /// <summary>The ID of the newest transaction; null if all are applied.</summary>
    public TransactionId? Last { get; private set; }

    /// <summary>The size of their entries, in bytes.</summary>
    public long Bytes { get; private set; }

    /// <summary>The memory that they add to the rows, in bytes.</summary>
    public long Growth { get; private set; }

    /// <summary>The approximate memory that their messages will take, in bytes.</summary>
    public long MessageBytes { get; private set; }

    /// <summary>Returns the rows of a state as they will be after these transactions.</summary>
    public IRowReader GetRows(TransactionTarget target) => _writesBySlot.TryGetValue(target.Slot, out var writes)
        ? new RowOverlay(writes, target.Machine.Rows.Reader)
        : target.Machine.Rows.Reader;

    public void Add(TransactionId id, int slot, CommandSession? session, Evaluation evaluation, int bytes)
    {
        if (!_writesBySlot.TryGetValue(slot, out var writes))
        {
            _writesBySlot[slot] = writes = new RowTree();
        }

        foreach (var row in evaluation.Writes)
        {
            writes.Put(row);
            MessageBytes += MeasureMessage(row);
        }

        var resultBytes = evaluation.Result.Length + (evaluation.Failure?.Reason.Length ?? 0);
        if (session is not null)
        {
            Sessions.Add(session, resultBytes);
        }

        _queue.Enqueue(new Pending(id, writes, evaluation.Writes, session, resultBytes, bytes, evaluation.Growth));
        Last = id;
        Bytes += bytes;
        Growth += evaluation.Growth;
    }

    /// <summary>Forgets the transactions up to the group's head, whose rows are now applied.</summary>
    public void RemoveUpTo(TransactionId head)
    {
        while (_queue.TryPeek(out var first) && first.Id.Term == head.Term && first.Id.Counter <= head.Counter)
        {
            Remove(_queue.Dequeue());
        }

        if (_queue.Count == 0)
        {
            Last = null;
        }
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

        if (applied.Session is not null)
        {
            Sessions.Remove(applied.Session, applied.ResultBytes);
        }

        Bytes -= applied.Bytes;
        Growth -= applied.Growth;
    }

    private sealed record Pending(
        TransactionId Id, RowTree Store, StoredRow[] Writes, CommandSession? Session, int ResultBytes, int Bytes,
        long Growth);
}
