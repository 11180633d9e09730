using Raft.Actors.StateMachine.Replica;
using Raft.Tables.Formats;
using Raft.Tables.Rows;

namespace Raft.Tables.Transactions;

/// <summary>The state on which a transaction runs.</summary>
/// <param name="Machine">The state machine with the applied rows.</param>
/// <param name="Slot">The hash slot; 0 in an unpartitioned group.</param>
/// <param name="TimeOffset">The slot's log time minus the group's.</param>
internal readonly record struct TransactionTarget(TypedStateMachine Machine, int Slot = 0, long TimeOffset = 0);

/// <summary>A typed state machine, or a wrapper that may contain some, such as a partition.</summary>
internal interface ITypedSlots
{
    /// <summary>An instance of the application's class; null if that is not typed, and then no other member is used.</summary>
    TypedStateMachine? Prototype { get; }

    /// <summary>All states in memory, also those of slots that are moving.</summary>
    IEnumerable<TypedStateMachine> Machines { get; }

    /// <summary>The states that this group serves, by slot. A slot that has never had a command is omitted.</summary>
    IEnumerable<TransactionTarget> Targets { get; }

    /// <summary>Returns the extensions that direct a command to a slot.</summary>
    ReadOnlyMemory<byte> GetExtensions(int slot);

    /// <summary>Returns a command's route. It depends only on the arguments, because every replica must agree on it.</summary>
    CommandRoute GetRoute(ReadOnlySpan<byte> command, ReadOnlySpan<byte> extensions);

    /// <summary>Returns the state for a command's extensions; null if this group does not serve it.</summary>
    TransactionTarget? FindTarget(ReadOnlySpan<byte> extensions);

    /// <summary>Returns a query's slot, and the query for that slot's state; null if it is for no slot.</summary>
    (int Slot, object Query)? UnwrapQuery(object query) => (0, query);

    /// <summary>Returns the result of such a query as its client expects it. Any thread may call this.</summary>
    object? WrapResult(object? result) => result;

    /// <summary>Creates another instance of the application's class; null if the replica's own factory does that.</summary>
    IStateMachine? CreateMachine() => null;

    /// <inheritdoc cref="RaftStatus.SchemaDigest"/>
    static ulong GetSchemaDigest(ITypedSlots slots) =>
        slots.Targets.Select(static one => one.Machine.Rows.Catalog.Id).Distinct().Aggregate(1UL, static (sum, id) => sum + id);

    static ITypedSlots? Of(IStateMachine? machine) =>
        machine is ITypedSlots { Prototype: not null } slots ? slots : null;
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
