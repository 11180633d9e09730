using Raft.Actors.Elections;

namespace Raft.Actors.Node;

/// <summary>The answers to candidates; the same in every role (RequestVote of figure 3.1).</summary>
internal sealed partial class RaftNode
{
    /// <summary>
    /// Whether this server may have heard a leader right before it started. By its answer it promised that leader not to
    /// vote for another yet, and it has forgotten that. Where leases count, it keeps the promise for as long as it can
    /// have lasted.
    /// </summary>
    private bool MayHaveForgottenLeader =>
        _state.Settings.Reads.Lease && _state.Leader.MayBeForgotten(_state.Now, _state.Settings.HeartbeatTimeout);

    private void OnRequestPreVote(RequestPreVote request)
    {
        var candidate = request.Header.From;
        var granted = request.Header.Term >= _state.Term
            && !_state.HasLiveLeader && !MayHaveForgottenLeader
            && !_state.IsJournalStalled // It could not give the vote that it would promise here.
            && MayVoteFor(request.Header, request.LastLogTerm, request.LastLogIndex)
            && VotingRule.MayPreVote(request.Header.Term, _state.Term, _state.VotedFor, candidate)
            && VotingRule.IsUpToDate(request.LastLogTerm, request.LastLogIndex, _state.Log.LastTerm, _state.Log.LastIndex);
        _outbox.Reply(new PreVoteResponse(_state.HeaderTo(candidate), request.Header.Term, granted));
        if (granted && _state.Role == RaftRole.PreCandidate
            && VotingRule.Yields(
                _state.Self, _state.Log.LastTerm, _state.Log.LastIndex, candidate, request.LastLogTerm, request.LastLogIndex))
        {
            BecomeFollower(default);
        }
    }

    private void OnRequestVote(RequestVote request)
    {
        var candidate = request.Header.From;
        if (request.Header.Term < _state.Term
            || ((_state.HasLiveLeader || MayHaveForgottenLeader) && !request.LeadershipTransfer)
            || _state.IsJournalStalled || !MayVoteFor(request.Header, request.LastLogTerm, request.LastLogIndex))
        {
            // A term is not adopted if it is refused for the leader's sake, or comes from a server that does not vote. If
            // the disk hangs, the terms of all candidates would pile up, and the vote could not be given anyway.
            AnswerVote(candidate, granted: false);
            return;
        }

        if (request.Header.Term > _state.Term)
        {
            StepDownTo(request.Header.Term);
        }

        if (!VotingRule.IsFree(_state.VotedFor, candidate)
            || !VotingRule.IsUpToDate(request.LastLogTerm, request.LastLogIndex, _state.Log.LastTerm, _state.Log.LastIndex))
        {
            AnswerVote(candidate, granted: false);
            return;
        }

        if (_state.VotedFor.IsNone)
        {
            _state.EnterTerm(_state.Term, candidate);
        }

        // The candidate gets its time before this server tries for itself (3.4).
        _campaign.ExtendTimer();
        var header = _state.HeaderTo(candidate);
        var sender = Sender;
        _state.Journal.WhenDurable(() => sender.Tell(new VoteResponse(header, Granted: true), Self));
    }

    /// <summary>
    /// Whether the configuration lets a server be voted for. A server that does not vote in the configuration in force
    /// here may vote in a later one that this server does not know; then its log is ahead of this one (dissertation 4.1).
    /// A server without entries may have lost them: the candidate decides whether its vote counts.
    /// </summary>
    private bool MayVoteFor(PeerHeader candidate, long lastLogTerm, long lastLogIndex) =>
        _state.Configuration.IsVoter(candidate.From)
        || !VotingRule.IsUpToDate(_state.Log.LastTerm, _state.Log.LastIndex, lastLogTerm, lastLogIndex);

    private void AnswerVote(ServerId to, bool granted) => _outbox.Reply(new VoteResponse(_state.HeaderTo(to), granted));

    private void OnElectionTick()
    {
        // A rest lets the timer run out, and sets it again at its end.
        if (!_state.Leader.IsResting && _campaign.IsTimerDue())
        {
            OnLeaderSilent();
        }
    }
}
