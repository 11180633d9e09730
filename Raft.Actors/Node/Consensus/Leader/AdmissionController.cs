using Raft.Actors.Node.Consensus.Proposals;
using Raft.Actors.Node.Consensus.Snapshots;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Protocol.Stored;
using Raft.Actors.StateMachine.Sessions;

namespace Raft.Actors.Node.Consensus.Leader;

/// <summary>
/// The leader's admission control: each proposal is appended to the log, queued until there is capacity, or rejected.
/// The <see cref="IRequestPolicy"/> decides whether it is valid.
/// </summary>
internal sealed class AdmissionController(
    NodeState state, NodeOutput output, LeaderState leadership, ProposalQueue proposals, SnapshotCoordinator snapshots,
    IRequestPolicy policy)
{
    // Cap the timeout, so that a client-supplied value cannot overflow the clock.
    private static readonly TimeSpan MaxEnqueueTimeout = TimeSpan.FromDays(1);

    private TimeSpan _deadline;
    private bool _awaitsCapabilities;

    /// <summary>Proposes a client's command for the log. hashicorp/raft: <c>Apply</c>.</summary>
    /// <param name="apply">The command, as <see cref="RequestEncoder"/> returns it.</param>
    /// <param name="isTimed">Whether it is the state machine's own timed command.</param>
    public void Propose(Apply apply, bool isTimed = false)
    {
        if (policy.TryCreateProposal(apply, isTimed, out var proposal, out var refusal))
        {
            Propose(proposal, apply.EnqueueTimeout);
        }
        else
        {
            Refuse(output.Sender, refusal);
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
        var awaitsClocks = policy.HoldsProposals;
        timeout = awaitsClocks && timeout < state.Settings.ElectionTimeout ? state.Settings.ElectionTimeout : timeout;
        if (proposals.HasCapacityFor(proposal) && !state.IsLogFull && !policy.AwaitsCapabilities(proposal) && !awaitsClocks)
        {
            Accept(proposal);
        }
        else if (timeout > TimeSpan.Zero && proposals.TryEnqueue(proposal, state.Now, timeout))
        {
            _awaitsCapabilities |= policy.AwaitsCapabilities(proposal);
            ScheduleDeadline(state.Now + timeout);
        }
        else if (policy.AwaitsCapabilities(proposal))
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
        if (policy.GetRejection(proposal) is { } refusal)
        {
            Refuse(proposal.Client, refusal);
        }
        else if (!policy.TryEvaluate(proposal))
        {
            Append(proposal, state.Now);
        }
    }

    /// <summary>
    /// Appends the entry to the leader's log (figure 2, leaders), and remembers who waits for its result. The node's next flush
    /// writes and replicates it (RaftNode.Settle.cs). hashicorp/raft does all that in <c>dispatchLogs</c>.
    /// </summary>
    public void Append(Proposal proposal, TimeSpan admittedAt)
    {
        var (data, extensions) = policy.OnAppending(proposal);
        var entry = leadership.NewEntry(proposal.Kind, data, extensions, proposal.Session);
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

    private void AppendTraced(LogEntry entry, string traceParent)
    {
        var since = state.Now;
        state.Append(entry with { TraceParent = traceParent });
        state.Journal.WhenDurable(() => state.Metrics.Trace("raft.journal", traceParent, since));
    }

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

    /// <summary>Creates the refusal of a proposal for which there is no room.</summary>
    public Overloaded CreateOverloaded() => new(proposals.InFlight, proposals.RetryAfter(state.Now))
    {
        Reason = snapshots.FullLogReason is { } reason ? $"leader {state.Self} accepts no commands: {reason}" : null,
    };

    /// <summary>Admits waiting proposals in order, as far as capacity allows.</summary>
    public void AcceptWaiting()
    {
        while (proposals.MayAdmitWaiting && !state.IsLogFull && (!_awaitsCapabilities || leadership.HasQuorumResponded)
            && !policy.HoldsProposals && proposals.TryTakeWaiting(out var proposal))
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
