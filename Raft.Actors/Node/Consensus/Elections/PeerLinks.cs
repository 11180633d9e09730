using Raft.Actors.Node.Consensus.State;

namespace Raft.Actors.Node.Consensus.Elections;

/// <summary>
/// Probes a follower's links to the other voters. Followers otherwise talk only to the leader, so nobody would notice a broken
/// link before an election needs it, and that election would first have to open the connections. The probe is a pre-vote request
/// with an empty log, which every server rejects. Heartbeats trigger it. So do status requests, which would otherwise report
/// outdated results after this process or the leader has been paused.
/// </summary>
internal sealed class PeerLinks(NodeState state, Campaign campaign)
{
    private const int AttemptsPerTimeout = 4;

    // The send time of the first probe that each voter has not responded to.
    private readonly Dictionary<ServerId, TimeSpan> _silentSince = [];
    private readonly HashSet<ServerId> _responded = [];
    private TimeSpan? _probedAt;

    private bool IsFollowing => state.Role == RaftRole.Follower && !state.Leader.Id.IsNone;

    /// <summary>Forgets what is known, and probes at once.</summary>
    public void OnLeaderChanged()
    {
        _probedAt = null;
        ProbeIfDue();
    }

    public void ProbeIfDue()
    {
        var timeout = state.Settings.HeartbeatTimeout;
        var age = state.Now - _probedAt;
        if (!IsFollowing || age < (_silentSince.Count > 0 ? timeout / AttemptsPerTimeout : timeout))
        {
            return;
        }

        // After a pause, the last probe says nothing: its response may be in the mailbox, or the link may work again.
        if (age is null || age > timeout)
        {
            _silentSince.Clear();
        }

        _probedAt = state.Now;
        _responded.Clear();
        var peers = state.Configuration.Voters.Remove(state.Self).Remove(state.Leader.Id);
        _silentSince.Keys.Except(peers).ToList().ForEach(removed => _silentSince.Remove(removed));
        foreach (var peer in peers)
        {
            _silentSince.TryAdd(peer, state.Now);
        }

        campaign.Broadcast(
            "rehearsal", to => new RequestPreVote(state.HeaderTo(to), LastLogIndex: 0, LastLogTerm: 0), state.Leader.Id);
    }

    public void OnResponse(ServerId peer)
    {
        _silentSince.Remove(peer);
        _responded.Add(peer);
    }

    /// <summary>
    /// Lists the voters that have not responded for a heartbeat timeout, and those about which nothing is known yet. A voter is
    /// in neither list only if it has responded.
    /// </summary>
    public (ImmutableArray<ServerId> Unreachable, ImmutableArray<ServerId> Unconfirmed) FindSilent()
    {
        if (!IsFollowing)
        {
            return ([], []);
        }

        var overdueBefore = state.Now - state.Settings.HeartbeatTimeout;
        ImmutableArray<ServerId> unreachable = [];
        ImmutableArray<ServerId> unconfirmed = [];
        foreach (var voter in state.Configuration.Voters)
        {
            if (_silentSince.TryGetValue(voter, out var since) && since < overdueBefore)
            {
                unreachable = unreachable.Add(voter);
            }
            else if (voter != state.Self && voter != state.Leader.Id && !_responded.Contains(voter))
            {
                unconfirmed = unconfirmed.Add(voter);
            }
        }

        return (unreachable, unconfirmed);
    }
}
