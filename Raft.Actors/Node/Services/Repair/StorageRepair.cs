using Akka.Event;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Snapshots;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.StateMachine.Replica.Workers;
using Raft.Actors.Storage.Log;
using Raft.Actors.Storage.Scrubbing;

namespace Raft.Actors.Node.Services.Repair;

/// <summary>
/// Schedules the <see cref="StorageScrubber"/> and repairs what it finds. A running node has its state, so it needs no peer:
/// a new snapshot replaces a damaged one, and lets the journal delete a damaged segment.
/// </summary>
internal sealed class StorageRepair(
    NodeState state, NodeOutput output, StateMachineProxy machine, RetainedSnapshots retained, SnapshotCoordinator snapshots,
    LogCompactor compaction)
{
    private readonly List<StoredSnapshot> _damagedSnapshots = [];
    private readonly HashSet<string> _damagedSegments = [];
    private IActorRef? _scrubber;

    // The repair is complete once there is a snapshot numbered above _staleSnapshotNumber, and the journal is deleted up to
    // the sequence number _deleteTo.
    private long _staleSnapshotNumber;
    private long _deleteTo;

    // The number of the snapshot after which a journal deletion was requested. A failed deletion is retried after the next
    // snapshot, not at once.
    private long _deletionSnapshotNumber;

    /// <summary>A description of the first storage damage that is not repaired yet; null if there is none.</summary>
    public string? Damage { get; private set; }

    /// <summary>The number of damaged snapshots and segments that were found since the node started.</summary>
    public long Findings { get; private set; }

    /// <summary>
    /// Schedules the first scrub, which verifies the stored snapshots and journal segments. Call it after recovery.
    /// </summary>
    public void Start()
    {
        if (state.Settings.Integrity.IsScrubbingEnabled)
        {
            Schedule(state.Settings.Integrity.FirstScrubDelay(state.Random));
        }
    }

    public void OnScrubDue() => output.Tell(_scrubber ??= StartScrubber(), new BeginScrub(retained.All));

    public void OnScrubEnded(ScrubEnded ended)
    {
        output.Logger.Debug("{Server} scrubbed its snapshots and its journal", state.Name);
        var settings = state.Settings.Integrity;
        Schedule(ended.Failure is null ? settings.ScrubInterval : settings.FirstScrubDelay(state.Random));
    }

    /// <summary>
    /// Takes the next step in repairing damaged storage: takes a new snapshot, deletes the damaged journal segments, or
    /// completes the repair.
    /// </summary>
    public void RepairIfDue()
    {
        if (Damage is null)
        {
            return;
        }

        // A snapshot that was completing when the damage was found puts the damaged snapshots back into the retained list, so
        // remove them again.
        retained.RemoveAll(_damagedSnapshots.Contains);
        if (snapshots.Pending is not null || !machine.HasState)
        {
            return;
        }

        if (retained.Newest is not { } newest || newest.Number <= _staleSnapshotNumber)
        {
            snapshots.TakeEvenIfUpToDate();
        }
        else if (compaction.DeletedSequenceNr >= _deleteTo)
        {
            OnRepaired(newest);
        }
        else if (_deletionSnapshotNumber != newest.Number && !compaction.IsDeleting)
        {
            DeleteSegments(newest);
        }
    }

    /// <summary>Repairs damage that a read of an applied entry has found.</summary>
    public void OnEntryUnreadable(EntryUnreadable unreadable)
    {
        if (unreadable.SequenceNr <= _deleteTo)
        {
            return;
        }

        _deleteTo = unreadable.SequenceNr;
        _staleSnapshotNumber = retained.HighestNumber;
        Report($"entry {unreadable.Index} cannot be read from its journal: {unreadable.Reason}");
        if (output.Timers.IsTimerActive(NodeTick.Scrub))
        {
            // A scrub finds further damage, and has the whole file deleted.
            Schedule(TimeSpan.Zero);
        }
    }

    private void Schedule(TimeSpan delay) => output.Timers.StartSingleTimer(NodeTick.Scrub, NodeTick.Scrub, delay);

    private IActorRef StartScrubber()
    {
        var settings = state.Settings;
        var store = retained.Store;
        var keys = retained.Keys;
        var props = Props.Create(() => new StorageScrubber(settings, store, keys));
        return output.Spawn(props.On(DiskWorkers.Dispatcher), "scrubber");
    }

    public void OnSnapshotUnreadable(SnapshotUnreadable unreadable)
    {
        // Only snapshots that are no longer retained are ever deleted, so a retained one that cannot be read is damaged.
        if (retained.All.Contains(unreadable.Snapshot))
        {
            _damagedSnapshots.Add(unreadable.Snapshot);
            _staleSnapshotNumber = retained.HighestNumber;
            Report($"the snapshot of entry {unreadable.Snapshot.Index} is damaged: {unreadable.Reason}");
        }
    }

    public void OnSegmentDamaged(SegmentDamaged damaged)
    {
        // The journal removes files only during a deletion, so one is needed even if all events of the segment are deleted.
        _deleteTo = Math.Max(_deleteTo, Math.Max(damaged.LastSequenceNr, compaction.DeletedSequenceNr + 1));
        _staleSnapshotNumber = retained.HighestNumber;
        if (_damagedSegments.Add(damaged.Path))
        {
            Report($"the journal segment {damaged.Path} is damaged: {damaged.Reason}");
        }
    }

    private void Report(string damage)
    {
        Findings++;
        Damage ??= damage;
        output.Logger.Error(
            "{Server} found that {Damage}. {Remedy}. Check the disk",
            state.Name,
            damage,
            state.Settings.Snapshots.IsEnabled
                ? "It is repairing this with a new snapshot; do not restart it before it logs the repair"
                : "It cannot repair this, because raft.snapshots.plugin = none; restart it while the others have a quorum");
    }

    private void DeleteSegments(StoredSnapshot newest)
    {
        if (compaction.TryDeleteJournalPast(_deleteTo))
        {
            _deletionSnapshotNumber = newest.Number;
        }
        else if (machine.LastApplied > newest.Index)
        {
            // The journal deletes events in batches, and the segment's last events share a batch with entries that the
            // snapshot does not cover. A later snapshot will cover them.
            snapshots.TakeEvenIfUpToDate();
        }
    }

    private void OnRepaired(StoredSnapshot newest)
    {
        output.Logger.Info(
            "{Server} repaired its storage: the snapshot of entry {Index} replaced {Snapshots} damaged snapshots "
                + "and {Segments} damaged journal segments",
            state.Name, newest.Index, _damagedSnapshots.Count, _damagedSegments.Count);
        _damagedSnapshots.ForEach(damaged => output.Tell(_scrubber!, new DeleteDamagedSnapshot(damaged)));
        _damagedSnapshots.Clear();
        _damagedSegments.Clear();
        Damage = null;
    }
}
