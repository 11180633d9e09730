using Akka.Event;
using Raft.Actors.Node.Consensus.Snapshots;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;

namespace Raft.Actors.Node.Consensus;

/// <summary>
/// Rebuilds a node's state by replaying its journal. After log compaction the journal no longer starts at the first event;
/// recovery then fails unless the newest snapshot covers everything that was deleted.
/// </summary>
internal sealed class JournalRecovery(NodeState state, NodeOutput output, RetainedSnapshots retained, LogCompactor compaction)
{
    private const string Remedy = JournalDamage.Remedy;

    // The sequence numbers of the first and the latest replayed event. The first is above 1 if earlier events were deleted.
    private long _firstSequenceNr;
    private long _lastSequenceNr;
    private long _baseSequenceNr;

    // The first entry of a journal whose beginning was deleted. It stands in as the log's base.
    private LogEntry? _baseEntry;

    /// <summary>Replays one journal event.</summary>
    /// <exception cref="InvalidOperationException">The journal is corrupt, or was not written by this library.</exception>
    public void Replay(long sequenceNr, object journalEvent)
    {
        CheckSequence(sequenceNr);
        switch (journalEvent)
        {
            case HardStateChanged changed:
                state.HardState.Recover(changed.Term, changed.VotedFor);
                break;
            case JournalIdentified identified:
                state.Identity.Recover(identified.Journal, identified.Group);
                break;
            case SurvivorSeen survivor:
                state.Identity.RecoverSurvivor(survivor.Server);
                break;
            case EntriesAppended appended:
                ReplayEntries(appended);
                state.Log.OnStored(appended, sequenceNr);
                break;
            case SnapshotBegun begun:
                retained.RecoverNumber(begun.Number);
                break;
            case SnapshotCompleted completed:
                ReplaySnapshot(completed);
                break;
            case SafetyBroken broken:
                state.Safety.RecordViolation(broken.Reason);
                break;
            case SafetyRestored:
                state.Safety.ClearViolation(state.Log.LastTerm, state.Log.LastIndex);
                break;
            default:
                throw new InvalidOperationException(
                    $"the journal of {state.Name} contains a {journalEvent.GetType()}, which is not a RaftAkka event");
        }

        compaction.Add(sequenceNr, (IJournalEvent)journalEvent);
    }

    /// <summary>Validates the recovered state after the whole journal has been replayed.</summary>
    /// <exception cref="InvalidOperationException">
    /// The log does not continue from the newest snapshot, has no group identity, or has an invalid term.
    /// </exception>
    public void Validate()
    {
        if (state.Term > TermLimits.MaxTerm)
        {
            throw new InvalidOperationException(
                $"the journal of {state.Name} has the invalid term {state.Term}. Stop the group, and recover one server");
        }

        RebaseOnSnapshot();
        CheckLogFollowsSnapshot();
        if (state.Log.LastIndex > 0 && (state.Identity.Journal.IsNone || state.Identity.Group.IsNone))
        {
            throw new InvalidOperationException($"the journal of {state.Name} has entries but no group identity: {Remedy}");
        }
    }

    /// <summary>Logs the state that the server starts with.</summary>
    /// <param name="isEmpty">Whether the server has never been part of a group.</param>
    public void LogResult(bool isEmpty)
    {
        var log = state.Log;
        var initialConfiguration = state.Settings.InitialConfiguration;
        if (isEmpty && initialConfiguration.IsVoter(state.Self))
        {
            output.Logger.Info(
                "{Server} started with an empty journal: the group will bootstrap with configuration {Configuration} once "
                    + "every voter has confirmed that it is empty",
                state.Name, initialConfiguration);
        }
        else if (log.LastIndex > 0 || state.Term > 0)
        {
            output.Logger.Info(
                "{Server} recovered from its journal: term {Term}, entries {FirstIndex} to {LastIndex}/{LastTerm}",
                state.Name, state.Term, log.FirstIndex, log.LastIndex, log.LastTerm);
        }
        else
        {
            output.Logger.Warning(
                "{Server} started with an empty journal and is not listed as a voter in raft.servers: it waits to be added to "
                    + "a group. For a new cluster, list all servers, as in Raft__Servers=n1@host:port,n2@host:port,n3@host:port",
                state.Name);
        }
    }

    /// <summary>
    /// Detects gaps in the sequence numbers. Akka.Persistence silently skips missing rows, and a log with a gap cannot be
    /// trusted.
    /// </summary>
    private void CheckSequence(long sequenceNr)
    {
        if (_lastSequenceNr > 0 && sequenceNr != _lastSequenceNr + 1)
        {
            throw new InvalidOperationException(
                $"the journal of {state.Name} is missing events {_lastSequenceNr + 1} to {sequenceNr - 1}: {Remedy}");
        }

        _firstSequenceNr = _lastSequenceNr == 0 ? sequenceNr : _firstSequenceNr;
        _lastSequenceNr = sequenceNr;
    }

    private void ReplayEntries(EntriesAppended appended)
    {
        var log = state.Log;
        var configurations = state.Configurations;
        var first = appended.FirstIndex;
        if (first > log.BaseIndex && first <= log.LastIndex)
        {
            log.TruncateFrom(first);
            configurations.TruncateFrom(first);
        }
        else if (first != log.LastIndex + 1 && _firstSequenceNr > 1)
        {
            // The earlier entries were compacted into a snapshot whose event comes later in the journal. The first remaining
            // entry, which that snapshot also covers, becomes the log's base.
            _baseEntry = appended.Entries[0];
            _baseSequenceNr = _lastSequenceNr;
            log.Reset(first, appended.Entries[0].Term);
            configurations.TruncateFrom(first);
            configurations.Append(appended.Entries[0]);
            first++;
        }

        foreach (var entry in appended.Entries)
        {
            if (entry.Index >= first)
            {
                log.Append(entry);
                configurations.Append(entry);
            }
        }
    }

    private void ReplaySnapshot(SnapshotCompleted completed)
    {
        state.HardState.Recover(completed.Term, completed.VotedFor);
        state.Identity.Recover(completed.Journal, completed.Group);
        retained.Recover(completed);
        var content = completed.Newest.Content;
        if (completed.DiscardsLog || content.Index > state.Log.LastIndex)
        {
            state.Log.Reset(content.Index, content.Term);
        }

        state.Configurations.Install(content.Index, content.ConfigurationIndex, content.Configuration, completed.DiscardsLog);
    }

    /// <summary>
    /// Makes the newest snapshot the log's base if the journal starts with the entry after it. Compaction keeps the snapshot's
    /// own entry, but damage may have taken it.
    /// </summary>
    private void RebaseOnSnapshot()
    {
        var log = state.Log;
        if (_baseEntry is not { } first || retained.Newest is not { } newest || log.BaseIndex != newest.Index + 1)
        {
            return;
        }

        log.Prepend(first, _baseSequenceNr, newest.Content.Term);
    }

    /// <summary>Verifies that the log continues from the newest snapshot without a gap.</summary>
    private void CheckLogFollowsSnapshot()
    {
        var log = state.Log;
        if (retained.Newest is not { } newest)
        {
            if (_firstSequenceNr > 1 || log.BaseIndex > 0)
            {
                throw new InvalidOperationException(
                    $"the journal of {state.Name} starts at event {_firstSequenceNr}, but no snapshot covers the earlier events: "
                    + Remedy);
            }

            return;
        }

        if (log.TermAt(newest.Index) != newest.Content.Term)
        {
            throw new InvalidOperationException(
                $"the log of {state.Name} ({log.FirstIndex} to {log.LastIndex}) does not continue from its newest snapshot at "
                + $"entry {newest.Index}/{newest.Content.Term}: {Remedy}");
        }

        if (!state.Settings.Snapshots.IsEnabled)
        {
            throw new InvalidOperationException(
                $"the journal of {state.Name} continues from a snapshot at index {newest.Index}, but no snapshot store is "
                + "configured: set raft.snapshots.plugin");
        }
    }
}
