using Akka.Event;
using Raft.Actors.Node.Output;

namespace Raft.Actors.Node;

/// <summary>
/// The pre-candidate (dissertation 9.6), which figure 2 does not have. It asks whether it would win, before it increments its
/// term. Otherwise a server that returns from a network partition would depose a healthy leader with its higher term. A
/// pre-vote changes no term and no vote. hashicorp/raft: <c>preElectSelf</c>, within <c>runCandidate</c>.
/// </summary>
internal sealed partial class RaftNode
{
    private void BecomePreCandidate()
    {
        _campaign.Start(_state.Configuration.Voters);
        _campaign.StartElectionTimer(_state.Settings.ElectionTimeout);
        SetRole(RaftRole.PreCandidate);
        Become(Validated(PreCandidate));
        _campaign.RecordOwnVote();
        if (_campaign.HasMajority)
        {
            BecomeCandidate(leadershipTransfer: false);
            return;
        }

        _logger.Debug("{Server} requested pre-votes for term {Term}", PersistenceId, _state.Term + 1);
        _campaign.Broadcast(
            "pre-votes",
            to => new RequestPreVote(_state.HeaderTo(to, _state.Term + 1), _state.Log.LastIndex, _state.Log.LastTerm));
    }

    private void PreCandidate(object message)
    {
        switch (message)
        {
            case PreVoteResponse response:
                OnPreVoteResponse(response);
                break;

            // There is a leader after all. Unless its term is stale, this server becomes its follower (TryFollow).
            case var _ when IsFromLeader(message):
                Follower(message);
                break;

            // No majority has agreed, so the pre-vote starts again.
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

    private void OnPreVoteResponse(PreVoteResponse response)
    {
        if (response.Header.Term > _state.Term && !response.Granted)
        {
            StepDownTo(response.Header.Term);
            return;
        }

        if (response.CampaignTerm == _state.Term + 1)
        {
            _campaign.RecordVote(response.Header, response.Granted);
        }

        // If a majority rejects the pre-vote, the timer keeps running: another server may become the leader in the meantime.
        if (_campaign.HasMajority)
        {
            BecomeCandidate(leadershipTransfer: false);
        }
    }
}
