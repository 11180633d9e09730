using Akka.Event;
using Raft.Actors.Node.Output;

namespace Raft.Actors.Node;

/// <summary>
/// The candidate (figure 2, candidates). It votes for itself, and requests the votes of the other voters. Its election ends when
/// it has a majority, when another leader appears, or when it times out. hashicorp/raft: <c>runCandidate</c>.
/// </summary>
internal sealed partial class RaftNode
{
    private bool _isTransferElection;

    /// <summary>
    /// Starts an election: increments the term, votes for itself, resets the election timer, and sends RequestVote.
    /// hashicorp/raft: <c>electSelf</c>.
    /// </summary>
    private void BecomeCandidate(bool leadershipTransfer)
    {
        _isTransferElection = leadershipTransfer;
        _state.Leader.Set(default);
        _state.SetTermAndVote(_state.Term + 1, votedFor: _state.Self);
        _campaign.Start(_state.Configuration.Voters);
        _campaign.StartElectionTimer(_state.Settings.ElectionTimeout);
        _campaign.AwaitElection();
        SetRole(RaftRole.Candidate);
        Become(Validated(Candidate));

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

    private void Candidate(object message)
    {
        switch (message)
        {
            case VoteResponse response:
                OnVoteResponse(response);
                break;

            // Another server has won. Unless its term is stale, this one becomes its follower (TryFollow).
            case var _ when IsFromLeader(message):
                Follower(message);
                break;

            // The votes were split or lost, so a new election starts. A pre-vote first checks that it is worth a new term.
            case NodeTick.Election:
                OnElectionTick();
                break;

            case RequestVote request:
                OnRequestVote(request);
                break;
            case RequestPreVote request:
                OnRequestPreVote(request);
                break;
            case IRaftRequest request:
                OnRequest(request);
                break;
            default:
                HandleInAnyRole(message);
                break;
        }
    }

    private void RequestVotes(bool leadershipTransfer)
    {
        _logger.Debug("{Server} requested votes for term {Term}", PersistenceId, _state.Term);
        _campaign.Broadcast(
            "votes", to => new RequestVote(_state.HeaderTo(to), _state.Log.LastIndex, _state.Log.LastTerm, leadershipTransfer));

        // A sole voter is its own majority.
        _campaign.RecordOwnVote();
        if (_campaign.HasMajority)
        {
            BecomeLeader();
        }
    }

    private void OnVoteResponse(VoteResponse response)
    {
        if (response.Header.Term > _state.Term)
        {
            StepDownTo(response.Header.Term);
            return;
        }

        if (response.Header.Term == _state.Term)
        {
            _campaign.RecordVote(response.Header, response.Granted);
        }

        if (_campaign.HasMajority)
        {
            BecomeLeader();
        }
    }
}
