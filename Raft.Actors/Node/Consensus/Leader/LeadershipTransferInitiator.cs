using Akka.Event;
using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Elections;
using Raft.Actors.Node.Consensus.Proposals;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Replication;

namespace Raft.Actors.Node.Consensus.Leader;

/// <summary>
/// Drives a leadership transfer, and sends its target <see cref="TimeoutNow"/> (dissertation 3.10). A transfer happens at an
/// operator's request, on graceful shutdown, after the leader has demoted or removed itself, and when a service starts one.
/// </summary>
internal sealed class LeadershipTransferInitiator(
    NodeState state, NodeOutput output, StateMachineProxy machine, LeaderState leadership, Followers followers,
    LeadershipTransferTracker leadershipTransfer, ProposalQueue proposals, IMemberPolicy policy)
{
    private bool _hasSentSinceTick;

    /// <summary>Handles an operator's request to transfer leadership.</summary>
    public void OnTransferRequest(TransferLeadership request)
    {
        if (leadershipTransfer.IsInProgress)
        {
            output.Reply(leadershipTransfer.RejectionForNewRequests());
            return;
        }

        var to = request.To.IsNone ? SelectTarget() : request.To;
        var configuration = state.Configuration;
        var reason = FindUnfitness(to, configuration);
        if (reason is not null)
        {
            output.Reply(new LeadershipTransferFailed(reason, RaftOutcome.NotDone) { IsRedundant = to == state.Self });
            return;
        }

        TransferTo(to, output.Sender);
    }

    private string? FindUnfitness(ServerId to, Configuration configuration)
    {
        if (to.IsNone)
        {
            return "no other voter has responded recently";
        }

        if (to == state.Self)
        {
            return $"{to} is already the leader";
        }

        if (!configuration.Contains(to))
        {
            return $"server {to} is not a member ({configuration})";
        }

        if (!configuration.IsVoter(to))
        {
            return $"server {to} is not a voter";
        }

        return policy.FindUnfitness(to);
    }

    /// <inheritdoc cref="IMemberPolicy.SelectSuccessor"/>
    public ServerId SelectTarget() => policy.SelectSuccessor();

    /// <summary>
    /// Starts a leadership transfer: stops accepting proposals, so that the target can catch up and start an election.
    /// </summary>
    public void TransferTo(ServerId to, IActorRef? client)
    {
        output.Logger.Info("{Server} started transferring leadership of term {Term} to {Target}", state.Name, state.Term, to);
        var targetWriteTime = followers.Find(to)?.Pace.Write ?? TimeSpan.Zero;
        var quorumWriteTime = followers.GetQuorumWriteTime();
        leadershipTransfer.Begin(to, client, targetWriteTime > quorumWriteTime ? targetWriteTime : quorumWriteTime);
        foreach (var waiting in proposals.TakeWaiting())
        {
            output.Tell(waiting, leadershipTransfer.RejectionForNewRequests());
        }

        _hasSentSinceTick = false;
    }

    /// <summary>
    /// Sends <see cref="TimeoutNow"/> once the target has the whole log and every entry is committed, so that all accepted
    /// commands get responses. It is resent on each tick, because it may be lost and is idempotent.
    /// </summary>
    public void SendTimeoutNowIfReady()
    {
        var last = state.Log.LastIndex;
        if (leadershipTransfer.IsInProgress && !_hasSentSinceTick && state.CommitIndex == last
            && followers.Find(leadershipTransfer.Target) is { Progress: { } progress } follower && progress.MatchIndex == last)
        {
            _hasSentSinceTick = true;
            leadershipTransfer.OnTimeoutNowSent();
            SendTimeoutNow(follower.Server);
        }
    }

    /// <summary>
    /// Sends <see cref="TimeoutNow"/> to the most up-to-date responsive voter. Called when a leader that is no longer a voter
    /// steps down.
    /// </summary>
    public void SendTimeoutNowToBestVoter()
    {
        if (state.Configuration.Find(SelectTarget()) is { } target)
        {
            SendTimeoutNow(target);
        }
    }

    /// <summary>Allows <see cref="TimeoutNow"/> to be resent.</summary>
    public void OnTick() => _hasSentSinceTick = false;

    private void SendTimeoutNow(Server target)
    {
        leadership.OnTimeoutNowSent();
        machine.Shared.DeliveryLease.Revoke();
        var timeoutNow = new TimeoutNow(state.HeaderTo(target.Id));
        if (!leadershipTransfer.IsShutdownRequested || !(machine.Profile.ReplaysCommands || machine.Profile.IsDurable))
        {
            output.Tell(target, timeoutNow);
            return;
        }

        // The followers may be stopping too. They must first apply what was acknowledged, so that their replay check covers it.
        followers.Publish();
        foreach (var other in followers.Members.Where(follower => follower.Server.Id != target.Id))
        {
            output.Tell(other.Replicator, new FlushCommitIndex());
        }

        output.Tell(followers.Find(target.Id)!.Replicator, new FlushCommitIndex(Then: timeoutNow));
    }
}
