using Akka.Event;
using Raft.Actors.Node.Applying;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Elections;
using Raft.Actors.Node.State;
using Raft.Actors.Replication;

namespace Raft.Actors.Node.Leader;

/// <summary>
/// Selects the target of a leadership transfer, and sends it <see cref="TimeoutNow"/> (dissertation 3.10). A transfer happens
/// at an operator's request, on graceful shutdown, after the leader has demoted or removed itself, and when the leader has no
/// usable state but another voter does.
/// </summary>
internal sealed class LeadershipTransferInitiator(
    NodeState state, Outbox outbox, StateMachineProxy machine, LeaderState leadership, Followers followers,
    LeadershipTransferTracker leadershipTransfer, ProposalQueue proposals)
{
    // A leader that is still serving waits this many election timeouts between automatic leadership transfers, because each
    // transfer blocks commands.
    private const int TimeoutsBetweenAttempts = 10;

    private bool _hasSentSinceTick;
    private TimeSpan _nextAttemptAt;

    /// <summary>Handles an operator's request to transfer leadership.</summary>
    public void OnTransferRequest(TransferLeadership request)
    {
        if (leadershipTransfer.IsInProgress)
        {
            outbox.Reply(leadershipTransfer.RejectionForNewRequests());
            return;
        }

        var to = request.To.IsNone ? SelectTarget() : request.To;
        var configuration = state.Configuration;
        var reason = FindUnfitness(to, configuration);
        if (reason is not null)
        {
            outbox.Reply(new LeadershipTransferFailed(reason, Outcome.NotDone));
            return;
        }

        TransferTo(to, outbox.Sender);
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

        if (followers.Find(to)?.Report?.IsolatedAt is not null)
        {
            return $"server {to} is isolated: {followers.Find(to)!.NotServing}";
        }

        return null;
    }

    /// <summary>
    /// Returns the responsive voter with the highest match index, preferring voters whose state is undamaged; none if no
    /// other voter is responsive.
    /// </summary>
    public ServerId SelectTarget() => SelectTargetFrom(followers.Members.Where(IsUndamaged)) is { IsNone: false } undamaged
        ? undamaged
        : SelectTargetFrom(followers.Members);

    private static bool IsUndamaged(FollowerActors follower) => follower.Report?.IsDamaged != true;

    private ServerId SelectTargetFrom(IEnumerable<FollowerActors> candidates)
    {
        var now = state.Now;
        return LeadershipTransfer.Choose(candidates
            .Where(follower => state.Configuration.IsVoter(follower.Server.Id, follower.KnownJournal))
            .Where(static follower => follower.NotServing is null)
            .Select(follower => (follower.Server.Id, MatchIndex: follower.Progress?.MatchIndex ?? 0))
            .Select(follower => (
                follower.Id,
                follower.MatchIndex,
                leadership.Lease.HasRecentContact(
                    follower.Id, hasAcknowledged: follower.MatchIndex > 0, now, state.Settings.LeaderLeaseTimeout))));
    }

    /// <summary>
    /// Starts a leadership transfer: stops accepting proposals, so that the target can catch up and start an election.
    /// </summary>
    public void TransferTo(ServerId to, IActorRef? client)
    {
        outbox.Logger.Info("{Server} started transferring leadership of term {Term} to {Target}", state.Name, state.Term, to);
        leadershipTransfer.Begin(to, client);
        foreach (var waiting in proposals.TakeWaiting())
        {
            outbox.Tell(waiting, leadershipTransfer.RejectionForNewRequests());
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

    /// <summary>
    /// Allows <see cref="TimeoutNow"/> to be resent, and starts automatic leadership transfers. A leader whose state machine
    /// has stopped transfers to a voter that has applied more; a leader whose state is damaged or has diverged transfers to a
    /// voter that is serving.
    /// </summary>
    public void OnTick()
    {
        _hasSentSinceTick = false;
        if (!machine.Integrity.IsTrusted && !leadershipTransfer.IsInProgress
            && SelectReplacementIfUntrusted() is { IsNone: false } serving)
        {
            _nextAttemptAt = state.Now + (TimeoutsBetweenAttempts * state.Settings.ElectionTimeout);
            TransferTo(serving, null);
        }

        if (machine.StoppedAt is not { } fault || leadershipTransfer.IsInProgress)
        {
            return;
        }

        var ahead = followers.Members.FirstOrDefault(follower =>
            state.Configuration.IsVoter(follower.Server.Id, follower.KnownJournal) && follower.State is { } report
            && (report.LastApplied >= fault.Index || report.StoppedAt > fault.LastIndex));
        if (ahead is not null)
        {
            TransferTo(ahead.Server.Id, null);
        }
    }

    /// <summary>
    /// Selects a transfer target for a leader whose state is damaged or has diverged. The target must not need a snapshot,
    /// which this leader could not send. A leader that is still serving transfers only to an undamaged voter.
    /// </summary>
    private ServerId SelectReplacementIfUntrusted()
    {
        var replicating = followers.Members.Where(static follower => follower.Progress?.State == ProgressState.Replicate);
        if (machine.Integrity.IsIsolated)
        {
            return SelectTargetFrom(replicating);
        }

        if (state.Now < _nextAttemptAt)
        {
            return default;
        }

        return SelectTargetFrom(replicating.Where(IsUndamaged));
    }

    private void SendTimeoutNow(Server target)
    {
        leadership.OnTimeoutNowSent();
        outbox.Tell(target, new TimeoutNow(state.HeaderTo(target.Id)));
    }
}
