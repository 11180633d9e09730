using Akka.Event;
using Raft.Actors.Node.Applying;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.State;
using Raft.Actors.Storage.Log;

namespace Raft.Actors.Node.Leader;

/// <summary>
/// Handles an operator's request to skip a command at which every state machine throws, by appending a skip entry. The leader
/// accepts it only if it cannot invalidate a response that a client has received.
/// </summary>
internal sealed class SkipRequests(
    NodeState state, Outbox outbox, StateMachineProxy machine, LeaderState leadership, Followers followers,
    AdmissionController admission)
{
    /// <summary>Validates a skip request and appends the skip entry.</summary>
    public void OnRequest(SkipEntry request)
    {
        if (state.Log.Skips.Find(request.Index, request.Term) is { } existingSkip && existingSkip.At <= state.CommitIndex)
        {
            outbox.Reply(new EntrySkipped(existingSkip.Index, existingSkip.Term, existingSkip.At));
        }
        else if (GetRejection(request) is { } reason)
        {
            outbox.Logger.Warning(
                "{Server} refused to skip entry {Index} of term {Term} as requested by {Sender}: {Reason}",
                state.Name, request.Index, request.Term, outbox.Sender.Path, reason);
            outbox.Reply(new SkipRefused(reason));
        }
        else
        {
            outbox.Logger.Warning(
                "{Server} proposed to skip entry {Index} of term {Term} by entry {SkipIndex}, as requested by {Sender}: {Fault}",
                state.Name, request.Index, request.Term, state.Log.LastIndex + 1, outbox.Sender.Path,
                machine.StoppedAt!.Description);
            var skip = SkippedEntry.Encode(request.Index, request.Term);
            admission.Accept(new Proposal(EntryKind.SkipEntry, skip, default, outbox.Sender));
        }
    }

    /// <summary>
    /// Returns the reason why the entry cannot be skipped, or null. No server may have applied it, so that no response to a
    /// client is invalidated, and every server must have announced in this term that it supports skip entries. A voter that
    /// has not reached the entry may be about to apply it, unless it is not serving: a voter that waits for a snapshot may
    /// depend on the skip (seed 740002303).
    /// </summary>
    private string? GetRejection(SkipEntry request)
    {
        var log = state.Log;
        return !leadership.Commitment.HasCommittedInTerm
                ? $"leader {state.Self} has not committed an entry of its term yet; try again in a moment"
            : request.Index > state.CommitIndex
                ? $"entry {request.Index} is not committed; the commit index is {state.CommitIndex}"
            : request.Index <= machine.LastApplied
                ? $"leader {state.Self} has already applied the entries up to {machine.LastApplied}"
            : log.TermAt(request.Index) != request.Term
                ? $"entry {request.Index} has term {log.TermAt(request.Index)}, not term {request.Term}"
            : machine.StoppedAt is not { } fault
                ? $"the state machine of leader {state.Self} has not stopped at entry {request.Index}; it has applied the "
                    + $"entries up to {machine.LastApplied}"
            : (fault.Index, fault.LastIndex) != (request.Index, request.Index)
                ? $"the state machine of leader {state.Self} throws at {fault.Location}"
            : log[request.Index].Kind is var kind && kind is not (EntryKind.Command or EntryKind.CompleteRestore)
                ? $"entry {request.Index} is a {kind}, not a command"
            : log.Skips.Find(request.Index, request.Term) is { } pending
                ? $"entry {pending.At} already skips it, but is not committed yet"
            : followers.Members
                .Select(follower => GetFollowerRejection(follower, request))
                .FirstOrDefault(static reason => reason is not null);
    }

    private string? GetFollowerRejection(Replication.FollowerActors follower, SkipEntry request)
    {
        var id = follower.Server.Id;
        return follower.Capabilities is not { } capabilities || follower.State is not { } report
                ? $"server {id} has not announced its capabilities: is it down?"
            : capabilities.HighestEntryKind < (byte)EntryKind.SkipEntry
                ? $"server {id} (version {capabilities.Software}) does not support skip entries: upgrade it first"
            : report.LastApplied >= request.Index
                ? $"server {id} has applied entry {request.Index}: fix the servers that cannot apply it"
            : state.Configuration.IsVoter(id) && report.StoppedAt != request.Index && follower.NotServing is null
                ? $"server {id} has applied entries up to {report.LastApplied} and has not stopped at entry {request.Index}; "
                    + "try again in a moment"
            : null;
    }
}
