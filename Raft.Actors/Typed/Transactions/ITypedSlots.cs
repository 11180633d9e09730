using Raft.Actors.Typed.Formats;
using Raft.Actors.Typed.Outbox;
using Raft.Actors.Typed.Rows;

namespace Raft.Actors.Typed.Transactions;

/// <summary>How the leader of a group with transactions treats a command.</summary>
internal enum CommandRoute
{
    /// <summary>It runs the handler, and appends a transaction.</summary>
    Evaluate,

    /// <summary>It appends the command, which changes nothing that a handler sees.</summary>
    Append,

    /// <summary>
    /// It appends the command, which may change rows or their owner, and evaluates nothing until it is applied.
    /// </summary>
    AppendAndDrain,
}

/// <summary>The state on which a transaction runs.</summary>
/// <param name="Machine">The state machine with the applied rows.</param>
/// <param name="Slot">The hash slot; 0 in an unpartitioned group.</param>
/// <param name="TimeOffset">The slot's log time minus the group's.</param>
internal readonly record struct TransactionTarget(TypedStateMachine Machine, int Slot = 0, long TimeOffset = 0);

/// <summary>A typed state machine, or a wrapper that may contain some, such as a partition.</summary>
internal interface ITypedSlots
{
    /// <summary>Whether the application's state machine is typed. If not, no other member is used.</summary>
    bool HasTransactions { get; }

    /// <summary>The memory that the applied rows, timers and local indexes take, without the messages, in bytes.</summary>
    long RowBytes { get; }

    /// <summary>Sees the transactions in a test; null in production.</summary>
    ITransactionObserver? Observer { get; }

    /// <summary>The states that this group serves, by slot. A slot that has never had a command is omitted.</summary>
    IEnumerable<TransactionTarget> Targets { get; }

    /// <summary>Returns the extensions that direct a command to a slot.</summary>
    ReadOnlyMemory<byte> GetExtensions(int slot);

    /// <summary>Returns a command's route. It depends only on the arguments, because every replica must agree on it.</summary>
    CommandRoute GetRoute(ReadOnlySpan<byte> command, ReadOnlySpan<byte> extensions);

    /// <summary>Returns the state for a command's extensions; null if this group does not serve it.</summary>
    TransactionTarget? FindTarget(ReadOnlySpan<byte> extensions);

    /// <summary>Returns the library's commands that are due: those that begin an epoch, and the steps of backfills.</summary>
    /// <param name="level">How this server stores rows.</param>
    /// <param name="mayBackfill">False for a release with a schema conflict, which must leave the data as it is.</param>
    IEnumerable<Apply> GetUpkeep(Tables.SchemaLevel level, bool mayBackfill);

    /// <summary>Returns why this release cannot use the rows as they are stored; null if it can.</summary>
    /// <param name="outbox">This release's handlers of messages. It must be the same in each call.</param>
    string? FindConflict(OutboxTarget? outbox);

    /// <inheritdoc cref="RaftStatus.SchemaDigest"/>
    static ulong GetSchemaDigest(ITypedSlots router) =>
        router.Targets.Select(static one => one.Machine.Rows.Catalog.Id).Distinct().Aggregate(1UL, static (sum, id) => sum + id);

    static ITypedSlots? Of(IStateMachine? machine) =>
        machine is ITypedSlots { HasTransactions: true } router ? router : null;
}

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
