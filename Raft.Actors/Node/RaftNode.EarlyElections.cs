using Akka.Event;
using Raft.Actors.Node.Consensus.Elections;

namespace Raft.Actors.Node;

/// <summary>The cases in which a server does not wait for its election timeout. They save time, and change no rule.</summary>
internal sealed partial class RaftNode
{
    // The candidates whose start has made this server repeat its pre-vote. Two servers must not keep triggering each other.
    private readonly HashSet<ServerId> _askedAgain = [];

    // Whether this incarnation started with a log, and may ask for pre-votes before its first timeout.
    private bool _mayCampaignAtStart;

    /// <summary>
    /// Whether this server has restarted, and has not heard of a leader since. Waiting for one would prove no more than a
    /// pre-vote does: if there is a leader, it and its followers refuse.
    /// </summary>
    private bool IsLookingForLeader => _mayCampaignAtStart && _state.Leader.LastTerm == 0 && _state.Settings.PreVote
        && Eligibility is { MayLead: true, IsLastResort: false };

    /// <summary>
    /// Starts an election immediately if this server is the only voter, has just bootstrapped the group, or has restarted.
    /// </summary>
    private void CampaignIfUnopposed()
    {
        var isUnopposed = _state.Configuration.Voters.Length == 1 || _bootstrapper.TakeFirstCampaign();
        if (!_campaign.HasStarted && _state.Leader.LastContact is null && (isUnopposed || IsLookingForLeader)
            && IsParticipating && _state.IsVoter && Eligibility.MayCampaign && !MayHaveLeaseFromBeforeRestart)
        {
            OnElectionTimeout();
        }
    }

    /// <summary>
    /// Ends leader stickiness and starts the pre-vote early, because the leader's process seems to be gone. If only n2's link to
    /// the leader n1 is broken, n3 has no such hint and refuses its pre-vote, so n1 stays the leader.
    /// </summary>
    private void OnPeerUnreachable(PeerUnreachable hint)
    {
        if (_state.Role == RaftRole.PreCandidate)
        {
            // The others may have refused only because their own hints had not arrived yet.
            BecomePreCandidate();
            return;
        }

        if (_state.Role != RaftRole.Follower || hint.Address != _state.LeaderAddress || !_state.Settings.PreVote)
        {
            return;
        }

        // The hint may be false, and a live leader serves reads until its lease ends.
        if (MayHaveLeaseFromBeforeRestart || _state.Now - _state.Leader.LeaseGrantedAt < _state.Settings.HeartbeatTimeout)
        {
            return;
        }

        _state.Leader.IsSuspected = true;
        if (hint.Attempt >= _campaign.Rank && _campaignPolicy.TryAcquirePermit())
        {
            _logger.Info(
                "{Server} failed to reconnect to leader {Leader}, and campaigned at once", PersistenceId, _state.Leader.Id);
            OnElectionTimeout(ElectionTrigger.LeaderUnreachable);
        }
    }
}
