using System.Buffers.Binary;
using Raft.Actors.StateMachine.Replica;
using Raft.Partitions.Messages;

namespace Raft.Partitions.StateMachine;

/// <summary>
/// A snapshot of several slots: the list of slots, followed by pairs of a slot number and one of that slot's blocks. The
/// number is a separate block, because the application's block may already have the maximum size.
/// </summary>
internal sealed class SlotSnapshot : IStateMachineSnapshot
{
    private readonly List<int> _empty = [];
    private readonly List<(Filled Slot, IStateMachineSnapshot View)> _views = [];
    private readonly IStateMachineSnapshot? _blankView;

    /// <summary>Takes a snapshot of each slot that has state.</summary>
    /// <param name="slots">The slots, in ascending order.</param>
    /// <param name="guard">Wraps their snapshots.</param>
    /// <param name="blank">An empty state machine, which determines <see cref="Format"/> if no slot has state.</param>
    public SlotSnapshot(IEnumerable<(int Number, Slot Slot)> slots, SnapshotGuard guard, IStateMachine? blank = null)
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
                    var filled = new Filled(number, slot.IndexOffset, slot.TimeOffset, slot.LastIndex);
                    _views.Add((filled, guard.Wrap(slot.Machine.TakeSnapshot())));
                }
            }

            _blankView = _views.Count == 0 && blank is not null ? guard.Wrap(blank.TakeSnapshot()) : null;
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>
    /// Whether all of the application's snapshots implement <see cref="ICanonicalSnapshot"/>, so that replicas can be
    /// compared.
    /// </summary>
    public bool IsCanonical => AllViews.All(static view => view is ICanonicalSnapshot);

    /// <summary>The distinct formats of the application's snapshots. Requires <see cref="IsCanonical"/>.</summary>
    public string Format => FormatOf(AllViews);

    private IEnumerable<IStateMachineSnapshot> AllViews =>
        _blankView is null ? _views.Select(static view => view.View) : [_blankView];

    public static string FormatOf(IEnumerable<IStateMachineSnapshot> views) => string.Join(
        ' ', views.Cast<ICanonicalSnapshot>().Select(static view => view.Format).Distinct().Order(StringComparer.Ordinal));

    /// <summary>Returns the list of slots, then each slot's canonical bytes and their length.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> CanonicalBlocks()
    {
        yield return PartitionJson.Write(new Contents([.. _empty], [.. _views.Select(static view => view.Slot)]));
        foreach (var (_, view) in _views)
        {
            var length = 0L;
            foreach (var block in ((ICanonicalSnapshot)view).CanonicalBlocks())
            {
                length += block.Length;
                yield return block;
            }

            var trailer = new byte[sizeof(long)];
            BinaryPrimitives.WriteInt64LittleEndian(trailer, length);
            yield return trailer;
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

    public void Dispose()
    {
        foreach (var view in AllViews)
        {
            view.Dispose();
        }
    }

    /// <summary>Restores the blocks of a slot snapshot into new state machines.</summary>
    internal sealed class Reader(Func<IStateMachine> factory, SnapshotGuard guard) : IDisposable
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
                _next = SlotEnvelope.SlotOf(block.Span) ?? throw new InvalidDataException("a snapshot block has no slot number");
            }
        }

        /// <summary>
        /// Completes the restore. Returns an array indexed by slot number, with null for slots that are not in the snapshot.
        /// </summary>
        public Slot?[] Complete()
        {
            if (_next is { } number)
            {
                throw new InvalidDataException($"the snapshot ends before a block of slot {number}");
            }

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
                _restores.Add(filled.Number, guard.Wrap(machine.BeginRestore()));
            }

            return slots;
        }
    }

    private sealed record Contents(ImmutableArray<int> Empty, ImmutableArray<Filled> Filled);

    private sealed record Filled(int Number, long IndexOffset, long TimeOffset, long LastIndex);
}
