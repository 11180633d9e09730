using Akka.Event;
using Raft.Actors.Log;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Machine;
using Raft.Actors.Node.Snapshotting;
using Raft.Actors.Node.State;

namespace Raft.Actors.Node.Following;

/// <summary>
/// The receiver of AppendEntries (figure 3.1) and of heartbeats. An answer leaves once all that it asserts is durable. Messages
/// that wait for the same write share one answer: a disk that hangs would otherwise pile answers up.
/// </summary>
internal sealed class LogReceiver(
    NodeState state, Outbox outbox, MachineState machine, Serving serving, KeptSnapshots kept, LocalSnapshots snapshots,
    FollowerRest rest)
{
    private HeldConfirmation? _latest;
    private (IActorRef Leader, Heartbeat Heartbeat)? _heldHeartbeat;

    /// <summary>Entries of the leader that this server follows.</summary>
    /// <exception cref="SafetyBrokenException">They contradict a committed entry. Nothing has changed.</exception>
    public void OnAppendEntries(AppendEntries append)
    {
        // Rule 2: the log must have the entry before them.
        state.CheckAgainstCommitted(append.PrevLogIndex, append.PrevLogTerm, append.Header.From);
        var match = LogMatching.Check(state.Log.View, append.PrevLogIndex, append.PrevLogTerm, append.Entries);
        if (!match.IsMatch)
        {
            Deny(append, match);
            return;
        }

        if (match.KnownEntries < append.Entries.Length && append.Entries[match.KnownEntries].Index == state.Log.LastIndex + 1
            && MustRefuse(append.Entries.AsSpan()[match.KnownEntries..]))
        {
            RefuseEntries(append, match.KnownEntries);
            return;
        }

        // Rules 3 and 4: conflicting entries go, new ones come.
        Append(append, match.KnownEntries);
        if (match.MatchIndex >= state.CommitIndex)
        {
            state.Safety.Trust();
        }

        // Rule 5: the commit index follows the leader's.
        Confirm(append, match);
    }

    private void Append(AppendEntries append, int known)
    {
        if (known == append.Entries.Length)
        {
            return;
        }

        var first = append.Entries[known].Index;
        if (first <= state.Log.LastIndex)
        {
            var last = state.Log.LastIndex;
            state.Truncate(first);
            outbox.Logger.Info("{0} replaces uncommitted entries {1} to {2} with the leader's", state.Name, first, last);
        }

        for (var i = known; i < append.Entries.Length; i++)
        {
            state.Append(append.Entries[i]);
        }
    }

    /// <summary>
    /// Whether the log is full of what a snapshot will let go of. Where nothing in it is known to be committed, as
    /// after a restart of the whole group, no snapshot can, and only the entries to come tell what is: they are taken,
    /// no more than the leader has, which is bounded itself.
    /// </summary>
    /// <remarks>
    /// A server whose state machine has stopped takes twice as much: the skip that helps it comes after what a leader
    /// took in before it stopped too. Entries that no client made it takes in any case: elections may have brought many
    /// before the skip (seed 760004540).
    /// </remarks>
    private bool MustRefuse(ReadOnlySpan<LogEntry> entries) => machine.StoppedAt is null
        ? state.IsLogFull && (snapshots.NeedsLeaders || state.CommitIndex > kept.NewestIndex)
        : state.IsLogFullBy(2) && HasEntryOfClient(entries);

    private static bool HasEntryOfClient(ReadOnlySpan<LogEntry> entries)
    {
        foreach (var entry in entries)
        {
            if (!entry.IsOfGroup)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// There is no room for new entries. The leader takes them as lost and tries again at growing intervals; meanwhile
    /// this server commits what it has. A server that only a snapshot of the leader can help says so.
    /// </summary>
    private void RefuseEntries(AppendEntries append, int known)
    {
        if (outbox.ShouldLog(append.Header.From, "full"))
        {
            outbox.Logger.Warning(
                "{0} takes no more entries: its log has {1} bytes, and there is no new snapshot that could shorten it",
                state.Name, state.Log.Bytes);
        }

        var last = append.PrevLogIndex + known;
        if (snapshots.NeedsLeaders)
        {
            Confirm(append with { Entries = append.Entries[..known] }, LogMatch.Matches(last, known));
        }
        else
        {
            state.CommitUpTo(Math.Min(Math.Min(append.LeaderCommit, last), state.Journal.DurableIndex));
        }
    }

    /// <summary>
    /// The log matches the leader's. It is confirmed, and what is committed of it counts, once all of it is durable.
    /// </summary>
    private void Confirm(AppendEntries append, LogMatch match)
    {
        if (append.TraceParent is { } cause)
        {
            var since = state.Now;
            state.Journal.WhenDurable(() => state.Metrics.Trace("raft.journal", cause, since));
        }

        var commitIndex = Math.Min(append.LeaderCommit, match.MatchIndex);
        var write = state.Journal.AwaitedWrite;
        if (write > 0 && _latest?.TryJoin(write, outbox.Sender, append, match.MatchIndex, commitIndex) == true)
        {
            return;
        }

        var confirmation = new HeldConfirmation(write, outbox.Sender, append, match.MatchIndex, commitIndex);
        _latest = confirmation;
        state.Journal.WhenDurable(() =>
        {
            if (state.Term == confirmation.Term)
            {
                var (sequence, matchIndex) = (confirmation.Sequence, confirmation.MatchIndex);
                var answer = NewAnswer(append, sequence, success: true, matchIndex, conflictTerm: 0, conflictIndex: 0);
                outbox.Tell(confirmation.Leader, answer);
                state.CommitUpTo(confirmation.CommitIndex);
            }
        });
    }

    /// <summary>The log does not match the leader's. That holds at once.</summary>
    public void Deny(AppendEntries append, LogMatch match) => outbox.Reply(
        NewAnswer(append, append.Sequence, success: false, matchIndex: 0, match.ConflictTerm, match.ConflictIndex));

    private AppendEntriesResponse NewAnswer(
        AppendEntries append, long sequence, bool success, long matchIndex, long conflictTerm, long conflictIndex) => new(
        state.HeaderTo(append.Header.From), sequence, success, matchIndex, conflictTerm, conflictIndex, snapshots.NeedsLeaders);

    /// <summary>
    /// The leader is heard. A heartbeat waits for no entries; only for its term, once, where that is new and not yet durable. The
    /// latest stands for those before it.
    /// </summary>
    public void OnHeartbeat(Heartbeat heartbeat)
    {
        machine.Integrity.TrustedLeaderTerm = heartbeat.IsLeaderUntrusted ? 0 : state.Term;
        if (state.HardState.DurableTerm == state.Term)
        {
            Answer(outbox.Sender, heartbeat);
            return;
        }

        if (_heldHeartbeat is null)
        {
            state.Journal.WhenDurable(AnswerHeld);
        }

        _heldHeartbeat = (outbox.Sender, heartbeat);
    }

    private void AnswerHeld()
    {
        var term = state.Term;
        if (_heldHeartbeat is var (leader, heartbeat) && heartbeat.Header.Term == term && state.HardState.DurableTerm == term)
        {
            Answer(leader, heartbeat);
        }

        _heldHeartbeat = null;
    }

    /// <summary>
    /// Says with the answer what this server reads, in full where the leader asks for it and does not know it; and why it serves
    /// nobody, if it does not.
    /// </summary>
    private void Answer(IActorRef leader, Heartbeat heartbeat)
    {
        var response = new HeartbeatResponse(state.HeaderTo(heartbeat.Header.From), heartbeat.Sequence);
        var abilities = machine.Version.Abilities;
        var report = heartbeat.KnownReport is null ? null : machine.Integrity.Report;
        outbox.Tell(leader, heartbeat.KnownAbilities is not { } known
            ? response
            : response with
            {
                AbilitiesDigest = abilities.Digest,
                Abilities = known == abilities.Digest ? null : abilities,
                NotServing = serving.WhyNot,
                State = new StateReport(machine.LastApplied, machine.StoppedAt?.Index ?? 0),
                MayRest = rest.IsPossible,
                ReportRevision = report?.Revision,
                Report = report?.Revision == heartbeat.KnownReport ? null : report,
            });
    }
}
