using System.Diagnostics;
using Akka.Event;
using Raft.Actors.Node.Consensus.Elections;

namespace Raft.Actors.Node;

/// <summary>The voter: the receiver of RequestVote (figure 2) and of the pre-vote. It is the same in every role.</summary>
internal sealed partial class RaftNode
{
    private enum VoteRefusal
    {
        StaleTerm,
        LeaderIsAlive,
        LeaseFromBeforeRestart,
        JournalStalled,
        NotAVoter,
        AlreadyVoted,
        LogIsBehind,
    }

    /// <summary>
    /// Whether a leader lease granted just before this server restarted may still be running. Acknowledging a heartbeat
    /// promises the leader not to vote for another server for a while, and that promise is not persisted. With leader leases
    /// on, the server therefore withholds its vote after startup for the longest time that the promise could last.
    /// </summary>
    private bool MayHaveLeaseFromBeforeRestart =>
        _state.Settings.Reads.Lease && _state.Leader.StartedWithin(_state.Now, _state.Settings.HeartbeatTimeout);

    /// <summary>Grants or refuses a vote. hashicorp/raft: <c>requestVote</c>.</summary>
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
            if (refused == VoteRefusal.LogIsBehind)
            {
                // Stepping down has extended the timer, to give this election time. Take that back: this server may be the only
                // one that can win, so it must campaign before that candidate does again.
                _campaign.ResetElectionTimer();
            }

            return;
        }

        if (_state.VotedFor.IsNone)
        {
            _state.SetTermAndVote(_state.Term, candidate);
        }

        // Granting a vote resets the election timer, which gives the candidate time to win (figure 2, followers).
        _campaign.AwaitElection();

        // A vote that was lost in a crash could be given again, so it is durable before the candidate learns of it.
        var header = _state.HeaderTo(candidate);
        var sender = Sender;
        _state.Journal.WhenDurable(() => sender.Tell(new VoteResponse(header, Granted: true), Self));
    }

    /// <summary>Says whether this server would vote, but promises nothing. hashicorp/raft: <c>requestPreVote</c>.</summary>
    private void OnRequestPreVote(RequestPreVote request)
    {
        var candidate = request.Header.From;
        _bootstrapper.OnCandidateSeen(request.Header);
        var refusal = FindReasonToIgnore(request.Header, request.LastLogTerm, request.LastLogIndex, isTransfer: false)
            ?? FindReasonToRefuse(request.Header, request.LastLogTerm, request.LastLogIndex);

        // A request with an empty log only probes the link (PeerLinks), and is no sign of trouble.
        var isProbe = request.LastLogIndex <= 0;
        if (refusal is { } reason && !isProbe)
        {
            LogRefusal("pre-vote", request.Header, reason);
        }

        var granted = refusal is null;
        _output.Reply(new PreVoteResponse(_state.HeaderTo(candidate), request.Header.Term, granted));
        if (granted && _state.Role == RaftRole.PreCandidate
            && VotingRule.ShouldYield(
                _state.Self, _state.Log.LastTerm, _state.Log.LastIndex, candidate, request.LastLogTerm, request.LastLogIndex))
        {
            BecomeFollower(default);
        }
        else if (refusal == VoteRefusal.LogIsBehind && !isProbe && _state.Role == RaftRole.Follower
            && _campaignPolicy.IsWaitingForOthers)
        {
            OnElectionTimeout(ElectionTrigger.RivalIsBehind);
        }
        else if (refusal is null or VoteRefusal.LogIsBehind && !isProbe && _state.Role == RaftRole.PreCandidate
            && IsLookingForLeader && _askedAgain.Add(candidate))
        {
            // This candidate may have been down when this server asked, and will yield to it.
            BecomePreCandidate();
        }
    }

    /// <summary>
    /// Returns why a candidate gets no vote, and this server does not even adopt its term; null if neither applies.
    /// </summary>
    private VoteRefusal? FindReasonToIgnore(PeerHeader candidate, long lastLogTerm, long lastLogIndex, bool isTransfer)
    {
        // Rule 1 of RequestVote. The other reasons here go beyond figure 2.
        if (candidate.Term < _state.Term)
        {
            return VoteRefusal.StaleTerm;
        }

        // n1 leads n2, and n3 returns from a network partition with a higher term. If n2 adopted that term, it would depose a
        // healthy leader (dissertation 4.2.3). In a leadership transfer, the leader itself has asked for the election.
        if (_state.HasLiveLeader && !isTransfer)
        {
            return VoteRefusal.LeaderIsAlive;
        }

        if (MayHaveLeaseFromBeforeRestart && !isTransfer)
        {
            return VoteRefusal.LeaseFromBeforeRestart;
        }

        // Every candidate's term would queue up for writing, and the vote could not be granted anyway.
        if (_state.IsJournalStalled)
        {
            return VoteRefusal.JournalStalled;
        }

        // n1 promotes n3, and crashes before n2 has that entry. n3 needs the vote of n2, which still lists it as a nonvoter. So a
        // candidate whose log is ahead may be a voter in a configuration that this server lacks (dissertation 4.1).
        var isAhead = !VotingRule.IsUpToDate(_state.Log.LastTerm, _state.Log.LastIndex, lastLogTerm, lastLogIndex);
        if (!_state.Configuration.IsVoter(candidate.From) && !isAhead)
        {
            return VoteRefusal.NotAVoter;
        }

        return null;
    }

    /// <summary>
    /// Applies rule 2 of RequestVote: a server has one vote per term, and gives it only to a candidate whose log is at least as
    /// up to date as its own. Returns null if the candidate gets the vote.
    /// </summary>
    /// <remarks>A server with an empty log may have lost its entries. The candidate decides whether that vote counts.</remarks>
    private VoteRefusal? FindReasonToRefuse(PeerHeader candidate, long lastLogTerm, long lastLogIndex)
    {
        if (!VotingRule.IsVoteAvailable(candidate.Term, _state.Term, _state.VotedFor, candidate.From))
        {
            return VoteRefusal.AlreadyVoted;
        }

        if (!VotingRule.IsUpToDate(lastLogTerm, lastLogIndex, _state.Log.LastTerm, _state.Log.LastIndex))
        {
            return VoteRefusal.LogIsBehind;
        }

        return null;
    }

    private void RefuseVote(PeerHeader candidate, VoteRefusal refusal)
    {
        LogRefusal("vote", candidate, refusal);
        _output.Reply(new VoteResponse(_state.HeaderTo(candidate.From), Granted: false));
    }

    private void LogRefusal(string kind, PeerHeader candidate, VoteRefusal refusal)
    {
        var reason = refusal switch
        {
            VoteRefusal.StaleTerm => "its term is stale",
            VoteRefusal.LeaderIsAlive => "the leader is alive",
            VoteRefusal.LeaseFromBeforeRestart => "a leader lease from before this server's restart may still be valid",
            VoteRefusal.JournalStalled => "this server's journal is stalled",
            VoteRefusal.NotAVoter => "it is not a voter",
            VoteRefusal.AlreadyVoted => "this server has voted for another candidate",
            VoteRefusal.LogIsBehind => "its log is behind",
            _ => throw new UnreachableException(),
        };
        if (_output.ShouldLog(candidate.From, reason))
        {
            _logger.Info(
                "{Server} refused its {Kind} to {Candidate} in term {Term}: {Reason}",
                PersistenceId, kind, candidate.From, candidate.Term, reason);
        }
    }
}
