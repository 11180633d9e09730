using Akka.Event;
using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Proposals;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Node.Services.Health;
using Raft.Actors.Node.Services.Transactions;
using Raft.Actors.Replication;

namespace Raft.Actors.Node.Consensus.Leader;

/// <summary>
/// Selects the target of a leadership transfer, and sends it <see cref="TimeoutNow"/> (dissertation 3.10). A transfer happens
/// at an operator's request, on graceful shutdown, after the leader has demoted or removed itself, when the leader has no
/// usable state, cannot read it, lags or has a full log or disk while another voter is healthy, and when a healthy voter has a
/// higher priority or is much faster.
/// </summary>
internal sealed class LeadershipTransferInitiator(
    NodeState state, NodeOutput output, StateMachineProxy machine, LocalHealth health, LeaderState leadership,
    Followers followers, FollowerMonitor monitor, LeadershipTransferTracker leadershipTransfer, ProposalQueue proposals,
    EffectDrain drain)
{
    // A leader that is still serving waits this many election timeouts between automatic leadership transfers, because each
    // transfer blocks commands.
    private const int TimeoutsBetweenAttempts = 10;

    private bool _hasSentSinceTick;
    private TimeSpan _nextAttemptAt;
    private TimeSpan? _slowSince;

    /// <summary>Describes this leader if it has been much slower than a healthy voter for a while; otherwise null.</summary>
    public string? SlowReason => state.Now - _slowSince > state.Settings.MaxLag
        ? $"it needs {(long)OwnPace.Command.TotalMilliseconds} ms for a command and {(long)OwnPace.Write.TotalMilliseconds} ms "
            + "for a journal write, and another voter may lead much faster"
        : null;

    // A command time from an earlier term may be outdated.
    private Pace OwnPace => machine.Shared.Busy.Commands.MeasuredAt > leadership.StartedAt
        ? health.StateMachine.Pace
        : health.StateMachine.Pace with { Command = TimeSpan.Zero };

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

        if (followers.Find(to)?.Report?.IsolatedAt is not null)
        {
            return $"server {to} is isolated: {followers.Find(to)!.NotServing}";
        }

        if (followers.Find(to) is { } follower && HasWorseRelease(follower))
        {
            return $"the release of server {to} cannot read the state; see 'raftctl status', and roll it back";
        }

        if (followers.Find(to)?.State is { Release.IsChecking: true, Lagging: { } lag } && health.Release.IsSettled)
        {
            return $"server {to} has not finished its data check ({lag}); wait until it is ready";
        }

        return null;
    }

    /// <summary>Returns the best successor among the other voters; none if none of them responds and serves.</summary>
    public ServerId SelectTarget() => SelectTargetFrom(followers.Members);

    private static bool IsUndamaged(FollowerActors follower) => follower.Report?.IsDamaged != true;

    private static long FindingsOf(FollowerActors follower) => follower.State?.Release?.Findings ?? 0;

    // While this server still checks, a follower of the same build has only found sooner what it will find too.
    private bool HasWorseRelease(FollowerActors follower) => FindingsOf(follower) > health.Release.Fitness?.Findings
        && (health.Release.CheckingReason is null || follower.Report?.Build != state.Identity.Build);

    // A new build that wins an election before its check has ended cannot use its indexes yet.
    private bool HasBetterRelease(FollowerActors follower) =>
        follower.State?.Release is { IsChecking: false } release
        && (release.Findings < health.Release.Fitness?.Findings || health.Release.CheckingReason is not null)
        && IsHealthy(follower);

    // The first of equally good candidates wins.
    private ServerId SelectTargetFrom(IEnumerable<FollowerActors> candidates) =>
        candidates.Where(IsCandidate).MaxBy(RankOf)?.Server.Id ?? default;

    // The most important criterion comes first. A follower that has stored everything may still need minutes to apply it.
    private (bool, long, bool, bool, bool, bool, bool, int, long, long) RankOf(FollowerActors follower) => (
        IsHealthy(follower),
        -FindingsOf(follower),
        IsUndamaged(follower),
        follower.State?.Lagging is null,
        follower.Progress?.State == ProgressState.Replicate,
        ReachesQuorum(follower, isLeaderStaying: false),
        !IsMuchSlower(follower),
        follower.State?.LeaderPriority ?? 0,
        follower.State?.LastApplied ?? 0,
        follower.Progress?.MatchIndex ?? 0);

    private bool IsCandidate(FollowerActors follower) =>
        state.Configuration.IsVoter(follower.Server.Id, follower.KnownJournal)
        && follower.NotServing is null
        && leadership.Lease.HasRecentContact(
            follower.Server.Id, hasAcknowledged: follower.Progress?.MatchIndex > 0, state.Now, state.Settings.LeaderLeaseTimeout);

    private bool IsHealthy(FollowerActors follower) => IsCandidate(follower) && monitor.FindProblem(follower) is null
        && IsUndamaged(follower) && follower.LowDisk is null && ReachesQuorum(follower, isLeaderStaying: true)
        && !HasWorseRelease(follower);

    private bool IsPreferred(FollowerActors follower) =>
        follower.HealthySince is not null && follower.State?.LeaderPriority > state.Settings.LeaderPriority
        && !IsMuchSlower(follower);

    private bool IsMuchSlower(FollowerActors follower) => follower.State?.Pace.IsMuchSlowerThan(health.StateMachine.Pace) == true;

    private bool IsMuchFaster(FollowerActors follower) =>
        follower.HealthySince is not null && OwnPace.IsMuchSlowerThan(follower.Pace) && !IsMuchSlower(follower)
        && follower.State?.LeaderPriority > 0;

    private bool ReachesQuorum(FollowerActors follower, bool isLeaderStaying)
    {
        var missing = (follower.State?.UnreachablePeers ?? 0) + (isLeaderStaying ? 0 : 1);
        return state.Configuration.Voters.Length - missing >= state.Configuration.QuorumSize;
    }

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

    /// <summary>
    /// Allows <see cref="TimeoutNow"/> to be resent, and starts automatic leadership transfers. A leader whose state machine
    /// has stopped transfers to a voter that has applied more; a leader whose state is damaged or has diverged transfers to a
    /// voter that is serving.
    /// </summary>
    public void OnTick()
    {
        _hasSentSinceTick = false;
        if (!health.Integrity.IsTrusted && !leadershipTransfer.IsInProgress
            && SelectReplacementIfUntrusted() is { IsNone: false } serving)
        {
            Attempt(serving);
        }

        TransferToHealthyIfDue();
        TransferToFasterIfDue();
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
        if (health.Integrity.IsIsolated)
        {
            return SelectTargetFrom(replicating);
        }

        if (state.Now < _nextAttemptAt)
        {
            return default;
        }

        return SelectTargetFrom(replicating.Where(IsUndamaged));
    }

    /// <summary>
    /// Transfers leadership to a healthy voter if this leader lags or cannot read the state, or if that voter has a higher
    /// priority.
    /// </summary>
    private void TransferToHealthyIfDue()
    {
        foreach (var follower in followers.Members)
        {
            follower.HealthySince = IsHealthy(follower) ? follower.HealthySince ?? state.Now : null;
        }

        // A handler that hangs must fail here. After a transfer, its client's retry would hang on the next leader.
        if (leadershipTransfer.IsInProgress || state.Now < _nextAttemptAt || machine.Shared.Busy.IsEvaluating)
        {
            return;
        }

        var isLagging = machine.Lag.IsBehind || health.StateMachine.IsBlockedAlone(state.Settings.MaxLag);
        if (isLagging && SelectTargetFrom(followers.Members.Where(IsHealthy)) is { IsNone: false } healthy)
        {
            output.Logger.Warning(
                "{Server} gave up leading: its state machine is slow or blocked after entry {Index}, and {Target} is healthy "
                    + "(docs/operations/troubleshooting.md, Slow or blocked server)",
                state.Name, machine.LastApplied, healthy);
            Attempt(healthy);
            return;
        }

        if (state.Disk.IsBeingUsedUp(state.Disk.Space) && SelectTargetIfOthersSuffice() is { IsNone: false } withSpace)
        {
            output.Logger.Warning(
                "{Server} yielded to {Target}, whose disk has room (docs/operations/troubleshooting.md, Disk full)",
                state.Name, withSpace);
            Attempt(withSpace);
            return;
        }

        if (health.Snapshots.HasLogStayedFull && SelectTargetIfOthersSuffice() is { IsNone: false } withRoom)
        {
            output.Logger.Warning(
                "{Server} yielded to {Target}, whose log has room: {Reason} (docs/operations/troubleshooting.md, Full log)",
                state.Name, withRoom, health.Snapshots.FullLogReason);
            Attempt(withRoom);
            return;
        }

        // A follower learns of a conflict only when it applies the rows, and reports it with its next heartbeat response.
        var readers = followers.Members.Where(
            follower => HasBetterRelease(follower) && state.Now - follower.HealthySince >= state.Settings.HeartbeatTimeout);
        if (SelectTargetFrom(readers) is { IsNone: false } reader)
        {
            var conflict = health.Release.Result?.Conflict ?? health.Release.CheckingReason;
            output.Logger.Warning("{Server} yielded to {Target}: {Conflict}", state.Name, reader, conflict);
            Attempt(reader);
            return;
        }

        var delay = leadershipTransfer.PreferenceDelay;
        var stable = followers.Members.Where(follower => IsPreferred(follower) && state.Now - follower.HealthySince >= delay);
        if (SelectTargetFrom(stable) is { IsNone: false } preferred && drain.TryFinish())
        {
            output.Logger.Info("{Server} yielded to {Target}, which has a higher raft.leader-priority", state.Name, preferred);
            leadershipTransfer.OnPreferenceFollowed();
            Attempt(preferred);
        }
    }

    /// <summary>
    /// Selects a successor for a leader whose log or disk is full. A full server stores no entries, and is not healthy. The
    /// healthy followers must therefore be a majority by themselves, or the successor could commit nothing, and would not even
    /// serve reads.
    /// </summary>
    private ServerId SelectTargetIfOthersSuffice() =>
        followers.Members.Count(IsHealthy) >= state.Configuration.QuorumSize
            ? SelectTargetFrom(followers.Members.Where(IsHealthy))
            : default;

    /// <summary>
    /// Transfers leadership to a voter that has been much faster for a while. Callers that await their commands keep a slow
    /// leader's backlog short, so it never lags.
    /// </summary>
    private void TransferToFasterIfDue()
    {
        var faster = SelectTargetFrom(followers.Members.Where(IsMuchFaster));
        _slowSince = faster.IsNone ? null : _slowSince ?? state.Now;
        var isDue = state.Now - _slowSince >= leadershipTransfer.SlownessDelay && state.Now >= _nextAttemptAt;
        if (isDue && !leadershipTransfer.IsInProgress && drain.TryFinish())
        {
            output.Logger.Warning(
                "{Server} yielded to {Target}: {Reason} (docs/operations/troubleshooting.md, Slow or blocked server)",
                state.Name, faster, SlowReason);
            leadershipTransfer.OnPreferenceFollowed();
            Attempt(faster);
        }
    }

    private void Attempt(ServerId target)
    {
        _nextAttemptAt = state.Now + (TimeoutsBetweenAttempts * state.Settings.ElectionTimeout);
        TransferTo(target, null);
    }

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
