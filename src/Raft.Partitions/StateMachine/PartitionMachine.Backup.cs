using Raft.Partitions.Messages;

namespace Raft.Partitions.StateMachine;

/// <summary>Backs up and restores single slots, in the format of <see cref="SlotImage"/>.</summary>
internal sealed partial class PartitionMachine : IBackupSource
{
    // The slots that the current log entry has restored from a backup, with their clocks there. Null between entries.
    private List<(int Number, SlotClock Clock, bool HadState)>? _imported;

    // Whether the current log entry has started an epoch, and so has already notified the affected slots.
    private bool _hasStartedEpoch;

    // A frozen slot is omitted, because the target of its move may already have acknowledged newer writes. A slot without state
    // is included, because restoring it must erase later writes, and raise its fencing tokens.
    public IStateMachineSnapshot TakeBackup(ReadOnlyMemory<byte> selection, long index, long logTime)
    {
        if (selection.Span.SequenceEqual(SlotImage.FrozenSlots.Span))
        {
            // If no slots are frozen, the move ended before the entry at which the replicas compare their hashes. The view is
            // then empty, so its hash cannot confirm a copy of the slots.
            return SnapshotOf(_frozen ?? new Frozen(0, [], 0, 0, 0));
        }

        var backup = new Backup();
        try
        {
            foreach (var number in SlotImage.Selected(selection).Where(Serves))
            {
                var slot = _slots[number]!;
                var clock = new SlotClock(index + slot.IndexOffset, logTime + slot.TimeOffset);
                backup.Views.Add((number, clock, Guard.Wrap((slot.Machine ?? _blank).TakeSnapshot())));
            }

            return backup.Views.TrueForAll(static slot => slot.View is ICanonicalSnapshot)
                ? new BlockSnapshot([], backup).AsCanonical(backup.GetFormat, backup.CanonicalBlocks)
                : backup;
        }
        catch
        {
            backup.Dispose();
            throw;
        }
    }

    public IStateMachineRestore BeginRestore() => new RestoreOrImport(this);

    public void OnEpochStarted(Epoch epoch)
    {
        if (epoch.Cause == EpochCause.Recovery)
        {
            foreach (var (number, slot) in Numbered(_slots))
            {
                // A slot without state needs the epoch too, because all its commands may have been lost.
                _slots[number] = (slot with { Machine = slot.Machine ?? _factory() }).StartEpoch(epoch);
            }
        }

        foreach (var (number, clock, hadState) in _imported ?? [])
        {
            // Log time continues from the backup's, or deadlines would be late by the age of the lost partition. A slot that is
            // rolled back is ahead of the backup, and keeps its time.
            var slot = _slots[number]!;
            var backupOffset = clock.LogTime - epoch.LogTime;
            slot = slot with
            {
                TimeOffset = hadState ? Math.Max(slot.TimeOffset, backupOffset) : backupOffset,
                LastIndex = Math.Max(slot.LastIndex, clock.Index),
            };
            _slots[number] = slot.StartEpoch(epoch);
        }

        _imported = null;
        _hasStartedEpoch = true;
    }

    public void OnRestored(long revision)
    {
        Feeds?.Signals.Restored(revision);
        if (!_hasStartedEpoch)
        {
            Array.ForEach(_slots, static slot => slot?.OnRestored());
        }

        _hasStartedEpoch = false;
    }

    private sealed class Backup : IStateMachineSnapshot
    {
        public List<(int Number, SlotClock Clock, IStateMachineSnapshot View)> Views { get; } = [];

        public IEnumerable<ReadOnlyMemory<byte>> Blocks()
        {
            foreach (var (number, clock, view) in Views)
            {
                yield return SlotImage.Head(number, clock);
                foreach (var block in view.Blocks())
                {
                    yield return SlotImage.Marker(number);
                    yield return block;
                }
            }
        }

        public string GetFormat() => SlotSnapshot.FormatOf(Views.Select(static slot => slot.View));

        public IEnumerable<ReadOnlyMemory<byte>> CanonicalBlocks() => Views.SelectMany(
            static slot => ((ICanonicalSnapshot)slot.View).CanonicalBlocks().Prepend(SlotImage.Head(slot.Number, slot.Clock)));

        public void Dispose() => Views.ForEach(static slot => slot.View.Dispose());
    }

    /// <summary>Distinguishes the partition's own snapshot, which begins with JSON, from slots of a backup.</summary>
    private sealed class RestoreOrImport(PartitionMachine machine) : IPartialRestore, IRestoreCheck
    {
        private IStateMachineRestore? _restore;

        public bool IsOutdated => _restore is IPartialRestore { IsOutdated: true };

        private IStateMachineRestore Begun => _restore ?? throw new InvalidDataException("the snapshot is empty");

        public void Add(ReadOnlyMemory<byte> block) =>
            (_restore ??= SlotEnvelope.SlotOf(block.Span) is null ? new Restore(machine) : new Import(machine)).Add(block);

        public void Check() => Begun.Check();

        public string? FindConflict() => (_restore as IRestoreCheck)?.FindConflict();

        public void Complete() => Begun.Complete();

        public void Dispose() => _restore?.Dispose();
    }

    /// <summary>
    /// Replaces the state of the slots in a backup, and keeps all others. A slot keeps its state machine instance, which may
    /// preserve something across the import, as locks do their holders. Slots that have moved away meanwhile are ignored; the
    /// client detects the move in the map.
    /// </summary>
    private sealed class Import(PartitionMachine machine) : IPartialRestore, IRestoreCheck
    {
        private readonly List<(int Number, SlotClock Clock, IStateMachine Machine, IStateMachineRestore Restore)> _images = [];
        private readonly List<(int Number, IStateMachine? Machine)> _replaced = [];
        private bool _followsMarker;

        public bool IsOutdated => _replaced.Exists(slot => machine._slots[slot.Number]?.Machine != slot.Machine);

        public void Add(ReadOnlyMemory<byte> block)
        {
            if (_followsMarker)
            {
                _followsMarker = false;
                _images[^1].Restore.Add(block);
                return;
            }

            var (number, clock) = SlotImage.Read(block.Span);
            var previous = _images.Count == 0 ? -1 : _images[^1].Number;
            if (clock is null ? number != previous : _images.Exists(image => image.Number == number))
            {
                throw new InvalidDataException($"the backup has an unexpected block of slot {number}");
            }

            _followsMarker = clock is null;
            if (clock is not null)
            {
                _replaced.Add((number, machine._slots[number]?.Machine));
                var target = machine._slots[number]?.Machine ?? machine._factory();
                _images.Add((number, clock, target, machine.Guard.Wrap(target.BeginRestore())));
            }
        }

        public void Check()
        {
            if (_followsMarker)
            {
                throw new InvalidDataException($"the backup ends before a block of slot {_images[^1].Number}");
            }

            _images.ForEach(static image => image.Restore.Check());
        }

        public string? FindConflict() => _images.Select(static image => (image.Restore as IRestoreCheck)?.FindConflict())
            .FirstOrDefault(static conflict => conflict is not null);

        public void Complete()
        {
            machine._imported = [];
            foreach (var (number, clock, target, restore) in _images)
            {
                if (machine._slots[number] is { } held)
                {
                    restore.Complete();
                    machine._slots[number] = held with { Machine = target };
                    machine._imported.Add((number, clock, held.Machine is not null));
                }
            }
        }

        public void Dispose() => _images.ForEach(static image => image.Restore.Dispose());
    }
}
