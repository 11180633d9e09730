using Akka.Event;
using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Leader;
using Raft.Actors.Node.Consensus.Proposals;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Storage.Log;

namespace Raft.Actors.Node.Services.Faults;

/// <summary>
/// Handles an operator's request to skip a command at which every state machine throws, by appending a skip entry. The leader
/// accepts it only if it cannot invalidate a response that a client has received.
/// </summary>
internal sealed class SkipRequests(
    NodeState state, NodeOutput output, StateMachineProxy machine, LeaderState leadership, Followers followers,
    AdmissionController admission)
{
    /// <summary>Validates a skip request and appends the skip entry.</summary>
    public void OnRequest(SkipEntry request)
    {
        if (state.Log.Skips.Find(request.Index, request.Term) is { } existingSkip && existingSkip.At <= state.CommitIndex)
        {
            output.Reply(new EntrySkipped(existingSkip.Index, existingSkip.Term, existingSkip.At));
        }
        else if (GetRejection(request) is { } reason)
        {
            output.Logger.Warning(
                "{Server} refused to skip entry {Index} of term {Term} as requested by {Sender}: {Reason}",
                state.Name, request.Index, request.Term, output.Sender.Path, reason);
            output.Reply(new SkipRefused(reason));
        }
        else
        {
            output.Logger.Warning(
                "{Server} proposed to skip entry {Index} of term {Term} by entry {SkipIndex}, as requested by {Sender}: {Fault}",
                state.Name, request.Index, request.Term, state.Log.LastIndex + 1, output.Sender.Path,
                machine.StoppedAt!.Description);
            var skip = SkippedEntry.Encode(request.Index, request.Term);
            admission.Accept(new Proposal(EntryKind.SkipEntry, skip, default, output.Sender));
        }
    }

    /// <summary>
    /// Returns the reason why the entry cannot be skipped, or null. No server may have applied it, so that no response to a
    /// client is invalidated, and every server must have announced in this term that it supports skip entries. A voter that has
    /// not reached the entry may be about to apply it, unless it is not serving: a voter that waits for a snapshot may depend on
    /// the skip.
    /// </summary>
    private string? GetRejection(SkipEntry request)
    {
        var log = state.Log;
        if (!leadership.Commitment.HasCommittedInTerm)
        {
            return $"leader {state.Self} has not committed an entry of its term yet; try again in a moment";
        }

        if (request.Index > state.CommitIndex)
        {
            return $"entry {request.Index} is not committed; the commit index is {state.CommitIndex}";
        }

        if (request.Index <= machine.LastApplied)
        {
            return $"leader {state.Self} has already applied the entries up to {machine.LastApplied}";
        }

        if (log.TermAt(request.Index) != request.Term)
        {
            return $"entry {request.Index} has term {log.TermAt(request.Index)}, not term {request.Term}";
        }

        if (machine.StoppedAt is not { } fault)
        {
            return $"the state machine of leader {state.Self} has not stopped at entry {request.Index}; it has applied the "
                + $"entries up to {machine.LastApplied}";
        }

        if (fault.IsOfReplayCheck)
        {
            return $"no entry has failed on leader {state.Self}: {machine.FaultDescription}";
        }

        if ((fault.Index, fault.LastIndex) != (request.Index, request.Index))
        {
            return $"the state machine of leader {state.Self} throws at {fault.Location}";
        }

        if (log.SlotAt(request.Index).Kind is var kind && kind is not (EntryKind.Command or EntryKind.CompleteRestore))
        {
            return $"entry {request.Index} is a {kind}, not a command";
        }

        if (log.Skips.Find(request.Index, request.Term) is { } pending)
        {
            return $"entry {pending.At} already skips it, but is not committed yet";
        }

        return followers.Members
            .Select(follower => GetFollowerRejection(follower, request))
            .FirstOrDefault(static reason => reason is not null);
    }

    private string? GetFollowerRejection(Replication.FollowerActors follower, SkipEntry request)
    {
        var id = follower.Server.Id;
        if (follower.Capabilities is null || follower.State is not { } report)
        {
            return $"server {id} has not announced its capabilities: is it down?";
        }

        if (report.LastApplied >= request.Index)
        {
            return $"server {id} has applied entry {request.Index}: fix the servers that cannot apply it";
        }

        // During a dispute, a voter that lags is denied its snapshot. It cannot reach the entry until a check has ended the
        // dispute, and no check can run before the skip.
        var mayApplyEntry = follower.NotServing is null && !follower.IsSnapshotWithheld;
        if (state.Configuration.IsVoter(id) && report.StoppedAt != request.Index && mayApplyEntry)
        {
            return $"server {id} has applied entries up to {report.LastApplied} and has not stopped at entry {request.Index}; "
                + "try again in a moment";
        }

        return null;
    }
}
