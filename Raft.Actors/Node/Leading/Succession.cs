using Akka.Event;
using Raft.Actors.Elections;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Machine;
using Raft.Actors.Node.State;
using Raft.Actors.Replication;

namespace Raft.Actors.Node.Leading;

/// <summary>
/// The choice of the next leader (dissertation 3.10): when an operator asks for it, when the leader shuts down in good order,
/// when it has taken its own vote away, and when it has no state and another has.
/// </summary>
internal sealed class Succession(
    NodeState state, Outbox outbox, MachineState machine, Leadership leadership, Followers followers, HandOver handOver,
    ProposalQueue proposals)
{
    // A leader that still serves waits so many election timeouts between two attempts, because a transfer blocks commands.
    private const int TimeoutsBetweenAttempts = 10;

    private bool _hasToldSinceTick;
    private TimeSpan _nextAttemptAt;

    /// <summary>An operator asks for another leader.</summary>
    public void OnTransferRequest(TransferLeadership request)
    {
        if (handOver.IsUnderWay)
        {
            outbox.Reply(handOver.RefusalOfNewWork());
            return;
        }

        var to = request.To.IsNone ? Best() : request.To;
        var configuration = state.Configuration;
        var reason = to.IsNone ? "no other voter is heard"
            : to == state.Self ? $"{to} leads already"
            : !configuration.Contains(to) ? $"server {to} is not a member ({configuration})"
            : !configuration.IsVoter(to) ? $"server {to} does not vote"
            : followers.Find(to)?.Report?.IsolatedAt is not null ? $"server {to} is isolated: {followers.Find(to)!.NotServing}"
            : null;
        if (reason is not null)
        {
            outbox.Reply(new LeadershipTransferFailed(reason, Outcome.NotDone));
            return;
        }

        HandOverTo(to, outbox.Sender);
    }

    /// <summary>The voter that has most of the log and was heard of late; none where no other was.</summary>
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

    /// <summary>Takes nothing new, brings a server up to date and has it call for an election.</summary>
    public void HandOverTo(ServerId to, IActorRef? client)
    {
        outbox.Logger.Info("{0} hands leadership of term {1} to {2}", state.Name, state.Term, to);
        handOver.Begin(to, client);
        foreach (var waiting in proposals.TakeWaiting())
        {
            outbox.Tell(waiting, handOver.RefusalOfNewWork());
        }

        _hasToldSinceTick = false;
    }

    /// <summary>
    /// Tells the successor once it has all of the log; again at each tick, because the message may be lost, and a second one does
    /// nothing. Not before all is committed, so that every client whose command was taken gets its answer.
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

    /// <summary>A leader without a vote tells the best of those that vote, on its way out.</summary>
    public void TellBest()
    {
        if (state.Configuration.Find(Best()) is { } successor)
        {
            Tell(successor);
        }
    }

    /// <summary>
    /// A successor may be told again. A leader without a state makes way for a voter that has come further, and one with a
    /// damaged or outvoted state for any voter that serves.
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
    /// Chooses among the voters that need no snapshot, which this leader could not send. While it still serves, it makes way only
    /// for an undamaged one.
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
