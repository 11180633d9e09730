using Akka.Event;
using Raft.Actors.Elections;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Machine;
using Raft.Actors.Node.State;
using Raft.Actors.Replication;

namespace Raft.Actors.Node.Leading;

/// <summary>
/// Selects the target of a leadership transfer, and sends it <see cref="TimeoutNow"/> (dissertation 3.10). A transfer happens
/// at an operator's request, on graceful shutdown, after the leader has demoted or removed itself, and when the leader has no
/// usable state but another voter does.
/// </summary>
internal sealed class Succession(
    NodeState state, Outbox outbox, MachineState machine, Leadership leadership, Followers followers, HandOver handOver,
    ProposalQueue proposals)
{
    // A leader that is still serving waits this many election timeouts between attempts, because a transfer blocks commands.
    private const int TimeoutsBetweenAttempts = 10;

    private bool _hasToldSinceTick;
    private TimeSpan _nextAttemptAt;

    /// <summary>Handles an operator's request to transfer leadership.</summary>
    public void OnTransferRequest(TransferLeadership request)
    {
        if (handOver.IsUnderWay)
        {
            outbox.Reply(handOver.RefusalOfNewWork());
            return;
        }

        var to = request.To.IsNone ? Best() : request.To;
        var configuration = state.Configuration;
        var reason = to.IsNone ? "no other voter has responded recently"
            : to == state.Self ? $"{to} is already the leader"
            : !configuration.Contains(to) ? $"server {to} is not a member ({configuration})"
            : !configuration.IsVoter(to) ? $"server {to} is not a voter"
            : followers.Find(to)?.Report?.IsolatedAt is not null ? $"server {to} is isolated: {followers.Find(to)!.NotServing}"
            : null;
        if (reason is not null)
        {
            outbox.Reply(new LeadershipTransferFailed(reason, Outcome.NotDone));
            return;
        }

        HandOverTo(to, outbox.Sender);
    }

    /// <summary>
    /// Returns the responsive voter with the highest match index, preferring undamaged ones; none if no other voter is
    /// responsive.
    /// </summary>
    public ServerId Best() => BestOf(followers.Present.Where(IsUndamaged)) is { IsNone: false } undamaged
        ? undamaged
        : BestOf(followers.Present);

    private static bool IsUndamaged(FollowerActors follower) => follower.Report?.IsDamaged != true;

    private ServerId BestOf(IEnumerable<FollowerActors> candidates)
    {
        var now = state.Now;
        return LeadershipTransfer.Choose(candidates
            .Where(follower => state.Configuration.IsVoter(follower.Server.Id, follower.KnownJournal))
            .Where(static follower => follower.NotServing is null)
            .Select(follower => (follower.Server.Id, MatchIndex: follower.Progress?.MatchIndex ?? 0))
            .Select(follower => (
                follower.Id,
                follower.MatchIndex,
                leadership.Lease.IsHeard(
                    follower.Id, hasConfirmed: follower.MatchIndex > 0, now, state.Settings.LeaderLeaseTimeout))));
    }

    /// <summary>
    /// Starts a transfer: stops accepting proposals, so that the target can catch up and start an election.
    /// </summary>
    public void HandOverTo(ServerId to, IActorRef? client)
    {
        outbox.Logger.Info("{Server} started transferring leadership of term {Term} to {Target}", state.Name, state.Term, to);
        handOver.Begin(to, client);
        foreach (var waiting in proposals.TakeWaiting())
        {
            outbox.Tell(waiting, handOver.RefusalOfNewWork());
        }

        _hasToldSinceTick = false;
    }

    /// <summary>
    /// Sends <see cref="TimeoutNow"/> once the target has the whole log and every entry is committed, so that all accepted
    /// commands get responses. It is resent on each tick, because it may be lost and is idempotent.
    /// </summary>
    public void TellSuccessorIfReady()
    {
        var last = state.Log.LastIndex;
        if (handOver.IsUnderWay && !_hasToldSinceTick && state.CommitIndex == last
            && followers.Find(handOver.Successor) is { Progress: { } progress } follower && progress.MatchIndex == last)
        {
            _hasToldSinceTick = true;
            handOver.OnSuccessorTold();
            Tell(follower.Server);
        }
    }

    /// <summary>
    /// Sends <see cref="TimeoutNow"/> to the best voter when a leader that is no longer a voter steps down.
    /// </summary>
    public void TellBest()
    {
        if (state.Configuration.Find(Best()) is { } successor)
        {
            Tell(successor);
        }
    }

    /// <summary>
    /// Allows <see cref="TimeoutNow"/> to be resent, and starts automatic transfers. A leader whose state machine has stopped
    /// transfers to a voter that has applied more; a leader with a damaged or outvoted state transfers to any voter that is
    /// serving.
    /// </summary>
    public void OnTick()
    {
        _hasToldSinceTick = false;
        if (!machine.Integrity.IsTrusted && !handOver.IsUnderWay && ReplacementOfUntrusted() is { IsNone: false } serving)
        {
            _nextAttemptAt = state.Now + (TimeoutsBetweenAttempts * state.Settings.ElectionTimeout);
            HandOverTo(serving, null);
        }

        if (machine.StoppedAt is not { } fault || handOver.IsUnderWay)
        {
            return;
        }

        var further = followers.Present.FirstOrDefault(follower =>
            state.Configuration.IsVoter(follower.Server.Id, follower.KnownJournal) && follower.State is { } report
            && (report.LastApplied >= fault.Index || report.StoppedAt > fault.LastIndex));
        if (further is not null)
        {
            HandOverTo(further.Server.Id, null);
        }
    }

    /// <summary>
    /// Selects a target among the voters that need no snapshot, which this leader could not send. A leader that is still
    /// serving transfers only to an undamaged voter.
    /// </summary>
    private ServerId ReplacementOfUntrusted()
    {
        var replicating = followers.Present.Where(static follower => follower.Progress?.State == ProgressState.Replicate);
        return machine.Integrity.IsIsolated ? BestOf(replicating)
            : state.Now < _nextAttemptAt ? default
            : BestOf(replicating.Where(IsUndamaged));
    }

    private void Tell(Server successor)
    {
        leadership.TellSuccessor();
        outbox.Tell(successor, new TimeoutNow(state.HeaderTo(successor.Id)));
    }
}
