using Akka.Event;
using Raft.Actors.Node.Elections;

namespace Raft.Actors.Node;

/// <summary>The receiver side of RequestVote (figure 3.1) and of the pre-vote, which is the same in every role.</summary>
internal sealed partial class RaftNode
{
    private const string LogIsBehind = "its log is behind";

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
        _bootstrapper.OnCandidateSeen(request.Header);
        var refusal = FindReasonToIgnore(request.Header, request.LastLogTerm, request.LastLogIndex, isTransfer: false)
            ?? FindReasonToRefuse(request.Header, request.LastLogTerm, request.LastLogIndex);

        // A request with an empty log only probes the link (PeerLinks), and is no sign of trouble.
        if (request.LastLogIndex > 0)
        {
            LogRefusal("pre-vote", request.Header, refusal);
        }

        var granted = refusal is null;
        _effects.Reply(new PreVoteResponse(_state.HeaderTo(candidate), request.Header.Term, granted));
        if (granted && _state.Role == RaftRole.PreCandidate
            && VotingRule.ShouldYield(
                _state.Self, _state.Log.LastTerm, _state.Log.LastIndex, candidate, request.LastLogTerm, request.LastLogIndex))
        {
            BecomeFollower(default);
        }
        else if (refusal == LogIsBehind && request.LastLogIndex > 0 && _state.Role == RaftRole.Follower
            && _campaignPolicy.IsWaitingForOthers)
        {
            OnElectionTimeout(ElectionTrigger.RivalIsBehind);
        }
    }

    private void OnRequestVote(RequestVote request)
    {
        var candidate = request.Header.From;
        _bootstrapper.OnCandidateSeen(request.Header);
        if (FindReasonToIgnore(
            request.Header, request.LastLogTerm, request.LastLogIndex, request.LeadershipTransfer) is { } ignored)
        {
            RefuseVote(request.Header, ignored);
            return;
        }

        if (request.Header.Term > _state.Term)
        {
            StepDownTo(request.Header.Term);
        }

        if (FindReasonToRefuse(request.Header, request.LastLogTerm, request.LastLogIndex) is { } refused)
        {
            RefuseVote(request.Header, refused);
            if (refused == LogIsBehind)
            {
                // This server may be the only one that can win, so it must campaign before that candidate does again.
                _campaign.ResetElectionTimer();
            }

            return;
        }

        if (_state.VotedFor.IsNone)
        {
            _state.SetTermAndVote(_state.Term, candidate);
        }

        // Granting a vote resets the election timer, which gives the candidate time to win (dissertation 3.4).
        _campaign.AwaitElection();
        var header = _state.HeaderTo(candidate);
        var sender = Sender;
        _state.Journal.WhenDurable(() => sender.Tell(new VoteResponse(header, Granted: true), Self));
    }

    /// <summary>
    /// Returns why a candidate gets no vote, and this server does not even adopt its term; null if neither applies.
    /// </summary>
    private string? FindReasonToIgnore(PeerHeader candidate, long lastLogTerm, long lastLogIndex, bool isTransfer)
    {
        if (candidate.Term < _state.Term)
        {
            return "its term is stale";
        }

        // n1 leads n2, and n3 returns from a network partition with a higher term. If n2 adopted that term, it would depose a
        // healthy leader (dissertation 4.2.3). In a leadership transfer, the leader itself has asked for the election.
        if (_state.HasLiveLeader && !isTransfer)
        {
            return "the leader is alive";
        }

        if (MayHaveLeaseFromBeforeRestart && !isTransfer)
        {
            return "a leader lease from before this server's restart may still be valid";
        }

        // Every candidate's term would queue up for writing, and the vote could not be granted anyway.
        if (_state.IsJournalStalled)
        {
            return "this server's journal is stalled";
        }

        // n1 promotes n3, and crashes before n2 has that entry. n3 needs the vote of n2, which still lists it as a nonvoter. So a
        // candidate whose log is ahead may be a voter in a configuration that this server lacks (dissertation 4.1).
        var isAhead = !VotingRule.IsUpToDate(_state.Log.LastTerm, _state.Log.LastIndex, lastLogTerm, lastLogIndex);
        if (!_state.Configuration.IsVoter(candidate.From) && !isAhead)
        {
            return "it is not a voter";
        }

        return null;
    }

    /// <summary>
    /// Returns why a legitimate candidate gets no vote, or null if it gets one. A server with an empty log may have lost its
    /// entries; the candidate decides whether that vote counts.
    /// </summary>
    private string? FindReasonToRefuse(PeerHeader candidate, long lastLogTerm, long lastLogIndex)
    {
        if (!VotingRule.IsVoteAvailable(candidate.Term, _state.Term, _state.VotedFor, candidate.From))
        {
            return "this server has voted for another candidate";
        }

        if (!VotingRule.IsUpToDate(lastLogTerm, lastLogIndex, _state.Log.LastTerm, _state.Log.LastIndex))
        {
            return LogIsBehind;
        }

        return null;
    }

    private void RefuseVote(PeerHeader candidate, string reason)
    {
        LogRefusal("vote", candidate, reason);
        _effects.Reply(new VoteResponse(_state.HeaderTo(candidate.From), Granted: false));
    }

    private void LogRefusal(string kind, PeerHeader candidate, string? reason)
    {
        if (reason is not null && _effects.ShouldLog(candidate.From, reason))
        {
            _effects.Logger.Info(
                "{Server} refused its {Kind} to {Candidate} in term {Term}: {Reason}",
                PersistenceId, kind, candidate.From, candidate.Term, reason);
        }
    }

    private void OnElectionTick()
    {
        // While the follower is quiescent, ticks are ignored. The timer is restarted when it wakes.
        if (!_state.Leader.IsQuiescent && _campaign.HasElectionTimedOut())
        {
            OnElectionTimeout();
        }
    }
}
