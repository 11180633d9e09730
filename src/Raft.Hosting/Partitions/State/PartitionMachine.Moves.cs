using Raft.Actors.StateMachine;
using Raft.Partitions.Messages;

namespace Raft.Partitions.State;

/// <summary>
/// The partition's side of a slot move. Moves run one at a time with increasing IDs, so any step of a concluded move is a
/// delayed duplicate.
/// </summary>
internal sealed partial class PartitionMachine
{
    private long _lastConcludedMove;
    private Frozen? _frozen;
    private SlotCopy? _incoming;

    // The serialized copy of the frozen slots. It is not replicated state: only the replica that serves the chunk reads
    // builds it.
    private SlotCopy? _outgoing;

    /// <summary>
    /// A counter that increases whenever the set of served slots changes. The simulation's invariants use it.
    /// </summary>
    public long Epoch => (2 * _lastConcludedMove) + (_isOpen ? 1 : 0) + (_frozen is null ? 0 : 1);

    private bool Freeze(FreezeSlots freeze, in Command command)
    {
        if (freeze.Move > _lastConcludedMove && _frozen is null && freeze.Slots.All(Serves))
        {
            _frozen = new Frozen(freeze.Move, freeze.Slots, command.Index, command.LogTime, command.Version);
        }

        return _frozen?.Move == freeze.Move;
    }

    private SlotChunk ReadChunk(ReadSlotChunk read)
    {
        if (_frozen is not { } frozen || frozen.Move != read.Move)
        {
            throw new InvalidOperationException($"no slots are frozen for move {read.Move}");
        }

        if (_outgoing?.Id.Move != frozen.Move)
        {
            if (Measure(frozen) is not { } length)
            {
                return new SlotChunk(new SlotCopyId(frozen.Move, int.MaxValue, string.Empty, frozen.Version), 0, default);
            }

            using var snapshot = SnapshotOf(frozen);
            var copy = SlotCopy.Of(snapshot, length, frozen.Move, frozen.Version);

            // Verify that the application can restore the snapshot. A failure here only fails this query, whereas later it
            // would stop the target's whole group.
            _ = copy.Read(_factory);
            _outgoing = copy;
        }

        return new SlotChunk(_outgoing.Id, read.Offset, _outgoing.Slice(read.Offset, read.MaxBytes));
    }

    private int? Measure(Frozen frozen)
    {
        using var snapshot = SnapshotOf(frozen);
        return SlotCopy.Measure(snapshot);
    }

    private SlotSnapshot SnapshotOf(Frozen frozen) =>
        new(frozen.Slots.Select(number => (number, _slots[number]!.Shift(frozen.Index, frozen.LogTime))));

    private StepResult InstallChunk(SlotChunk chunk, int version)
    {
        var copyId = chunk.Copy;
        if (copyId.Move <= _lastConcludedMove || copyId.Version > version || copyId.IsTooLarge)
        {
            return new StepResult(false);
        }

        // Never replace a complete copy, because the map may already have committed the move based on it.
        if (chunk.Offset == 0 && _incoming?.Id != copyId && !HasCopyOf(copyId.Move))
        {
            _incoming = new SlotCopy(copyId);
        }

        if (_incoming?.Id == copyId && _incoming.Bytes.Length == chunk.Offset && chunk.Offset < copyId.Length)
        {
            _incoming.Add(chunk.Bytes.Span);
        }

        return new StepResult(HasCopyOf(copyId.Move), _incoming?.Id == copyId ? _incoming.Bytes.Length : 0);
    }

    private bool HasCopyOf(long move) => _incoming?.Id.Move == move && _incoming.IsComplete;

    private bool Conclude(ConcludeMove conclude, in Command command)
    {
        if (conclude.Move <= _lastConcludedMove)
        {
            return true;
        }

        if (conclude.IsCommitted && _frozen?.Move == conclude.Move)
        {
            foreach (var number in _frozen.Slots)
            {
                _slots[number] = null;
            }
        }
        else if (conclude.IsCommitted)
        {
            // Reject the commit if this target partition lacks a complete copy of the slots. The source keeps its data until
            // the target has acknowledged the commit.
            if (!HasCopyOf(conclude.Move))
            {
                return false;
            }

            foreach (var (number, slot) in Numbered(_incoming!.Read(_factory)))
            {
                _slots[number] = slot.Shift(-command.Index, -command.LogTime);
                slot.OnRestored(0);
            }
        }

        (_lastConcludedMove, _frozen, _incoming, _outgoing) = (conclude.Move, null, null, null);
        return true;
    }

    private sealed record Frozen(long Move, ImmutableArray<int> Slots, long Index, long LogTime, int Version);
}
