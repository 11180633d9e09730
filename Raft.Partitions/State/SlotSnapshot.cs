using System.Text.Json.Serialization;
using Raft.Actors.StateMachine;
using Raft.Partitions.Messages;
using Raft.Partitions.Model;

namespace Raft.Partitions.State;

/// <summary>
/// Some slots as blocks: their list, and then pairs of a slot's number and one of its blocks. The number is a block of its own,
/// because the application's may have the largest size already.
/// </summary>
internal sealed class SlotSnapshot : IStateMachineSnapshot
{
    private readonly List<int> _empty = [];
    private readonly List<(Filled Slot, IStateMachineSnapshot View)> _views = [];

    public SlotSnapshot(IEnumerable<(int Number, Slot Slot)> slots)
    {
        try
        {
            foreach (var (number, slot) in slots)
            {
                if (slot.Machine is null)
                {
                    _empty.Add(number);
                }
                else
                {
                    var filled = new Filled(number, slot.IndexOffset, slot.TimeOffset) { LastIndex = slot.LastIndex };
                    _views.Add((filled, slot.Machine.TakeSnapshot()));
                }
            }
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public IEnumerable<ReadOnlyMemory<byte>> Blocks()
    {
        yield return PartitionJson.Write(new Contents([.. _empty], [.. _views.Select(static view => view.Slot)]));
        foreach (var (slot, view) in _views)
        {
            foreach (var block in view.Blocks())
            {
                yield return SlotEnvelope.Wrap(slot.Number, []);
                yield return block;
            }
        }
    }

    public void Dispose() => _views.ForEach(static view => view.View.Dispose());

    /// <summary>Reads such blocks into new state machines.</summary>
    internal sealed class Reader(Func<IStateMachine> factory) : IDisposable
    {
        private readonly Dictionary<int, IStateMachineRestore> _restores = [];
        private Slot?[]? _slots;
        private int? _next;

        public void Add(ReadOnlyMemory<byte> block)
        {
            if (_slots is null)
            {
                _slots = Begin(PartitionJson.Read<Contents>(block));
            }
            else if (_next is { } number)
            {
                _restores[number].Add(block);
                _next = null;
            }
            else
            {
                _next = SlotEnvelope.SlotOf(block.Span) ?? throw new InvalidDataException("a block names no slot");
            }
        }

        /// <summary>The slots by their numbers; null for all others.</summary>
        public Slot?[] Complete()
        {
            foreach (var restore in _restores.Values)
            {
                restore.Complete();
            }

            return _slots ?? throw new InvalidDataException("the list of slots is missing");
        }

        public void Dispose()
        {
            foreach (var restore in _restores.Values)
            {
                restore.Dispose();
            }
        }

        private Slot?[] Begin(Contents contents)
        {
            var slots = new Slot?[Slots.Count];
            foreach (var number in contents.Empty)
            {
                slots[number] = Slot.Empty;
            }

            foreach (var filled in contents.Filled)
            {
                var machine = factory();
                slots[filled.Number] = new Slot(machine, filled.IndexOffset, filled.TimeOffset) { LastIndex = filled.LastIndex };
                _restores.Add(filled.Number, machine.BeginRestore());
            }

            return slots;
        }
    }

    private sealed record Contents(ImmutableArray<int> Empty, ImmutableArray<Filled> Filled);

    private sealed record Filled(int Number, long IndexOffset, long TimeOffset)
    {
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public long LastIndex { get; init; }
    }
}
