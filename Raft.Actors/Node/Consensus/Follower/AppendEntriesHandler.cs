using Akka.Event;
using Raft.Actors.Node.Consensus.Snapshots;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Storage.Log;

namespace Raft.Actors.Node.Consensus.Follower;

/// <summary>
/// The receiver's rules 2 to 5 of AppendEntries (figure 2). A response is sent only once everything that it asserts is
/// durable. Requests that wait for the same write share one response, so a stalled disk does not accumulate responses.
/// </summary>
internal sealed class AppendEntriesHandler(NodeState state, NodeOutput output, SnapshotCoordinator snapshots)
{
    private PendingAcknowledgement? _latestAcknowledgement;
    private (AppendEntries Request, IActorRef Sender, TimeSpan At)? _dropped;

    /// <summary>Handles an AppendEntries request from the current leader.</summary>
    /// <exception cref="SafetyBrokenException">The request contradicts a committed entry. The state is unchanged.</exception>
    public void OnAppendEntries(AppendEntries append)
    {
        // A correct leader never contradicts a committed entry.
        state.CheckAgainstCommitted(append.PrevLogIndex, append.PrevLogTerm, append.Header.From);
        if (append.Entries is [.., var last] && last.Index < state.Log.BaseIndex)
        {
            state.CheckAgainstCommitted(last.Index, last.Term, append.Header.From);
        }

        // Rule 2: the log must contain an entry that matches PrevLogIndex and PrevLogTerm.
        var match = LogMatching.Check(state.Log.View, append.PrevLogIndex, append.PrevLogTerm, append.Entries);
        if (!match.IsMatch)
        {
            if (output.ShouldLog(append.Header.From, "mismatch"))
            {
                output.Logger.Info(
                    "{Server} rejected entries after {Index}/{Term} from {Leader}: its log lacks that entry, and ends at "
                    + "{LastIndex}/{LastTerm}",
                    state.Name, append.PrevLogIndex, append.PrevLogTerm, append.Header.From, state.Log.LastIndex,
                    state.Log.LastTerm);
            }

            Reject(append, match);
            return;
        }

        if (match.KnownEntries < append.Entries.Length && append.Entries[match.KnownEntries].Index == state.Log.LastIndex + 1
            && snapshots.IsOverLogLimit(append.Entries.AsSpan()[match.KnownEntries..]))
        {
            DropEntries(append, match.KnownEntries);
            return;
        }

        // Rules 3 and 4: truncate conflicting entries and append the new ones.
        Append(append, match.KnownEntries);
        if (match.MatchIndex >= state.CommitIndex)
        {
            state.Safety.ClearContradiction();
        }

        // Rule 5: advance the commit index to the leader's, but not beyond the entries that this request has matched.
        AcknowledgeAndCommit(append, match);
    }

    /// <summary>
    /// Receives the request that a full log has dropped again once the log has room, as if the network had delayed it. Otherwise
    /// each snapshot would cost a response timeout, and a busy leader would leave this server behind.
    /// </summary>
    public void RedeliverIfLogHasRoom()
    {
        if (_dropped is not var (request, sender, droppedAt) || state.IsLogFull)
        {
            return;
        }

        // The leader no longer waits for an older request, which would only pretend that it is alive.
        _dropped = null;
        if (state.Now - droppedAt < state.Settings.Replication.ResponseTimeout)
        {
            output.Self.Tell(request, sender);
        }
    }

    private void Append(AppendEntries append, int knownEntries)
    {
        if (knownEntries == append.Entries.Length)
        {
            return;
        }

        var first = append.Entries[knownEntries].Index;
        if (first <= state.Log.LastIndex)
        {
            var last = state.Log.LastIndex;
            state.Truncate(first);
            output.Logger.Info(
                "{Server} replaced uncommitted entries {FirstIndex} to {LastIndex} with the leader's", state.Name, first, last);
        }

        for (var i = knownEntries; i < append.Entries.Length; i++)
        {
            state.Append(append.Entries[i]);
        }
    }

    /// <summary>
    /// Drops new entries because the log is full. Unless there is room soon, the leader treats them as lost and retries with
    /// backoff, while this server commits the entries that it already has. If this server needs the leader's snapshot, it still
    /// responds, in order to request it.
    /// </summary>
    private void DropEntries(AppendEntries append, int knownEntries)
    {
        if (output.ShouldLog(append.Header.From, "full"))
        {
            output.Logger.Warning(
                "{Server} stopped accepting entries: its log has {Bytes} bytes, and there is no new snapshot to compact it",
                state.Name, state.Log.Bytes);
        }

        var last = append.PrevLogIndex + knownEntries;
        if (snapshots.NeedsLeaderSnapshot)
        {
            var known = append with { Entries = append.Entries[..knownEntries] };
            AcknowledgeAndCommit(known, LogMatch.Matches(last, knownEntries));
        }
        else
        {
            _dropped = (append, output.Sender, state.Now);
            state.CommitUpTo(Math.Min(Math.Min(append.LeaderCommit, last), state.Journal.DurableIndex));
        }
    }

    /// <summary>Acknowledges matching entries and advances the commit index, once the entries are durable.</summary>
    private void AcknowledgeAndCommit(AppendEntries append, LogMatch match)
    {
        if (append.TraceParent is { } traceParent)
        {
            var since = state.Now;
            state.Journal.WhenDurable(() => state.Metrics.Trace("raft.journal", traceParent, since));
        }

        var commitIndex = Math.Min(append.LeaderCommit, match.MatchIndex);
        if (state.WriteTimes.Last > state.Settings.Journal.SlowWriteTime)
        {
            // Durable entries would wait for two more writes, and the server would lag behind a leader with the same disk.
            state.CommitUpTo(Math.Min(commitIndex, state.Journal.DurableIndex));
        }

        var write = state.Journal.AwaitedWrite;
        if (write > 0 && _latestAcknowledgement?.TryMerge(write, output.Sender, append, match.MatchIndex, commitIndex) == true)
        {
            return;
        }

        var acknowledgement = new PendingAcknowledgement(write, output.Sender, append, match.MatchIndex, commitIndex);
        _latestAcknowledgement = acknowledgement;
        state.Journal.WhenDurable(() =>
        {
            if (state.Term == acknowledgement.Term)
            {
                var sequence = acknowledgement.Sequence;
                var matchIndex = acknowledgement.MatchIndex;
                var response = CreateResponse(append, sequence, success: true, matchIndex, conflictTerm: 0, conflictIndex: 0);
                output.Tell(acknowledgement.Leader, response);
                state.CommitUpTo(acknowledgement.CommitIndex);
            }
        });
    }

    /// <summary>Rejects an AppendEntries request. A rejection does not have to wait for the journal.</summary>
    public void Reject(AppendEntries append, LogMatch match) => output.Reply(
        CreateResponse(append, append.Sequence, success: false, matchIndex: 0, match.ConflictTerm, match.ConflictIndex));

    private AppendEntriesResponse CreateResponse(
        AppendEntries append, long sequence, bool success, long matchIndex, long conflictTerm, long conflictIndex) =>
        new(
            state.HeaderTo(append.Header.From), sequence, success, matchIndex, conflictTerm, conflictIndex,
            snapshots.NeedsLeaderSnapshot);
}
