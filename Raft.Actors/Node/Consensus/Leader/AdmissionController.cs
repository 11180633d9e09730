using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Proposals;
using Raft.Actors.Node.Consensus.Snapshots;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Node.Services;
using Raft.Actors.Node.Services.Clocks;
using Raft.Actors.Node.Services.Health;
using Raft.Actors.Node.Services.Restore;
using Raft.Actors.Node.Services.Transactions;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Protocol.Stored;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.StateMachine.Sessions;

namespace Raft.Actors.Node.Consensus.Leader;

/// <summary>
/// The leader's admission control: each proposal is appended to the log, queued until there is capacity, or rejected.
/// <see cref="ProposalValidator"/> decides whether it is valid.
/// </summary>
internal sealed class AdmissionController(
    NodeState state, NodeOutput output, StateMachineProxy machine, LeaderState leadership, LeaderPhase phase,
    ProposalQueue proposals, ProposalValidator validator, EvaluationQueue evaluation, SnapshotCoordinator snapshots,
    ClockRecorder clocks)
{
    // Cap the timeout, so that a client-supplied value cannot overflow the clock.
    private static readonly TimeSpan MaxEnqueueTimeout = TimeSpan.FromDays(1);

    private TimeSpan _deadline;
    private bool _awaitsCapabilities;

    public LoadShedder Shedder { get; } = new(state, output, machine.Shared.Busy, proposals);

    /// <summary>Proposes a client's command for the log. hashicorp/raft: <c>Apply</c>.</summary>
    /// <param name="apply">The command, as <see cref="RequestEncoder"/> returns it.</param>
    /// <param name="isTimed">Whether it is the state machine's own timed command.</param>
    public void Propose(Apply apply, bool isTimed = false)
    {
        if (!validator.TryCreateProposal(apply, isTimed, out var proposal, out var refusal))
        {
            Refuse(output.Sender, refusal);
        }
        else if (!isTimed && Shedder.GetRefusal(proposal) is { } overload)
        {
            Refuse(output.Sender, overload);
        }
        else
        {
            Propose(proposal, apply.EnqueueTimeout);
        }
    }

    /// <summary>Accepts a proposal, queues it until there is capacity, or rejects it.</summary>
    /// <param name="proposal">The proposal.</param>
    /// <param name="enqueueTimeout">How long it may wait for admission; null uses the configured timeout.</param>
    public void Propose(Proposal proposal, TimeSpan? enqueueTimeout)
    {
        var timeout = enqueueTimeout ?? state.Settings.Admission.EnqueueTimeout;
        timeout = timeout < MaxEnqueueTimeout ? timeout : MaxEnqueueTimeout;

        // The clocks take one round trip, which is no overload, so even a command that would not wait for room waits for them.
        var awaitsClocks = clocks.IsAwaited;
        timeout = awaitsClocks && timeout < state.Settings.ElectionTimeout ? state.Settings.ElectionTimeout : timeout;
        if (proposals.HasCapacityFor(proposal) && !state.IsLogFull && CanValidateTypes(proposal) && !awaitsClocks)
        {
            Accept(proposal);
        }
        else if (timeout > TimeSpan.Zero && proposals.TryEnqueue(proposal, state.Now, timeout))
        {
            _awaitsCapabilities |= !CanValidateTypes(proposal);
            ScheduleDeadline(state.Now + timeout);
        }
        else if (!CanValidateTypes(proposal))
        {
            Refuse(
                proposal.Client,
                new Unavailable(
                    $"leader {state.Self} has not yet learned which types its followers support; try again in a moment"));
        }
        else
        {
            Refuse(proposal.Client, CreateOverloaded());
        }
    }

    /// <summary>
    /// Appends a proposal to the log, or passes it to the evaluator, regardless of the in-flight limits. Refuses it if the group
    /// does not support its version or types, or has no disk space for it.
    /// </summary>
    public void Accept(Proposal proposal)
    {
        if (validator.GetRejection(proposal) is { } refusal)
        {
            Refuse(proposal.Client, refusal);
            return;
        }

        // A skip is for a state machine that has stopped, and a check may have to repair one, so neither can wait for it.
        if (machine.Profile.HasTransactions && proposal.Kind is not (EntryKind.SkipEntry or EntryKind.StartCheck))
        {
            evaluation.Add(proposal);
        }
        else
        {
            Append(proposal, state.Now);
        }
    }

    /// <summary>
    /// Appends the entry to the leader's log (figure 2, leaders), and remembers who waits for its result. The node's next flush
    /// writes and replicates it (RaftNode.Settle.cs). hashicorp/raft does all that in <c>dispatchLogs</c>.
    /// </summary>
    private void Append(Proposal proposal, TimeSpan admittedAt)
    {
        var completion = proposal.Completion is { } step ? ApplyPhase(step) : null;
        var data = completion is null ? proposal.Data : RestoreFormat.Encode(completion);
        var entry = NewEntry(proposal.Kind, data, completion is null ? proposal.Extensions : clocks.Encode(), proposal.Session);
        if (proposal.Kind is EntryKind.Command or EntryKind.Transaction || completion is { IsChecked: true })
        {
            phase.OnWrite(entry.Index);
        }

        proposals.Accept(entry.Index, proposal, admittedAt);
        if (proposal.TraceParent is { } traceParent)
        {
            AppendTraced(entry, traceParent);
        }
        else
        {
            state.Append(entry);
        }
    }

    /// <summary>
    /// Turns the last step of a restore into one that changes nothing, unless the phase allows it now. It is appended either way,
    /// because only the log knows whether an earlier attempt has succeeded.
    /// </summary>
    private CompleteRestore ApplyPhase(CompleteRestore step) =>
        step with { IsChecked = step.IsChecked && PhaseRules.MayComplete(phase.Current, step, phase.LastWrite) };

    private void AppendTraced(LogEntry entry, string traceParent)
    {
        var since = state.Now;
        state.Append(entry with { TraceParent = traceParent });
        state.Journal.WhenDurable(() => state.Metrics.Trace("raft.journal", traceParent, since));
    }

    /// <summary>Creates the next log entry without appending it.</summary>
    public LogEntry NewEntry(
        EntryKind kind, EncodedPayload data, ReadOnlyMemory<byte> extensions = default, CommandSession? session = null) =>
        new(state.Log.LastIndex + 1, state.Term, kind, data, extensions, leadership.Timestamp)
        {
            Session = session,
            ClockOffset = leadership.ClockOffset,
        };

    /// <summary>Proposes a barrier, which completes once all earlier entries are applied.</summary>
    public void Propose(ApplyBarrier barrier) =>
        Propose(new Proposal(EntryKind.Barrier, EncodedPayload.None, default, output.Sender), barrier.EnqueueTimeout);

    public void Propose(EraseResults erase) =>
        Propose(new Proposal(EntryKind.EraseResults, SessionFormat.Encode(erase), default, output.Sender), null);

    /// <summary>
    /// Proposes an entry that registers, keeps alive or closes a client session. Session expiry is decided when the log is
    /// applied.
    /// </summary>
    public void ProposeSession(IRaftRequest request)
    {
        switch (request)
        {
            case RegisterSession register:
                var limits = SessionLimits.Of(state.Settings.Sessions).Encode();
                Propose(new Proposal(EntryKind.RegisterSession, limits, default, output.Sender), register.EnqueueTimeout);
                break;
            case KeepSessionAlive { SessionId: > 0, LowestPendingSequence: > 0 } keep:
                var lowest = keep.LowestPendingSequence;
                ProposeSession(EntryKind.KeepSessionAlive, new CommandSession(keep.SessionId, lowest, lowest));
                break;
            case CloseSession { SessionId: > 0 } close:
                ProposeSession(EntryKind.CloseSession, new CommandSession(close.SessionId, 1, 1));
                break;
            default:
                Refuse(output.Sender, new InvalidRequest($"{request} does not specify a valid session"));
                break;
        }
    }

    /// <summary>Appends the evaluator's output, in order.</summary>
    public void OnEvaluated(ProposalsEvaluated evaluated)
    {
        if (!evaluation.IsCurrent(evaluated.Round))
        {
            return;
        }

        foreach (var (transaction, refusal) in evaluated.Proposals)
        {
            var (proposal, admittedAt) = proposals.EndEvaluation();
            if (refusal is Overloaded { Cause: not OverloadCause.Limit } overload)
            {
                Shedder.OnShed(overload);
                Refuse(proposal.Client, overload);
            }
            else if (refusal is not null)
            {
                Refuse(proposal.Client, MakeRetryableIfEarly(refusal));
            }
            else if (transaction is not null && FindLackOfRoom(proposal) is { } full)
            {
                // The later handlers have seen this transaction's writes.
                Refuse(proposal.Client, full);
                proposals.TakeEvaluating().ForEach(client => Refuse(client, CreateOverloaded()));
                return;
            }
            else if (transaction is { } data)
            {
                Append(proposal with { Kind = EntryKind.Transaction, Data = data, Decoded = null }, admittedAt);
            }
            else
            {
                Append(proposal, admittedAt);
            }
        }

        if (evaluated.MustDrain)
        {
            output.TellStateMachine(new DrainUpTo(evaluated.Round, state.Log.LastIndex));
        }
    }

    /// <summary>
    /// Appends an empty entry if the evaluator is silent although no handler runs, for example because its dispatcher is starved.
    /// Otherwise no follower could get ahead, and this leader would never learn that it is blocked and must give way.
    /// </summary>
    public void ProbeIfEvaluationStalls()
    {
        var isStalled = state.Now - proposals.EvaluatingSince > state.Settings.MaxLag / 10;
        if (isStalled && !machine.Shared.Busy.IsEvaluating && machine.LastApplied == state.Log.LastIndex)
        {
            state.Append(NewEntry(EntryKind.Barrier, EncodedPayload.None));
        }
    }

    /// <summary>Checks the log and the disks again, because thousands of small commands may each write a megabyte.</summary>
    private RaftFailure? FindLackOfRoom(Proposal proposal) =>
        state.IsLogFull ? CreateOverloaded() : validator.GetDiskRejection(proposal);

    private Overloaded CreateOverloaded() => new(proposals.InFlight, proposals.RetryAfter(state.Now))
    {
        Reason = snapshots.FullLogReason is { } reason ? $"leader {state.Self} accepts no commands: {reason}" : null,
    };

    /// <summary>A new leader needs a moment to raise the group's version, and a client would not wait for that.</summary>
    private RaftFailure MakeRetryableIfEarly(RaftFailure refusal) =>
        refusal is CommandNotSupported && state.Now - leadership.StartedAt < state.Settings.ElectionTimeout
            ? new Unavailable(refusal.Message)
            : refusal;

    /// <summary>Admits waiting proposals in order, as far as capacity allows.</summary>
    public void AcceptWaiting()
    {
        while (proposals.MayAdmitWaiting && !state.IsLogFull && (!_awaitsCapabilities || leadership.HasQuorumResponded)
            && !clocks.IsAwaited && proposals.TryTakeWaiting(out var proposal))
        {
            Accept(proposal);
        }
    }

    /// <summary>Rejects the proposals whose enqueue timeout has expired.</summary>
    public void OnDeadline()
    {
        foreach (var (client, waited) in proposals.TakeExpired(state.Now))
        {
            Refuse(client, state.IsLogFull ? CreateOverloaded() : new EnqueueTimedOut(waited));
        }

        if (proposals.NextDeadline is { } next)
        {
            ScheduleDeadline(next);
        }
    }

    /// <summary>Rejects a request without appending it, and counts the rejection.</summary>
    public void Refuse(IActorRef client, RaftFailure reason)
    {
        state.Metrics.RecordRefused(reason);
        output.Tell(client, reason);
    }

    private void ProposeSession(EntryKind kind, CommandSession session) =>
        Propose(new Proposal(kind, EncodedPayload.None, default, output.Sender) { Session = session }, enqueueTimeout: null);

    private bool CanValidateTypes(Proposal proposal) =>
        !proposal.Data.IsObject || machine.Profile.HasTransactions || leadership.HasQuorumResponded;

    /// <summary>Sets the timer for the earliest deadline of the waiting proposals.</summary>
    private void ScheduleDeadline(TimeSpan deadline)
    {
        if (!output.Timers.IsTimerActive(NodeTick.EnqueueDeadline) || deadline < _deadline)
        {
            _deadline = deadline;
            var remaining = deadline - state.Now;
            output.Timers.StartSingleTimer(
                NodeTick.EnqueueDeadline,
                NodeTick.EnqueueDeadline,
                remaining > TimeSpan.Zero ? remaining : TimeSpan.FromMilliseconds(1));
        }
    }
}
