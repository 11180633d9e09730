using Akka.Event;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;

namespace Raft.Actors.Node.Consensus.Elections;

/// <summary>
/// Decides whether a server that has lost its leader starts an election. In the paper, every server does. Here one may sit an
/// election out, which is always safe: it is as if its timeout had been longer.
/// </summary>
internal sealed class CampaignPolicy(
    NodeState state, NodeOutput output, IServerHealth health, Campaign campaign, ElectionRateLimiter? limiter)
{
    // A leader that was lost within this many heartbeat timeouts indicates overload, which more elections would prolong.
    private const int StableLeaderTimeouts = 2;

    // A server that leads only as a last resort leaves the others this many election timeouts to elect one of them.
    private const int LastResortTimeouts = 3;

    private bool _hasDeferred;

    /// <summary>Whether this server leads only if no other can, and the others may still elect one of them.</summary>
    public bool IsWaitingForOthers =>
        health.Eligibility.IsLastResort && state.Configuration.Voters.Length > 1
        && state.Leader.TimeWithoutLeader(state.Now) < LastResortTimeouts * state.Settings.ElectionTimeout;

    public void OnLeaderContact() => _hasDeferred = false;

    /// <summary>Decides once per timeout. It records a deferral, and takes a permit from the rate limit.</summary>
    /// <param name="trigger">The event that calls for an election.</param>
    /// <param name="tenure">How long this server has followed the leader that it has lost.</param>
    public CampaignDecision Decide(ElectionTrigger trigger, TimeSpan tenure)
    {
        if (!state.Configurations.MayCampaign(state.Self, state.Identity.Journal))
        {
            return CampaignDecision.NotAVoter;
        }

        var eligibility = health.Eligibility;
        if (!eligibility.MayCampaign)
        {
            return CampaignDecision.Ineligible;
        }

        if (IsWaitingForOthers && trigger != ElectionTrigger.RivalIsBehind)
        {
            return CampaignDecision.WaitingForOthers;
        }

        // A server that may not lead lets the others try first, but never twice in a row.
        _hasDeferred = !eligibility.MayLead && !_hasDeferred;
        if (_hasDeferred)
        {
            return CampaignDecision.Deferred;
        }

        var hadStableLeader = tenure > StableLeaderTimeouts * state.Settings.HeartbeatTimeout;
        if (hadStableLeader || trigger == ElectionTrigger.LeaderUnreachable)
        {
            return CampaignDecision.Campaign;
        }

        return TryAcquirePermit() ? CampaignDecision.Campaign : CampaignDecision.RateLimited;
    }

    /// <summary>
    /// Takes a permit from the rate limit that the process's groups share. A sole voter needs none, because its election puts no
    /// load on other processes.
    /// </summary>
    public bool TryAcquirePermit()
    {
        if (state.Configuration.Voters.Length <= 1 || limiter is null || limiter.TryAcquire(state.Now, campaign.TimerLag))
        {
            return true;
        }

        if (limiter.ShouldLog(state.Now))
        {
            output.Logger.Info(
                "{Server} postponed an election because the groups of this process reached their election rate limit; its "
                    + "timer was {LagMilliseconds} ms late (docs/operations/troubleshooting.md, Log messages)",
                state.Name, (long)campaign.TimerLag.TotalMilliseconds);
        }

        return false;
    }
}

/// <summary>The event that calls for an election.</summary>
internal enum ElectionTrigger
{
    /// <summary>The election timeout has elapsed, or there is no need to wait for it.</summary>
    Timeout,

    /// <summary>The leader's process seems to be gone. The caller has taken the permit.</summary>
    LeaderUnreachable,

    /// <summary>Another candidate has turned out to lack entries that this server has.</summary>
    RivalIsBehind,
}

/// <summary>The result of <see cref="CampaignPolicy.Decide"/>: an election, or the reason for none.</summary>
internal enum CampaignDecision
{
    Campaign,
    NotAVoter,
    Ineligible,
    WaitingForOthers,
    Deferred,
    RateLimited,
}
