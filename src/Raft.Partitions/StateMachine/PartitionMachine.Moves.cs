using Raft.Partitions.Messages;

namespace Raft.Partitions.StateMachine;

/// <summary>
/// The partition's side of a slot move. Moves run one at a time with increasing IDs, so any step of a concluded move is a
/// delayed duplicate.
/// </summary>
internal sealed partial class PartitionMachine
{
    private const int ChunksPerSerializationStep = 8;

    private long _lastConcludedMove;
    private Frozen? _frozen;
    private IncomingCopy? _incoming;

    // The serialized copy of the frozen slots. It is not replicated state: only the replica that serves the chunk reads
    // builds it.
    private OutgoingCopy? _outgoing;

    /// <summary>The directory for the temporary files of large slot copies; null to keep the copies in memory.</summary>
    public string? SpoolDirectory { get; init; }

    /// <summary>
    /// A counter that increases whenever the set of served slots changes. The simulation's invariants use it.
    /// </summary>
    public long OwnershipChanges => (2 * _lastConcludedMove) + (_isOpen ? 1 : 0) + (_frozen is null ? 0 : 1);

    public bool IsStaging => _incoming is not null;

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

        try
        {
            var copy = _outgoing ??= new OutgoingCopy(() => SnapshotOf(frozen), frozen.Move, frozen.Version, SpoolDirectory);
            copy.Advance((long)ChunksPerSerializationStep * read.MaxBytes);
            copy.SyncIfDue();

            return new SlotChunk(copy.Id, read.Offset, copy.Id.IsPartial ? default : copy.Read(read.Offset, read.MaxBytes));
        }
        catch
        {
            // An enumeration that threw would appear to have ended, and the copy to be complete.
            using var failed = _outgoing;
            _outgoing = null;
            throw;
        }
    }

    private IStateMachineSnapshot SnapshotOf(Frozen frozen)
    {
        var frozenSlots = frozen.Slots.Select(number => (number, _slots[number]!.Shift(frozen.Index, frozen.LogTime)));
        var slots = new SlotSnapshot(frozenSlots, Guard);
        return slots.IsCanonical ? new BlockSnapshot([], slots).AsCanonical(() => slots.Format, slots.CanonicalBlocks) : slots;
    }

    private IncomingCopy CreateIncoming(SlotCopyId id) => new(id, _factory, Guard, SpoolDirectory);

    private StepResult InstallChunk(InstallSlotChunk install, int version)
    {
        var chunk = install.Chunk;
        var copyId = install.Chunk.Copy;
        if (copyId.Move <= _lastConcludedMove || copyId.Version > version)
        {
            return new StepResult(false);
        }

        // Never replace a complete copy, because the map may already have committed the move based on it.
        if (chunk.Offset == 0 && _incoming?.Id != copyId && !HasCopyOf(copyId.Move))
        {
            _incoming?.Dispose();
            _incoming = CreateIncoming(copyId);
        }

        if (_incoming?.Id == copyId && _incoming.Length == chunk.Offset && chunk.Offset < copyId.Length)
        {
            _incoming.Add(chunk.Bytes.Span);
            _incoming.SyncIfDue();
        }

        return new StepResult(HasCopyOf(copyId.Move), _incoming?.Id == copyId ? _incoming.Length : 0);
    }

    private StepResult CheckCopy(SlotCopyId copy) =>
        new(HasCopyOf(copy.Move) && _incoming!.Id == copy && _incoming.GetSlots() is not null);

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

            foreach (var (number, slot) in Numbered(_incoming!.GetSlots()))
            {
                _slots[number] = slot.Shift(-command.Index, -command.LogTime);
                slot.OnRestored();
            }
        }

        _lastConcludedMove = conclude.Move;
        _frozen = null;
        DropCopies();
        return true;
    }

    /// <summary>
    /// Aligns the partition with the map after a repair of either. Its log may lack moves, and commands whose indexes were handed
    /// out as versions or fencing tokens.
    /// </summary>
    private bool Reopen(OpenPartition open, in Command command)
    {
        if (open.Fence > _lastConcludedMove && open.Slots.All(Slots.Exists))
        {
            var slots = new Slot?[Slots.Count];
            foreach (var number in open.Slots.Distinct())
            {
                // The log may have a slot's whole copy, but not the conclusion of its move. The source has dropped it by now.
                var held = _slots[number]
                    ?? (_incoming is { IsComplete: true } copy ? copy.GetSlots()[number] : null)
                        ?.Shift(-command.Index, -command.LogTime);
                slots[number] = held ?? Slot.Empty;
            }

            _slots = slots;
            _isOpen = true;
            _lastConcludedMove = open.Fence;
            _frozen = null;
            DropCopies();
            Epoch.RecoveryAt(command).StartIn(this);
        }

        return open.Fence <= _lastConcludedMove;
    }

    private Ownership GetOwnership() => new(
        [.. Enumerable.Range(0, Slots.Count).Where(Holds)], _frozen?.Slots ?? [], _frozen?.Move ?? _incoming?.Id.Move,
        _lastConcludedMove, _members)
    {
        Received = GetReceivedSlots(),
    };

    private ImmutableArray<int> GetReceivedSlots()
    {
        try
        {
            return _incoming is { IsComplete: true } copy ? [.. Numbered(copy.GetSlots()).Select(static one => one.Number)] : [];
        }
        catch (Exception failure) when (failure is not (IOException or OutOfMemoryException))
        {
            // The application cannot restore the copy, so the move was never committed and the source has the slots.
            return [];
        }
    }

    private void DropCopies()
    {
        using var incoming = _incoming;
        using var outgoing = _outgoing;
        _incoming = null;
        _outgoing = null;
    }

    private sealed record Frozen(long Move, ImmutableArray<int> Slots, long Index, long LogTime, int Version);
}
