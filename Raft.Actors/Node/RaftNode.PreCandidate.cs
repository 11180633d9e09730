using Akka.Event;
using Raft.Actors.Node.Effects;

namespace Raft.Actors.Node;

/// <summary>
/// The pre-candidate role: runs a pre-vote before incrementing the term (dissertation 9.6), so that a partitioned or lagging
/// server does not disrupt the group.
/// </summary>
internal sealed partial class RaftNode
{
    private void BecomePreCandidate()
    {
        _campaign.Start(_state.Configuration.Voters);
        _campaign.StartElectionTimer(_state.Settings.ElectionTimeout);
        BecomeRole(RaftRole.PreCandidate, PreCandidate);
        if (_campaign.RecordOwnVote())
        {
            BecomeCandidate(leadershipTransfer: false);
            return;
        }

        _logger.Debug("{Server} requested pre-votes for term {Term}", PersistenceId, _state.Term + 1);
        _campaign.Broadcast(
            "pre-votes",
            to => new RequestPreVote(_state.HeaderTo(to, _state.Term + 1), _state.Log.LastIndex, _state.Log.LastTerm));
    }

    private bool PreCandidate(object message)
    {
        switch (message)
        {
            case PreVoteResponse response:
                OnPreVoteResponse(response);
                return true;
            case NodeTick.Election:
                OnElectionTick();
                return true;
            default:
                return false;
        }
    }

    private void OnPreVoteResponse(PreVoteResponse response)
    {
        if (response.Header.Term > _state.Term && !response.Granted)
        {
            StepDownTo(response.Header.Term);
        }
        else if (response.CampaignTerm == _state.Term + 1)
        {
            // If a majority rejects the pre-vote, the timer keeps running: another server may become the leader in the
            // meantime.
            if (_campaign.RecordVote(response.Header, response.Granted))
            {
                BecomeCandidate(leadershipTransfer: false);
            }
        }
    }
}
