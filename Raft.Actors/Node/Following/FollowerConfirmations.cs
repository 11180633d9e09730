using Akka.Actor;
using Akka.Event;
using Raft.Actors.Log;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Machine;
using Raft.Actors.Node.Snapshotting;
using Raft.Actors.Node.State;
using Raft.Actors.Protocol;

namespace Raft.Actors.Node.Following;

/// <summary>
/// What a follower answers its leader, once what the answer asserts is durable. What waits for the same write is answered
/// once, by the latest: a disk that hangs would otherwise pile answers up.
/// </summary>
internal sealed class FollowerConfirmations(
    NodeState state, Outbox outbox, MachineState machine, Serving serving, KeptSnapshots kept, LocalSnapshots snapshots)
{
    private HeldConfirmation? _latest;
    private (IActorRef Leader, Heartbeat Heartbeat)? _heldHeartbeat;

    /// <summary>Whether there is room for what the leader sends.</summary>
    public LogRoom Room { get; } = new(state, machine, kept, snapshots);

    /// <summary>
    /// There is no room for new entries. The leader takes them as lost and tries again at growing intervals; meanwhile
    /// this server commits what it has. A server that only a snapshot of the leader can help says so.
    /// </summary>
    public void RefuseEntries(AppendEntries append, int known, long durableIndex)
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
            state.CommitUpTo(Math.Min(Math.Min(append.LeaderCommit, last), durableIndex));
        }
    }

    /// <summary>
    /// The log matches the leader's. It is confirmed, and what is committed of it counts, once all of it is durable.
    /// </summary>
    public void Confirm(AppendEntries append, LogMatch match)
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
    public void Deny(AppendEntries append, LogMatch match) => outbox.Tell(
        outbox.Sender, NewAnswer(append, append.Sequence, success: false, matchIndex: 0, match.ConflictTerm, match.ConflictIndex));

    private AppendEntriesResponse NewAnswer(
        AppendEntries append, long sequence, bool success, long matchIndex, long conflictTerm, long conflictIndex) => new(
        state.HeaderTo(append.Header.From), sequence, success, matchIndex, conflictTerm, conflictIndex, snapshots.NeedsLeaders);

    /// <summary>
    /// The leader is heard. A heartbeat waits for no entries; only for its term, once, where that is new and not yet durable. The
    /// latest stands for those before it.
    /// </summary>
    public void Confirm(Heartbeat heartbeat)
    {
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
        outbox.Tell(leader, heartbeat.KnownAbilities is not { } known
            ? response
            : response with
            {
                AbilitiesDigest = abilities.Digest,
                Abilities = known == abilities.Digest ? null : abilities,
                NotServing = serving.WhyNot,
                State = new StateReport(machine.LastApplied, machine.StoppedAt?.Index ?? 0),
            });
    }
}
