using Akka.Event;
using Akka.Persistence;
using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Replication;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Node.Consensus.Snapshots;

/// <summary>
/// Performs log compaction (dissertation, chapter 5). Entries covered by a snapshot are removed from memory immediately, and
/// from the journal in the background.
/// </summary>
internal sealed class LogCompactor(
    NodeState state, NodeOutput output, RetainedSnapshots retained, StateMachineProxy machine, ILogPolicy policy)
{
    private readonly CompactionPlanner _planner = new(state.Settings.Snapshots.MaxEventsPerDelete);
    private bool _isDeleting;
    private long _snapshotNumber;

    // Entries up to this index may be removed from memory and from the journal.
    private long _compacted;

    /// <summary>
    /// The highest index up to which the log may be compacted: the newest snapshot's index minus the trailing entries.
    /// Compaction stops earlier while followers still need entries below it.
    /// </summary>
    public long CompactableIndex { get; private set; }

    /// <summary>The sequence number up to which the journal has confirmed a deletion since the node started.</summary>
    public long DeletedSequenceNr => _planner.DeletedSequenceNr;

    /// <summary>Whether the journal has yet to respond to a deletion.</summary>
    public bool IsDeleting => _isDeleting;

    /// <summary>Records a persisted journal event.</summary>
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

    /// <summary>Compacts the log if there is a new snapshot, or if followers no longer need the retained entries.</summary>
    /// <param name="followers">This server's followers; empty if it is not the leader.</param>
    /// <param name="archived">The index after which the log archive needs the entries; null if it needs none.</param>
    public void CompactIfDue(ImmutableArray<FollowerActors> followers, long? archived)
    {
        // Do not compact while the state machine has no state: it may have to be rebuilt from an older snapshot and the
        // entries after it.
        if (!machine.HasState || retained.Newest is not { } newest)
        {
            return;
        }

        if (policy.KeepsLog)
        {
            return;
        }

        if (newest.Number != _snapshotNumber)
        {
            CompactableIndex = TrailingBoundary(newest.Index);
            _snapshotNumber = newest.Number;
        }
        else if (_compacted >= CompactableIndex || IsNeeded(archived)
            || followers.Any(follower => IsNeeded(follower.RetainEntriesAfter)))
        {
            return;
        }

        _compacted = Math.Max(_compacted, LimitForFollowers(CompactableIndex, followers, archived));
        state.Log.CompactTo(Math.Max(state.Log.BaseIndex, Math.Min(_compacted, machine.LastApplied)));
        CompactJournal();
    }

    private bool IsNeeded(long? retainAfter) => retainAfter >= state.Log.BaseIndex && retainAfter < CompactableIndex;

    /// <summary>
    /// Deletes all journal events that the newest snapshot covers, provided that they include the given sequence number;
    /// otherwise returns false. Either way the covered entries leave the log, so that followers get the snapshot instead.
    /// Requires that no deletion is in progress.
    /// </summary>
    public bool TryDeleteJournalPast(long sequenceNr)
    {
        if (machine.LastApplied < retained.NewestIndex)
        {
            return false;
        }

        // This cannot wait for the deletion, which may need a commit, and thus a follower that is stuck at a damaged entry.
        if (state.Log.BaseIndex < retained.NewestIndex)
        {
            state.Log.CompactTo(retained.NewestIndex);
        }

        var limit = _planner.MaxDeletable();
        if (limit < sequenceNr)
        {
            return false;
        }

        _isDeleting = true;
        output.DeleteJournalTo(limit);
        return true;
    }

    /// <summary>Handles a successful journal deletion, and starts the next one if needed.</summary>
    public void OnDeleted(DeleteMessagesSuccess deleted)
    {
        _isDeleting = false;
        _planner.OnDeleted(deleted.ToSequenceNr);
        CompactJournal();
    }

    /// <summary>Handles a failed journal deletion.</summary>
    public void OnDeleteFailed(DeleteMessagesFailure failed)
    {
        _isDeleting = false;
        output.Logger.Warning(
            "{Server} failed to delete old journal events: {Reason}; it will retry after the next snapshot",
            state.Name, failed.Cause.Message);
    }

    /// <summary>Returns the index after which a snapshot's trailing entries start.</summary>
    private long TrailingBoundary(long snapshotIndex)
    {
        var lowest = Math.Max(state.Log.BaseIndex, snapshotIndex - state.Settings.Snapshots.TrailingEntries);
        var limit = policy.TrailingBytes;
        var bytes = 0L;
        var index = snapshotIndex;
        while (index > lowest && (bytes += state.Log.SlotAt(index).Size) <= limit)
        {
            index--;
        }

        return index;
    }

    /// <summary>Lowers a compaction index to retain the entries that followers need; see <see cref="HeldEntries"/>.</summary>
    private long LimitForFollowers(long index, ImmutableArray<FollowerActors> followers, long? archived) => HeldEntries.Boundary(
        index,
        state.Log.BaseIndex,
        followers.Select(static follower => follower.RetainEntriesAfter).Append(archived).OfType<long>(),
        state.Settings.Snapshots.ThresholdBytes + state.Settings.Snapshots.TrailingBytes,
        at => state.Log.SlotAt(at).Size);

    private void CompactJournal()
    {
        if (!_isDeleting && _planner.NextDeleteTo(Math.Min(_compacted, state.Log.BaseIndex)) is { } sequenceNr)
        {
            _isDeleting = true;
            output.DeleteJournalTo(sequenceNr);
        }
    }
}
