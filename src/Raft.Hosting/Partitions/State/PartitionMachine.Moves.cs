using Raft.Actors.StateMachine;
using Raft.Partitions.Messages;

namespace Raft.Partitions.State;

/// <summary>A partition's side of a move. Moves come one at a time, with rising ids; steps of a concluded one are late.</summary>
internal sealed partial class PartitionMachine
{
    private long _concluded;
    private Frozen? _frozen;
    private SlotCopy? _incoming;

    // No part of the state: only the replica that is asked makes it.
    private SlotCopy? _outgoing;

    /// <summary>Rises with each change of the slots that it serves; for the simulation's rules.</summary>
    public long Epoch => (2 * _concluded) + (_isOpen ? 1 : 0) + (_frozen is null ? 0 : 1);

    private bool Freeze(FreezeSlots freeze, in Command command)
    {
        if (freeze.Move > _concluded && _frozen is null && freeze.Slots.All(Serves))
        {
            _frozen = new Frozen(freeze.Move, freeze.Slots, command.Index, command.LogTime, command.Version);
        }

        return _frozen?.Move == freeze.Move;
    }

    private Piece PieceOf(ReadPiece read)
    {
        if (_frozen is not { } frozen || frozen.Move != read.Move)
        {
            throw new InvalidOperationException($"no slots are frozen for move {read.Move}");
        }

        if (_outgoing?.Name.Move != frozen.Move)
        {
            using var snapshot = new SlotSnapshot(
                frozen.Slots.Select(number => (number, _slots[number]!.Shift(frozen.Index, frozen.LogTime))));
            var copy = SlotCopy.Of(snapshot, frozen.Move, frozen.Version);

            // A snapshot that the application cannot read fails this query. Later it would stop the target's whole group.
            _ = copy.Read(_factory);
            _outgoing = copy;
        }

        return new Piece(_outgoing.Name, read.Offset, _outgoing.Slice(read.Offset, read.MaxBytes));
    }

    private StepAnswer Take(Piece piece, int version)
    {
        var name = piece.Copy;
        if (name.Move <= _concluded || name.Version > version || name.Length > SlotCopy.MaxBytes)
        {
            return new StepAnswer(false);
        }

        // A whole copy stays: the map may have counted on it already.
        if (piece.Offset == 0 && _incoming?.Name != name && !HasCopyOf(name.Move))
        {
            _incoming = new SlotCopy(name);
        }

        if (_incoming?.Name == name && _incoming.Bytes.Length == piece.Offset && piece.Offset < name.Length)
        {
            _incoming.Add(piece.Bytes.Span);
        }

        return new StepAnswer(HasCopyOf(name.Move), _incoming?.Name == name ? _incoming.Bytes.Length : 0);
    }

    private bool HasCopyOf(long move) => _incoming?.Name.Move == move && _incoming.IsWhole;

    private bool Conclude(ConcludeMove conclude, in Command command)
    {
        if (conclude.Move <= _concluded)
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
            // Without this target's word the source keeps its data.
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

        (_concluded, _frozen, _incoming, _outgoing) = (conclude.Move, null, null, null);
        return true;
    }

    private sealed record Frozen(long Move, ImmutableArray<int> Slots, long Index, long LogTime, int Version);
}
