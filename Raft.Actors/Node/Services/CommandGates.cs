using System.Diagnostics.CodeAnalysis;
using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Leader;
using Raft.Actors.Node.Consensus.Proposals;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Services.Clocks;
using Raft.Actors.Node.Services.Disk;
using Raft.Actors.Node.Services.Health;
using Raft.Actors.Node.Services.Releases;
using Raft.Actors.Node.Services.Restore;
using Raft.Actors.Node.Services.Transactions;
using Raft.Actors.Protocol.Stored;

namespace Raft.Actors.Node.Services;

/// <summary>Lists everything that may hold or refuse a command on the leader, in the order in which a command meets it.</summary>
/// <remarks>
/// The members below are steps 1 to 5, which the services decide. The node decides the rest:
/// <list type="bullet">
/// <item>Before the node: the command is too large or cannot be encoded (<c>RequestEncoder</c>), a mailbox is full
/// (<c>NodeMessageQueue</c>), or the node is down or stopping (<c>RaftSupervisor</c>).</item>
/// <item>Before step 1: it is for another group, or the leader cannot decode it (RaftNode.Requests.cs). During a deploy, the
/// latter is <see cref="CommandNotSupported"/>. Or it was forwarded and overtaken (<see cref="ForwardedCommands"/>), or a
/// leadership transfer is under way (<see cref="LeaderRole.TryHandle"/>).</item>
/// <item>In step 3: too much is in flight (<see cref="ProposalQueue"/>), or the log is full. A held command is refused when its
/// enqueue timeout ends, or at once if the queue is full (<see cref="AdmissionController"/>).</item>
/// <item>While it is held: the leadership ends (<see cref="LeaderRole.FailPending"/>), or the node stops or loses its state
/// (<c>RaftNode.RefuseWaiting</c>).</item>
/// </list>
/// </remarks>
internal sealed class CommandGates(
    NodeState state, StateMachineProxy machine, LeaderState leadership, LevelChanges levels, ProposalValidator validator,
    LoadShedder shedder, ClockRecorder clocks, LeaderPhase phase, CommandVersionGate version, CommandTypeValidator types,
    DiskReserveGate disks, EvaluationQueue evaluation) : IRequestPolicy
{
    /// <summary>Step 1 refuses: the state machine has stopped. A read is also refused while the group does not serve.</summary>
    public RaftFailure? FindRefusal(IRaftRequest request, bool isRead)
    {
        if (machine.StoppedReason is { } stopped && request is not SkipEntry)
        {
            return new Unavailable(stopped);
        }

        return isRead ? phase.FindRefusal(GroupAction.Read) : null;
    }

    /// <summary>
    /// Step 2 refuses: the command needs a level that cannot be raised (<see cref="CommandNotSupported"/>), is invalid, or would
    /// wait too long (<see cref="Overloaded"/>).
    /// </summary>
    public bool TryCreateProposal(
        Apply apply, bool isTimed, [NotNullWhen(true)] out Proposal? proposal, [NotNullWhen(false)] out RaftFailure? refusal)
    {
        proposal = null;
        refusal = isTimed ? null : levels.RaiseFor(apply);
        if (refusal is not null || !validator.TryCreateProposal(apply, isTimed, out proposal, out refusal))
        {
            return false;
        }

        refusal = isTimed ? null : shedder.GetRefusal(proposal);
        return refusal is null;
    }

    /// <summary>Step 3 holds: the log lacks the current time.</summary>
    public bool HoldsProposals => clocks.IsAwaited;

    public bool HoldsReads => !clocks.IsCommitted;

    /// <summary>Step 3 also holds: no majority has announced its types yet.</summary>
    public bool AwaitsCapabilities(Proposal proposal) =>
        proposal.Data.IsObject && !machine.Profile.HasTransactions && !leadership.HasQuorumResponded;

    /// <summary>
    /// Step 4 refuses: the group's phase, its command version or a member's types (<see cref="CommandNotSupported"/>), or the
    /// voters' disks (<see cref="DiskFull"/>). They are checked only now, because the group may change while a command waits.
    /// </summary>
    public RaftFailure? GetRejection(Proposal proposal)
    {
        if (proposal.Kind == EntryKind.Command && phase.FindRefusal(GroupAction.Write) is { } refusal)
        {
            return refusal;
        }

        if ((version.GetRejection(proposal.MinimumVersion) ?? types.GetRejection(proposal)) is { } reason)
        {
            return new CommandNotSupported(reason);
        }

        return disks.GetRejection(proposal);
    }

    /// <summary>
    /// Step 5 holds: a typed state machine runs the command's handler, in the order of arrival (<c>TransactionChain</c>). The
    /// typed layer has refusals of its own, such as a quota, a timeout or a row that awaits its migration.
    /// <see cref="EvaluationResults"/> forwards those, and refuses what the log or the disks have no room for any more.
    /// </summary>
    public bool TryEvaluate(Proposal proposal)
    {
        // A skip is for a state machine that has stopped, and a check may have to repair one, so neither can wait for it.
        if (machine.Profile.HasTransactions && proposal.Kind is not (EntryKind.SkipEntry or EntryKind.StartCheck))
        {
            evaluation.Add(proposal);
            return true;
        }

        return false;
    }

    public (EncodedPayload Data, ReadOnlyMemory<byte> Extensions) OnAppending(Proposal proposal)
    {
        var completion = proposal.Completion is { } step ? ApplyPhase(step) : null;
        if (proposal.Kind is EntryKind.Command or EntryKind.Transaction || completion is { IsChecked: true })
        {
            phase.OnWrite(state.Log.LastIndex + 1);
        }

        return completion is null ? (proposal.Data, proposal.Extensions) : (RestoreFormat.Encode(completion), clocks.Encode());
    }

    /// <summary>
    /// Turns the last step of a restore into one that changes nothing, unless the phase allows it now. It is appended either way,
    /// because only the log knows whether an earlier attempt has succeeded.
    /// </summary>
    private CompleteRestore ApplyPhase(CompleteRestore step) =>
        step with { IsChecked = step.IsChecked && PhaseRules.MayComplete(phase.Current, step, phase.LastWrite) };
}
