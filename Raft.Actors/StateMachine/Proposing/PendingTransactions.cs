using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Sessions;

namespace Raft.Actors.StateMachine.Proposing;

/// <summary>A transaction that the leader has evaluated; see <see cref="ITransactionChain.Append"/>.</summary>
internal readonly record struct PendingTransaction(
    TransactionId Id, CommandSession? Session, int ResultBytes, int Bytes, IDisposable Writes);

/// <summary>
/// The transactions that the leader has evaluated, but not yet applied. The next command sees their writes, so it does not have
/// to wait for their commit.
/// </summary>
internal sealed class PendingTransactions
{
    private readonly Queue<PendingTransaction> _queue = new();

    public SessionForecast Sessions { get; private set; } = new();

    /// <summary>The ID of the newest transaction; null if all are applied.</summary>
    public TransactionId? Last { get; private set; }

    /// <summary>The size of their entries, in bytes.</summary>
    public long Bytes { get; private set; }

    public void Add(PendingTransaction transaction)
    {
        if (transaction.Session is not null)
        {
            Sessions.Add(transaction.Session, transaction.ResultBytes);
        }

        _queue.Enqueue(transaction);
        Last = transaction.Id;
        Bytes += transaction.Bytes;
    }

    /// <summary>Forgets the transactions up to and including <paramref name="head"/>, the last one that was applied.</summary>
    public void RemoveUpTo(TransactionId head)
    {
        while (_queue.TryPeek(out var first) && first.Id.Term == head.Term && first.Id.Counter <= head.Counter)
        {
            RemoveFirst();
        }
    }

    public void Clear()
    {
        while (_queue.Count > 0)
        {
            RemoveFirst();
        }

        Sessions = new SessionForecast();
    }

    private void RemoveFirst()
    {
        var first = _queue.Dequeue();
        first.Writes.Dispose();
        Bytes -= first.Bytes;
        if (first.Session is not null)
        {
            Sessions.Remove(first.Session, first.ResultBytes);
        }

        if (_queue.Count == 0)
        {
            Last = null;
        }
    }
}
