using Raft.Actors.StateMachine.Replica;
using Raft.Partitions.Messages;
using Raft.Partitions.Model;
using Raft.Tables.Schemas;
using Raft.Tables.Transactions;

namespace Raft.Partitions.StateMachine;

/// <summary>
/// Routes transactions to the slots of a typed state machine. A slot may move away between the evaluation of a transaction and
/// its commit. So all slots share one sequence of transactions, and a command that may change a slot's owner invalidates those
/// that are still pending. A transaction is therefore applied only to the slot on which it was evaluated.
/// </summary>
internal sealed partial class PartitionMachine : ITypedSlots
{
    public bool HasTransactions => ITypedSlots.Of(_blank) is not null;

    public TypedStateMachine? Prototype => FindTyped(_blank);

    public IEnumerable<TypedStateMachine> Machines
    {
        get
        {
            foreach (var slot in _slots)
            {
                if (slot?.Machine is { } machine)
                {
                    yield return FindTyped(machine)!;
                }
            }
        }
    }

    public IEnumerable<TransactionTarget> Targets
    {
        get
        {
            for (var number = 0; number < _slots.Length; number++)
            {
                if (_slots[number] is { Machine: { } machine } slot && Serves(number))
                {
                    yield return new TransactionTarget(FindTyped(machine)!, number, slot.TimeOffset);
                }
            }
        }
    }

    public ReadOnlyMemory<byte> GetExtensions(int slot) => SlotEnvelope.Wrap(slot, []);

    public CommandRoute GetRoute(ReadOnlySpan<byte> command, ReadOnlySpan<byte> extensions)
    {
        if (SlotEnvelope.SlotOf(extensions) is not null)
        {
            return CommandRoute.Evaluate;
        }

        // A move has thousands of chunks, and no handler sees them until it is concluded.
        return PartitionJson.IsChunk(command) ? CommandRoute.Append : CommandRoute.AppendAndDrain;
    }

    public TransactionTarget? FindTarget(ReadOnlySpan<byte> extensions)
    {
        if (SlotEnvelope.SlotOf(extensions) is not { } number || !Serves(number))
        {
            return null;
        }

        var slot = _slots[number]!;
        return new TransactionTarget(FindTyped(slot.Machine ?? _blank)!, number, slot.TimeOffset);
    }

    public (int Slot, object Query)? UnwrapQuery(object query) => ((IQueryEnvelope)this).Unwrap(query) is { } payload
        ? (SlotEnvelope.SlotOf(SlotEnvelope.BytesOf(query)!.Value.Span)!.Value, payload)
        : null;

    public object? WrapResult(object? result) => SlotEnvelope.WrapResult(result);

    public IStateMachine CreateMachine() => _factory();

    private static TypedStateMachine? FindTyped(IStateMachine? machine) => (machine as ITypedSlots)?.Prototype;

    private static IStateMachine InitializeLazily(IStateMachine machine)
    {
        FindTyped(machine)?.IsInitializedLazily = true;
        return machine;
    }

    private PartitionSchemas GetSchemas()
    {
        var schemas = SchemaCatalog.Merge(Targets.Select(static target => target.Machine.Rows.Catalog));
        return new PartitionSchemas(ITypedSlots.GetSchemaDigest(this), PackedSchemas.Pack(schemas));
    }

    private bool HasVaryingInitialState() =>
        HasTransactions && !GetInitialBytes(_blank).SequenceEqual(GetInitialBytes(_factory()));

    private string? FindUniqueIndex() => FindTyped(_blank)?.Schema.Tables
        .SelectMany(static table =>
            table.Indexes.Where(static one => one.IsUnique).Select(one => $"'{one.Name}' of {table.Name}"))
        .FirstOrDefault();

    private static IEnumerable<byte> GetInitialBytes(IStateMachine machine) =>
        FindTyped(machine)!.GetInitialRows().SelectMany(static row => row.Bytes.ToArray());
}
