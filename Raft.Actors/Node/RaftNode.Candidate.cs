using Akka.Event;
using Raft.Actors.Node.Effects;

namespace Raft.Actors.Node;

/// <summary>The candidate role: votes for itself and requests votes from the other voters (figure 3.1, candidates).</summary>
internal sealed partial class RaftNode
{
    private bool _isTransferElection;

    private void BecomeCandidate(bool leadershipTransfer)
    {
        _isTransferElection = leadershipTransfer;
        _state.Leader.Set(default);
        _state.SetTermAndVote(_state.Term + 1, votedFor: _state.Self);
        _campaign.Start(_state.Configuration.Voters);
        _campaign.StartElectionTimer(_state.Settings.ElectionTimeout);
        _campaign.AwaitElection();
        BecomeRole(RaftRole.Candidate, Candidate);

        // The term and the vote must be durable before the server counts its own vote or requests the other servers' votes.
        var term = _state.Term;
        _state.Journal.WhenDurable(() =>
        {
            if (_state.Role == RaftRole.Candidate && _state.Term == term)
            {
                RequestVotes(leadershipTransfer);
            }
        });
    }

    private void RequestVotes(bool leadershipTransfer)
    {
        _logger.Debug("{Server} requested votes for term {Term}", PersistenceId, _state.Term);
        _campaign.Broadcast(
            "votes", to => new RequestVote(_state.HeaderTo(to), _state.Log.LastIndex, _state.Log.LastTerm, leadershipTransfer));
        if (_campaign.RecordOwnVote())
        {
            BecomeLeader();
        }
    }

    private bool Candidate(object message)
    {
        switch (message)
        {
            case VoteResponse response:
                OnVoteResponse(response);
                return true;
            case NodeTick.Election:
                // An election timeout means that the votes were split or lost. A pre-vote then checks whether another attempt
                // is worth a new term.
                OnElectionTick();
                return true;
            default:
                return false;
        }
    }

    private void OnVoteResponse(VoteResponse response)
    {
        if (response.Header.Term > _state.Term)
        {
            StepDownTo(response.Header.Term);
        }
        else if (response.Header.Term == _state.Term && _campaign.RecordVote(response.Header, response.Granted))
        {
            BecomeLeader();
        }
    }

    /// <summary>
    /// Starts an election at the leader's request (leadership transfer). It skips the pre-vote, which servers in contact with
    /// the leader would reject.
    /// </summary>
    private void OnTimeoutNow(TimeoutNow message)
    {
        if (message.Header.Term == _state.Term && message.Header.From == _state.Leader.Id && _state.Role == RaftRole.Follower
            && _state.IsVoter && _health.Eligibility.MayCampaign)
        {
            _logger.Info(
                "{Server} started an election: {Leader} is transferring leadership to it",
                PersistenceId, message.Header.From.Value);
            BecomeCandidate(leadershipTransfer: true);
        }
    }
}
