using Akka.Event;
using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Elections;
using Raft.Actors.Node.Consensus.Leader;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Node.Services.Disk;
using Raft.Actors.Node.Services.Health;
using Raft.Actors.Node.Services.Transactions;
using Raft.Actors.Replication;

namespace Raft.Actors.Node.Services.Transfers;

/// <summary>
/// Transfers the leadership without an operator: when the leader has no usable state, cannot read it, lags or has a full log or
/// disk while another voter is healthy, and when a healthy voter has a higher priority or is much faster.
/// </summary>
internal sealed class AutomaticTransfers(
    NodeState state, NodeOutput output, StateMachineProxy machine, LocalHealth health, DiskReserve disk, LeaderState leadership,
    Followers followers, SuccessorRanking ranking, LeadershipTransferTracker leadershipTransfer,
    LeadershipTransferInitiator initiator, EffectDrain drain)
{
    // A leader that is still serving waits this many election timeouts between automatic leadership transfers, because each
    // transfer blocks commands.
    private const int TimeoutsBetweenAttempts = 10;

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

    /// <summary>
    /// Starts a transfer if one is due. A leader whose state machine has stopped transfers to a voter that has applied more; a
    /// leader whose state is damaged or has diverged transfers to a voter that is serving.
    /// </summary>
    public void OnTick()
    {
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
            initiator.TransferTo(ahead.Server.Id, null);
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
            return ranking.SelectTargetFrom(replicating);
        }

        if (state.Now < _nextAttemptAt)
        {
            return default;
        }

        return ranking.SelectTargetFrom(replicating.Where(SuccessorRanking.IsUndamaged));
    }

    /// <summary>
    /// Transfers leadership to a healthy voter if this leader lags or cannot read the state, or if that voter has a higher
    /// priority.
    /// </summary>
    private void TransferToHealthyIfDue()
    {
        foreach (var follower in followers.Members)
        {
            follower.HealthySince = ranking.IsHealthy(follower) ? follower.HealthySince ?? state.Now : null;
        }

        // A handler that hangs must fail here. After a transfer, its client's retry would hang on the next leader.
        if (leadershipTransfer.IsInProgress || state.Now < _nextAttemptAt || machine.Shared.Busy.IsEvaluating)
        {
            return;
        }

        var isLagging = health.StateMachine.Lag.IsBehind || health.StateMachine.IsBlockedAlone(state.Settings.MaxLag);
        if (isLagging && ranking.SelectTargetFrom(followers.Members.Where(ranking.IsHealthy)) is { IsNone: false } healthy)
        {
            output.Logger.Warning(
                "{Server} gave up leading: its state machine is slow or blocked after entry {Index}, and {Target} is healthy "
                    + "(docs/operations/troubleshooting.md, Slow or blocked server)",
                state.Name, machine.LastApplied, healthy);
            Attempt(healthy);
            return;
        }

        if (disk.IsBeingUsedUp(disk.Space) && SelectTargetIfOthersSuffice() is { IsNone: false } withSpace)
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
            follower => ranking.HasBetterRelease(follower)
                && state.Now - follower.HealthySince >= state.Settings.HeartbeatTimeout);
        if (ranking.SelectTargetFrom(readers) is { IsNone: false } reader)
        {
            var conflict = health.Release.Result?.Conflict ?? health.Release.CheckingReason;
            output.Logger.Warning("{Server} yielded to {Target}: {Conflict}", state.Name, reader, conflict);
            Attempt(reader);
            return;
        }

        var delay = leadershipTransfer.PreferenceDelay;
        var stable = followers.Members.Where(follower => IsPreferred(follower) && state.Now - follower.HealthySince >= delay);
        if (ranking.SelectTargetFrom(stable) is { IsNone: false } preferred && drain.TryFinish())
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
        followers.Members.Count(ranking.IsHealthy) >= state.Configuration.QuorumSize
            ? ranking.SelectTargetFrom(followers.Members.Where(ranking.IsHealthy))
            : default;

    /// <summary>
    /// Transfers leadership to a voter that has been much faster for a while. Callers that await their commands keep a slow
    /// leader's backlog short, so it never lags.
    /// </summary>
    private void TransferToFasterIfDue()
    {
        var faster = ranking.SelectTargetFrom(followers.Members.Where(IsMuchFaster));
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
        initiator.TransferTo(target, null);
    }

    private bool IsPreferred(FollowerActors follower) =>
        follower.HealthySince is not null && follower.State?.LeaderPriority > state.Settings.LeaderPriority
        && !ranking.IsMuchSlower(follower);

    private bool IsMuchFaster(FollowerActors follower) =>
        follower.HealthySince is not null && OwnPace.IsMuchSlowerThan(follower.Pace) && !ranking.IsMuchSlower(follower)
        && follower.State?.LeaderPriority > 0;
}
