using Akka.Event;
using Raft.Actors.Applying;
using Raft.Actors.Dispatch;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.State;

namespace Raft.Actors.Node.Machine;

/// <summary>
/// The node's handling of a state machine that throws (docs/architecture.md, When a state machine throws). The first time it
/// starts again with a fresh state machine. Where that one throws at the same entry, the node stays up without a state: it votes,
/// replicates and commits, so that the group can decide to skip the entry. Once a skip is committed, each server whose state was
/// made with the entry, or stopped at it, builds its state anew without it (<see cref="Log.SkippedEntries"/>).
/// </summary>
internal sealed class MachineFaults(
    NodeState state, Outbox outbox, MachineState machine, LastWords lastWords, FailedEntries? failedBefore)
{
    // Whether an election was left to servers that have a state since a leader was heard last.
    private bool _hasWaitedLonger;
    private bool _rebuilds;

    private bool IsAlone => state.Configuration.Voters is [_];

    /// <summary>The state machine has thrown. A node that is stopping anyway does not stay.</summary>
    public void OnFault(StateMachineFault fault)
    {
        var failed = fault.Entries with { Times = failedBefore?.Holds(fault) == true ? failedBefore.Times + 1 : 1 };
        if (failed.Times > 1 && !lastWords.IsStopping)
        {
            StayWithoutState(fault, failed.Times);
            return;
        }

        outbox.Logger.Error(
            fault.Cause, "{0} stops, and starts again with a fresh state machine: {1}", state.Name, fault.InWords);
        lastWords.Fail(
            new NodeFailed(fault.InWords, index => new StateMachineFailed(index, fault.Cause.Message, Outcome.Unknown))
            {
                Entries = failed,
            },
            new Unavailable(fault.InWords));
    }

    /// <summary>Another life would end in the same way.</summary>
    private void StayWithoutState(StateMachineFault fault, int times)
    {
        machine.StopAt(fault);
        outbox.Logger.Error(fault.Cause, "{0} stays up without a state: {1}", state.Name, machine.StoppedInWords);
        var shortest = 6 * state.Settings.RestartMaxBackoff;
        StartRetryTimer(Backoff.Exponential(shortest, 60 * shortest, times - 1, state.Random));
    }

    private void StartRetryTimer(TimeSpan pause) => outbox.Timers.StartSingleTimer(NodeTick.Retry, NodeTick.Retry, pause);

    /// <summary>
    /// The cause may be gone, as a full disk may. It is tried again at growing pauses, of a minute and more. A leader leaves that
    /// to its followers, and makes way when one of them has come further.
    /// </summary>
    public void OnRetry()
    {
        if (machine.StoppedAt is not { } fault)
        {
            return;
        }

        if (state.Role == RaftRole.Leader && !IsAlone)
        {
            StartRetryTimer(state.Settings.RestartMaxBackoff);
            return;
        }

        RestartAtOnce($"it tries again to apply {fault.Place}");
    }

    /// <summary>
    /// Ends this life of the node in good order. The next one builds its state anew, with a fresh state machine.
    /// </summary>
    public void RestartAtOnce(string reason)
    {
        var failed = machine.StoppedAt?.Entries;
        outbox.Logger.Info("{0} starts again: {1}", state.Name, reason);
        lastWords.Fail(
            new NodeFailed(reason, index => new StateMachineFailed(index, reason, Outcome.Unknown))
            {
                Entries = failed is null ? null : failed with { Times = failedBefore!.Times + 1 },
                IsWanted = true,
            },
            new Unavailable(reason));
    }

    /// <summary>A leader is heard.</summary>
    public void HearLeader() => _hasWaitedLonger = false;

    /// <summary>Whether a server without a state leaves an election to those that have one, this once.</summary>
    public bool LeavesElectionToOthers()
    {
        _hasWaitedLonger = (machine.StoppedAt is not null || !machine.Integrity.IsTrusted) && !_hasWaitedLonger;
        return _hasWaitedLonger;
    }

    /// <summary>
    /// Skips are committed. Those who asked are told here, as the state machine of a leader that skips answers nobody. Where the
    /// state was made with an entry that is skipped, this life of the node is over, and nobody is answered from that state.
    /// </summary>
    /// <param name="before">Up to where the log was committed before.</param>
    /// <param name="replies">The clients that wait, each with its entry; those who asked for a skip are taken out.</param>
    /// <returns>Whether the state stands.</returns>
    public bool OnSkipsCommitted(long before, ref ImmutableArray<PendingReply> replies)
    {
        var isWrong = false;
        foreach (var skip in state.Log.Skips.CommittedBetween(before, state.CommitIndex))
        {
            outbox.Logger.Warning("{0} skips entry {1} of term {2}, by entry {3}", state.Name, skip.Index, skip.Term, skip.At);
            foreach (var pending in replies.Where(pending => pending.Index == skip.At))
            {
                outbox.Tell(pending.Client, new EntrySkipped(skip.Index, skip.Term, skip.At));
            }

            replies = replies.RemoveAll(pending => pending.Index == skip.At);
            if (machine.StoppedAt is null && machine.HandedOut >= skip.Index)
            {
                outbox.Logger.Error(
                    "{0} has applied entry {1}, which the group skips: it gives up its state and builds it anew",
                    state.Name, skip.Index);
                isWrong = true;
            }
        }

        if (isWrong)
        {
            foreach (var pending in replies)
            {
                var answer = new StateMachineFailed(pending.Index, "an entry before it is skipped", Outcome.Unknown);
                outbox.Tell(pending.Client, answer);
            }

            RestartAtOnce("its state was made with an entry that is skipped");
        }

        return !isWrong;
    }

    /// <summary>
    /// Builds the state anew where the entry that stopped it is skipped. A leader goes on until another server has a state, so
    /// that the others learn from it that the skip is committed.
    /// </summary>
    public void RebuildIfSkipped()
    {
        if (machine.StoppedAt is { } fault && !_rebuilds && (state.Role != RaftRole.Leader || IsAlone) && IsSkipped(fault))
        {
            _rebuilds = true;
            state.Journal.WhenDurable(() => RestartAtOnce("it builds its state anew, without a skipped entry"));
        }
    }

    private bool IsSkipped(StateMachineFault fault) =>
        state.Log.Skips.Committed(state.CommitIndex).Any(skip => skip.Index >= fault.Index && skip.Index <= fault.LastIndex);
}
