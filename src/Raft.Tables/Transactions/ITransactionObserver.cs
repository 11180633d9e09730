using Raft.Tables.Formats;
using Raft.Tables.Rows;

namespace Raft.Tables.Transactions;

/// <summary>Lets a test compare what a transaction has read with the rows to which it is applied.</summary>
internal interface ITransactionObserver
{
    /// <summary>Returns the reader through which a transaction reads its rows. The transaction may never be applied.</summary>
    IRowReader OnEvaluating(TypedStateMachine machine, TransactionInput input);

    /// <summary>Called on every replica, and in every replay, just before a transaction's writes are applied.</summary>
    void OnApplying(TypedStateMachine machine, TransactionRecord transaction);

    /// <summary>Called just after those writes.</summary>
    void OnApplied(TypedStateMachine machine, TransactionRecord transaction);

    /// <summary>Called for a committed transaction that is not applied, with the response to its client.</summary>
    void OnRejected(TransactionRecord transaction, IRaftReply response)
    {
    }
}
