using Raft.Actors.Node.Elections;

namespace Raft.Actors.Node;

/// <summary>The receiver side of RequestVote (figure 3.1) and of the pre-vote, which is the same in every role.</summary>
internal sealed partial class RaftNode
{
    /// <summary>
    /// Whether a leader lease granted just before this server restarted may still be running. Acknowledging a heartbeat
    /// promises the leader not to vote for another server for a while, and that promise is not persisted. With leader leases
    /// on, the server therefore withholds its vote after startup for the longest time that the promise could last.
    /// </summary>
    private bool MayHaveLeaseFromBeforeRestart =>
        _state.Settings.Reads.Lease && _state.Leader.StartedWithin(_state.Now, _state.Settings.HeartbeatTimeout);

    private void OnRequestPreVote(RequestPreVote request)
    {
        var candidate = request.Header.From;
        var granted = request.Header.Term >= _state.Term
            && !_state.HasLiveLeader && !MayHaveLeaseFromBeforeRestart
            && !_state.IsJournalStalled // A server with a stalled journal could not persist the real vote.
            && MayVoteFor(request.Header, request.LastLogTerm, request.LastLogIndex)
            && VotingRule.MayPreVote(request.Header.Term, _state.Term, _state.VotedFor, candidate)
            && VotingRule.IsUpToDate(request.LastLogTerm, request.LastLogIndex, _state.Log.LastTerm, _state.Log.LastIndex);
        _outbox.Reply(new PreVoteResponse(_state.HeaderTo(candidate), request.Header.Term, granted));
        if (granted && _state.Role == RaftRole.PreCandidate
            && VotingRule.ShouldYield(
                _state.Self, _state.Log.LastTerm, _state.Log.LastIndex, candidate, request.LastLogTerm, request.LastLogIndex))
        {
            BecomeFollower(default);
        }
    }

    private void OnRequestVote(RequestVote request)
    {
        var candidate = request.Header.From;
        if (request.Header.Term < _state.Term
            || ((_state.HasLiveLeader || MayHaveLeaseFromBeforeRestart) && !request.LeadershipTransfer)
            || _state.IsJournalStalled || !MayVoteFor(request.Header, request.LastLogTerm, request.LastLogIndex))
        {
            // Do not adopt the candidate's term if the request is rejected because a leader is alive or the candidate is not
            // a voter. The same goes for a stalled journal: every candidate's term would queue up for writing, and the vote
            // could not be granted anyway.
            SendVoteResponse(candidate, granted: false);
            return;
        }

        if (request.Header.Term > _state.Term)
        {
            StepDownTo(request.Header.Term);
        }

        if (!VotingRule.CanVoteFor(_state.VotedFor, candidate)
            || !VotingRule.IsUpToDate(request.LastLogTerm, request.LastLogIndex, _state.Log.LastTerm, _state.Log.LastIndex))
        {
            SendVoteResponse(candidate, granted: false);
            return;
        }

        if (_state.VotedFor.IsNone)
        {
            _state.SetTermAndVote(_state.Term, candidate);
        }

        // Granting a vote resets the election timer, which gives the candidate time to win (dissertation 3.4).
        _campaign.ResetElectionTimer();
        var header = _state.HeaderTo(candidate);
        var sender = Sender;
        _state.Journal.WhenDurable(() => sender.Tell(new VoteResponse(header, Granted: true), Self));
    }

    /// <summary>
    /// Returns whether the configuration allows a vote for the candidate. A candidate that is not a voter in the local
    /// configuration may be one in a later configuration, in which case its log is ahead of this server's (dissertation 4.1).
    /// A server with an empty log may have lost its entries; the candidate decides whether that vote counts.
    /// </summary>
    private bool MayVoteFor(PeerHeader candidate, long lastLogTerm, long lastLogIndex) =>
        _state.Configuration.IsVoter(candidate.From)
        || !VotingRule.IsUpToDate(_state.Log.LastTerm, _state.Log.LastIndex, lastLogTerm, lastLogIndex);

    private void SendVoteResponse(ServerId to, bool granted) => _outbox.Reply(new VoteResponse(_state.HeaderTo(to), granted));

    private void OnElectionTick()
    {
        // While the follower is quiescent, ticks are ignored. The timer is restarted when it wakes.
        if (!_state.Leader.IsQuiescent && _campaign.HasElectionTimedOut())
        {
            OnElectionTimeout();
        }
    }
}
