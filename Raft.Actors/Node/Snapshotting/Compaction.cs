using Akka.Event;
using Akka.Persistence;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Machine;
using Raft.Actors.Node.State;
using Raft.Actors.Replication;
using Raft.Actors.Snapshots;

namespace Raft.Actors.Node.Snapshotting;

/// <summary>
/// Entries that a snapshot makes superfluous go from the log: from memory at once, from the journal in the background
/// (dissertation, chapter 5).
/// </summary>
internal sealed class Compaction(NodeState state, Outbox outbox, KeptSnapshots kept, MachineState machine)
{
    private readonly CompactionPlanner _planner = new(state.Settings.Snapshots.MaxEventsPerDelete);
    private bool _isDeleting;
    private long _snapshotNumber;

    // Entries up to here may go from memory and journal: what is in the newest snapshot, less what trails it.
    private long _compacted;

    /// <summary>
    /// Entries up to here are in the newest snapshot and do not trail it. Followers may need some of them all the same.
    /// </summary>
    public long Superfluous { get; private set; }

    /// <summary>The sequence number up to which the journal has confirmed a deletion since the node started.</summary>
    public long DeletedSequenceNr => _planner.DeletedSequenceNr;

    /// <summary>Whether the journal has yet to respond to a deletion.</summary>
    public bool IsDeleting => _isDeleting;

    /// <summary>An event is in the journal.</summary>
    public void Add(long sequenceNr, IJournalEvent written)
    {
        if (written is SnapshotCompleted completed)
        {
            _planner.AddCompleted(sequenceNr, completed.Newest.Index, completed.DiscardsLog);
        }
        else
        {
            _planner.Add(sequenceNr, written is EntriesAppended appended ? appended.LastIndex : 0);
        }
    }

    /// <summary>Lets go of entries where there is a new snapshot, or where followers no longer need them.</summary>
    /// <param name="followers">This server's followers; none where it does not lead.</param>
    public void CompactIfDue(ImmutableArray<FollowerActors> followers)
    {
        // While there is no state, it may have to come from an older snapshot and from all of the log.
        if (!machine.HasState || kept.Newest is not { } newest)
        {
            return;
        }

        // A damaged state cannot be sent, so only the log can catch up an intact replica that is behind.
        if (machine.Integrity.Damage is not null && state.Log.Bytes < state.Settings.Snapshots.LogBound / 2)
        {
            return;
        }

        if (newest.Number != _snapshotNumber)
        {
            (_snapshotNumber, Superfluous) = (newest.Number, TrailFrom(newest.Index));
        }
        else if (_compacted >= Superfluous || IsHeldFor(followers))
        {
            return;
        }

        _compacted = Math.Max(_compacted, LessHeld(Superfluous, followers));
        state.Log.CompactTo(Math.Max(state.Log.BaseIndex, Math.Min(_compacted, machine.LastApplied)));
        CompactJournal();
    }

    private bool IsHeldFor(ImmutableArray<FollowerActors> followers) =>
        followers.Any(follower => follower.NeedsFrom >= state.Log.BaseIndex && follower.NeedsFrom < Superfluous);

    /// <summary>
    /// Deletes all events that the newest snapshot covers, if that reaches a sequence number. The trailing entries stay in
    /// memory for the followers. Requires that no deletion is in progress.
    /// </summary>
    public bool TryDeleteJournalPast(long sequenceNr)
    {
        var limit = _planner.MaxDeletable();
        if (limit < sequenceNr)
        {
            return false;
        }

        _isDeleting = true;
        outbox.DeleteJournalTo(limit);
        return true;
    }

    /// <summary>The journal has deleted what it was told to.</summary>
    public void Deleted(DeleteMessagesSuccess deleted)
    {
        _isDeleting = false;
        _planner.Deleted(deleted.ToSequenceNr);
        CompactJournal();
    }

    /// <summary>The journal could not delete what it was told to.</summary>
    public void NotDeleted(DeleteMessagesFailure failed)
    {
        _isDeleting = false;
        outbox.Logger.Warning(
            "{0} could not delete old events of its journal: {1}; it tries again after the next snapshot",
            state.Name, failed.Cause.Message);
    }

    /// <summary>The index after which the trailing entries of a snapshot begin.</summary>
    private long TrailFrom(long snapshotIndex)
    {
        var lowest = Math.Max(state.Log.BaseIndex, snapshotIndex - state.Settings.Snapshots.TrailingEntries);
        var bytes = 0L;
        var index = snapshotIndex;
        while (index > lowest && (bytes += state.Log[index].Size) <= state.Settings.Snapshots.TrailingBytes)
        {
            index--;
        }

        return index;
    }

    /// <summary>Less what followers need: see <see cref="HeldEntries"/>.</summary>
    private long LessHeld(long index, ImmutableArray<FollowerActors> followers) => HeldEntries.Boundary(
        index,
        state.Log.BaseIndex,
        followers.Select(static follower => follower.NeedsFrom).OfType<long>(),
        state.Settings.Snapshots.ThresholdBytes + state.Settings.Snapshots.TrailingBytes,
        at => state.Log[at].Size);

    private void CompactJournal()
    {
        if (!_isDeleting && _planner.Next(_compacted) is { } sequenceNr)
        {
            _isDeleting = true;
            outbox.DeleteJournalTo(sequenceNr);
        }
    }
}
