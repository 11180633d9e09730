using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Snapshots;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Node.Services.Integrity;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Segments;

namespace Raft.Actors.Node.Services.Archive;

/// <summary>
/// Removes deleted data from this server's files (docs/operations/stored-data.md, Erase deleted data). The state is cleaned
/// first. Then the journal starts a new segment, and a new snapshot replaces all older snapshots and segments. Each request of
/// the client takes one step, so nothing needs to survive a restart: the steps simply begin again.
/// </summary>
internal sealed class Erasure(
    NodeState state, NodeOutput output, StateMachineProxy machine, ReplicaIntegrity integrity, RetainedSnapshots retained,
    SnapshotCoordinator snapshots, LogCompactor compaction, ArchiveSource archive, IReplicaFiles files,
    Func<IActorRef?> segmentJournal)
{
    private long _stateErasedTo;
    private int _pendingSeals;

    // The last event in a sealed segment, and the number of the last snapshot that began before the seal.
    private long _deleteTo;
    private long _staleSnapshotNumber;

    public void OnStateErased(StateErased erased)
    {
        if (erased.Index > _stateErasedTo)
        {
            _stateErasedTo = erased.Index;
            _pendingSeals++;

            // A leader can apply an entry before its own journal has stored it.
            state.Journal.WhenDurable(Seal);
        }
    }

    /// <summary>Takes the next step, and reports what is pending.</summary>
    public void OnRequest(EraseDeleted request)
    {
        // An empty member has no identity until it has caught up.
        var isOtherGroup = !state.Identity.Group.IsNone && request.Group != state.Identity.Group;
        if (request.Server != state.Self || isOtherGroup)
        {
            output.Reply(new InvalidRequest(
                $"another server responds at its address, {state.Self} of the group with identity {state.Identity.Group}; start "
                + $"{request.Server}, or remove it and delete its directory"));
        }
        else if (!state.Settings.Snapshots.IsEnabled)
        {
            output.Reply(new InvalidRequest("its log is never compacted, because raft.snapshots.plugin = none"));
        }
        else if ((machine.UnavailableReason ?? integrity.Status.Problem) is { } problem)
        {
            // The log, an older snapshot or the quarantine may be needed for the repair.
            output.Reply(new ErasureProgress(problem));
        }
        else if (request.Index > _stateErasedTo)
        {
            output.TellStateMachine(new EraseState(request.Index, output.Sender));
        }
        else
        {
            output.Reply(new ErasureProgress(_pendingSeals > 0 ? "it is waiting for its journal" : ReplaceFiles()));
        }
    }

    private void Seal()
    {
        if (segmentJournal() is { } journal)
        {
            output.Tell(journal, new SealSegment(Path: null));
        }
        else
        {
            OnSealed(0);
        }
    }

    public void OnSealed(long lastSequenceNr)
    {
        _pendingSeals--;
        _deleteTo = Math.Max(lastSequenceNr, compaction.DeletedSequenceNr + 1);
        _staleSnapshotNumber = retained.HighestNumber;
        snapshots.DiscardUpTo = _staleSnapshotNumber;
    }

    private string? ReplaceFiles()
    {
        if (retained.Newest is not { } newest || newest.Index < _stateErasedTo
            || retained.Recorded.Any(snapshot => snapshot.Number <= _staleSnapshotNumber))
        {
            snapshots.TakeEvenIfUpToDate();
            return "it is taking a snapshot";
        }

        // The compaction below would otherwise leave a gap in the archive.
        if (archive.Lacks(newest.Index))
        {
            return ErasureProgress.AwaitsArchive;
        }

        // The entries in memory would otherwise reach the journal of the next new member.
        state.Log.CompactTo(Math.Max(state.Log.BaseIndex, Math.Min(_stateErasedTo, machine.LastApplied)));
        if (compaction.DeletedSequenceNr < _deleteTo)
        {
            // The last sealed events may share a batch with entries that only a later snapshot covers.
            if (!compaction.IsDeleting && !compaction.TryDeleteJournalPast(_deleteTo) && machine.LastApplied > newest.Index)
            {
                snapshots.TakeEvenIfUpToDate();
            }

            return "it is compacting its journal";
        }

        return files.HasSnapshotBefore(_staleSnapshotNumber + 1) ? "it is deleting its old snapshots" : null;
    }
}
