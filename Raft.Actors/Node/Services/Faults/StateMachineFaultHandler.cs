using Akka.Event;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Node.Services.Integrity;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Log;

namespace Raft.Actors.Node.Services.Faults;

/// <summary>
/// Handles exceptions from the state machine (docs/internals/recovery.md, State machine failures). After the first, the node
/// restarts with a new state machine. If that throws at the same entry, the node stays up without a state: it still votes,
/// replicates and commits, so the group can skip the entry. Once a skip is committed, each server that applied the entry or
/// stopped at it rebuilds its state without it (<see cref="SkippedEntries"/>).
/// </summary>
internal sealed class StateMachineFaultHandler(
    NodeState state, NodeOutput output, StateMachineProxy machine, ReplicaIntegrity integrity, NodeTermination termination,
    FailedEntries? previousFailure)
{
    private bool _isRebuilding;

    private int NextOccurrence => (previousFailure?.Occurrences ?? 1) + 1;

    private bool IsSoleVoter => state.Configuration.Voters is [_];

    /// <summary>
    /// Restarts the node after the state machine's first fault at an entry. After a repeated fault, keeps the node running
    /// without a state, unless it is already stopping.
    /// </summary>
    public void OnFault(StateMachineFault fault)
    {
        // Each retry may compare a newer hash, so a mismatch counts as repeated wherever it is found.
        if (fault.IsReplayMismatch)
        {
            StayWithoutState(fault, NextOccurrence);
            return;
        }

        var failed = fault.Entries with
        {
            Occurrences = previousFailure?.Contains(fault) == true ? previousFailure.Occurrences + 1 : 1,
        };
        if (failed.Occurrences > 1 && !termination.IsStopping)
        {
            StayWithoutState(fault, failed.Occurrences);
            return;
        }

        output.Logger.Error(
            fault.Cause, "{Server} is restarting with a new state machine: {Fault}", state.Name, fault.Description);
        termination.Fail(
            new NodeFailed(fault.Description, index => new StateMachineFailed(index, fault.Cause.Message, RaftOutcome.Unknown))
            {
                Entries = failed,
            },
            new Unavailable(fault.Description));
    }

    /// <summary>Records that the state machine applies no more entries in this incarnation.</summary>
    public void StopAt(StateMachineFault fault)
    {
        machine.StopAt(fault);
        integrity.ReplayProblem = fault.IsOfReplayCheck ? machine.FaultDescription : null;
    }

    /// <summary>Keeps the node running without a state, because another restart would fail in the same way.</summary>
    private void StayWithoutState(StateMachineFault fault, int occurrences)
    {
        StopAt(fault);
        var thrown = fault.IsReplayMismatch ? null : fault.Cause;
        output.Logger.Error(thrown, "{Server} continues without a state: {Reason}", state.Name, machine.FaultDescription);
        var minDelay = 6 * state.Settings.RestartMaxBackoff;
        StartRetryTimer(Backoff.Exponential(minDelay, 60 * minDelay, occurrences - 1, state.Random));
    }

    private void StartRetryTimer(TimeSpan delay) => output.Timers.StartSingleTimer(NodeTick.Retry, NodeTick.Retry, delay);

    /// <summary>
    /// Retries the failed entry, because the cause may be transient, such as a full disk. Retries back off exponentially,
    /// from about a minute. A leader leaves retrying to its followers, and transfers leadership when one of them gets
    /// further.
    /// </summary>
    public void OnRetry()
    {
        if (machine.StoppedAt is not { } fault)
        {
            return;
        }

        if (state.Role == RaftRole.Leader && !IsSoleVoter)
        {
            StartRetryTimer(state.Settings.RestartMaxBackoff);
            return;
        }

        RestartNode($"it retries applying {fault.Location}");
    }

    /// <summary>Restarts the node deliberately. The next incarnation rebuilds its state with a new state machine.</summary>
    public void RestartNode(string reason)
    {
        var failed = machine.StoppedAt?.Entries;
        output.Logger.Info("{Server} is restarting: {Reason}", state.Name, reason);
        termination.Fail(
            new NodeFailed(reason, index => new StateMachineFailed(index, reason, RaftOutcome.Unknown))
            {
                Entries = failed is null ? null : failed with { Occurrences = NextOccurrence },
                IsIntentional = true,
            },
            new Unavailable(reason));
    }

    /// <summary>
    /// Handles newly committed skip entries. It responds to their clients directly, because the leader's state machine has
    /// stopped. If the local state includes a skipped entry, the node restarts, and no client gets a result from that state.
    /// </summary>
    /// <param name="previous">The previous commit index.</param>
    /// <param name="replies">The waiting clients and their entries. Clients that requested a skip are removed.</param>
    /// <returns>Whether the local state is still valid.</returns>
    public bool OnSkipsCommitted(long previous, ref ImmutableArray<PendingReply> replies)
    {
        var isStateInvalid = false;
        foreach (var skip in state.Log.Skips.CommittedBetween(previous, state.CommitIndex))
        {
            output.Logger.Warning(
                "{Server} skipped entry {Index} of term {Term} because of entry {SkipIndex}",
                state.Name, skip.Index, skip.Term, skip.At);
            foreach (var pending in replies.Where(pending => pending.Index == skip.At))
            {
                output.Tell(pending.Client, new EntrySkipped(skip.Index, skip.Term, skip.At));
            }

            replies = replies.RemoveAll(pending => pending.Index == skip.At);
            if (machine.StoppedAt is null && machine.LastDispatched >= skip.Index)
            {
                output.Logger.Error(
                    "{Server} has applied entry {Index}, which the group skipped: it discards its state and rebuilds it",
                    state.Name, skip.Index);
                isStateInvalid = true;
            }
        }

        if (isStateInvalid)
        {
            foreach (var pending in replies)
            {
                var response = new StateMachineFailed(pending.Index, "an earlier entry was skipped", RaftOutcome.Unknown);
                output.Tell(pending.Client, response);
            }

            RestartNode("its state includes an entry that was skipped");
        }

        return !isStateInvalid;
    }

    /// <summary>
    /// Rebuilds the state if the entry at which the state machine stopped has been skipped. A leader that is not the only
    /// voter waits until it is no longer the leader, so that the followers first learn from it that the skip is committed.
    /// </summary>
    public void RebuildIfSkipped()
    {
        if (machine.StoppedAt is { } fault && !_isRebuilding && (state.Role != RaftRole.Leader || IsSoleVoter)
            && IsSkipped(fault))
        {
            _isRebuilding = true;
            state.Journal.WhenDurable(() => RestartNode("it rebuilds its state without a skipped entry"));
        }
    }

    private bool IsSkipped(StateMachineFault fault) =>
        state.Log.Skips.Committed(state.CommitIndex).Any(skip => skip.Index >= fault.Index && skip.Index <= fault.LastIndex);
}
