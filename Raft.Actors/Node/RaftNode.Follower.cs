using Akka.Event;
using Raft.Actors.Node.Consensus.Elections;
using Raft.Actors.Node.Output;
using Raft.Actors.Storage.Log;

namespace Raft.Actors.Node;

/// <summary>
/// The follower (figure 2, followers). It responds to leaders and candidates. If it hears from no leader and grants no vote for
/// an election timeout, it starts an election. hashicorp/raft: <c>runFollower</c>.
/// </summary>
internal sealed partial class RaftNode
{
    private void BecomeFollower(ServerId leader, string? leaderAddress = null)
    {
        EndLeadership();

        _state.Leader.Set(leader, leaderAddress);
        _campaign.StartElectionTimer(_state.Settings.HeartbeatTimeout);
        SetRole(RaftRole.Follower);
        Become(Validated(Follower));
        _followerReads.OnRequestLost();
    }

    private void Follower(object message)
    {
        switch (message)
        {
            // From the leader.
            case AppendEntries request:
                OnAppendEntries(request);
                break;
            case Heartbeat heartbeat:
                OnHeartbeat(heartbeat);
                break;
            case InstallSnapshot request:
                OnInstallSnapshot(request);
                break;
            case TimeoutNow request:
                OnTimeoutNow(request);
                break;

            // From a candidate (RaftNode.Voting.cs).
            case RequestVote request:
                OnRequestVote(request);
                break;
            case RequestPreVote request:
                OnRequestPreVote(request);
                break;

            case NodeTick.Election:
                OnElectionTick();
                break;

            // From a client. Its commands are forwarded to the leader, or refused with the leader's address.
            case IRaftRequest request:
                OnRequest(request);
                break;

            // A follower sends pre-votes only to test its links.
            case PreVoteResponse probed:
                _links.OnResponse(probed.Header.From);
                break;
            default:
                HandleInAnyRole(message);
                break;
        }
    }

    /// <summary>Returns whether only a leader sends a message. The other roles pass these to <see cref="Follower"/>.</summary>
    private static bool IsFromLeader(object message) => message is AppendEntries or Heartbeat or InstallSnapshot;

    /// <summary>Receives entries (figure 2, AppendEntries). hashicorp/raft: <c>appendEntries</c>.</summary>
    private void OnAppendEntries(AppendEntries request)
    {
        // Rule 1: reject a stale term. The response carries this server's term, which makes the sender step down.
        if (!TryFollow(request.Header))
        {
            _appendHandler.Reject(request, LogMatch.Mismatch(0, 0));
            return;
        }

        // Rules 2 to 5: match the log, truncate conflicts, append, and advance the commit index.
        _appendHandler.OnAppendEntries(request);
    }

    /// <summary>
    /// Receives a heartbeat. Unlike the paper's, it has no log position and no commit index, so only rule 1 applies. For those,
    /// the leader's replicator sends an AppendEntries without entries.
    /// </summary>
    private void OnHeartbeat(Heartbeat heartbeat)
    {
        if (!TryFollow(heartbeat.Header))
        {
            _output.Reply(new HeartbeatResponse(_state.HeaderTo(heartbeat.Header.From), heartbeat.Sequence));
            return;
        }

        _links.ProbeIfDue();
        _heartbeatHandler.OnHeartbeat(heartbeat);
    }

    /// <summary>Receives a chunk of the leader's snapshot (figure 13). hashicorp/raft: <c>installSnapshot</c>.</summary>
    private void OnInstallSnapshot(InstallSnapshot request)
    {
        // Rule 1: reject a stale term.
        if (!TryFollow(request.Header))
        {
            _snapshotInstaller.Refuse(request, Sender);
            return;
        }

        _snapshotInstaller.OnInstallSnapshot(request);
    }

    /// <summary>
    /// Accepts the sender as the leader of its term, and resets the election timer. A candidate, or the leader of an earlier
    /// term, becomes its follower (figure 2, all servers and candidates). Returns false if the sender's term is stale.
    /// </summary>
    private bool TryFollow(PeerHeader leader)
    {
        if (leader.Term < _state.Term)
        {
            return false;
        }

        var isLaterTerm = leader.Term > _state.Term;
        if (isLaterTerm)
        {
            _state.SetTermAndVote(leader.Term, votedFor: default);
        }

        _state.Leader.CheckElectionSafety(leader.Term, leader.From);
        _state.Leader.RecordTermLeader(leader.Term, leader.From);
        // Do this in every new term: the previous term's leader may lead this term too, but from a new address.
        if (isLaterTerm || _state.Role != RaftRole.Follower || _state.Leader.Id != leader.From)
        {
            _logger.Info("{Server} became a follower of {Leader} in term {Term}", PersistenceId, leader.From, leader.Term);
            BecomeFollower(leader.From, Sender.Path.Address is { HasGlobalScope: true } address ? address.ToString() : null);
            _links.OnLeaderChanged();
            _environment.Remoting.Watch(Self, _state.Leader.ObservedAddress ?? _state.LeaderAddress);
        }

        _state.Leader.RecordContact(_state.Now);
        _campaignPolicy.OnLeaderContact();
        _campaign.ResetElectionTimer();
        _state.Identity.Join(leader.Identity!.Group);
        return true;
    }

    /// <summary>
    /// Becomes a follower that knows no leader, in the current term or a later one (figure 2, all servers).
    /// </summary>
    /// <remarks>
    /// A later term leads here from a vote request, and from a response to this server's current election or leadership. One from
    /// a leader goes to <see cref="TryFollow"/>. Unlike in figure 2, some later terms are ignored: those of pre-vote requests,
    /// late responses and TimeoutNow, and those of the candidates in <see cref="FindReasonToIgnore"/>.
    /// </remarks>
    private void StepDownTo(long term)
    {
        var isLaterTerm = term > _state.Term;
        if (isLaterTerm)
        {
            _state.SetTermAndVote(term, votedFor: default);
        }

        BecomeFollower(default);
        if (isLaterTerm)
        {
            _campaign.AwaitElection();
        }
    }

    private void OnElectionTick()
    {
        if (_campaign.HasElectionTimedOut())
        {
            OnElectionTimeout();
        }
    }

    /// <summary>
    /// Starts an election (figure 2, followers and candidates), with a pre-vote first unless that is switched off.
    /// </summary>
    private void OnElectionTimeout(ElectionTrigger trigger = ElectionTrigger.Timeout)
    {
        var tenure = _state.Leader.Tenure;
        if (!_state.Leader.Id.IsNone)
        {
            _logger.Info("{Server} lost contact with leader {Leader}", PersistenceId, _state.Leader.Id);
            _state.Leader.Set(default);
        }

        _membership.WarnIfRemoved();
        if (_membership.ShouldShutDown)
        {
            ShutDownAfterRemoval();
            return;
        }

        var decision = _campaignPolicy.Decide(trigger, tenure);
        if (decision != CampaignDecision.Campaign)
        {
            _logger.Debug(
                "{Server} started no election: {Reason} (impairments: {Impairments})",
                PersistenceId, decision, Eligibility.Impairments);

            // Becoming a follower also ends any earlier campaign, even if responses to it are still arriving.
            BecomeFollower(default);
        }
        else if (_state.Settings.PreVote || !_state.IsVoter)
        {
            // Voters that know of this server's removal or demotion ignore its term. Without a pre-vote, it would take the other
            // votes of that term, and their next election would fail too.
            BecomePreCandidate();
        }
        else
        {
            BecomeCandidate(leadershipTransfer: false);
        }
    }

    /// <summary>
    /// Starts an election at the leader's request (leadership transfer, dissertation 3.10). It skips the pre-vote, which servers
    /// in contact with the leader would reject. hashicorp/raft: <c>timeoutNow</c>.
    /// </summary>
    private void OnTimeoutNow(TimeoutNow request)
    {
        var isFromOwnLeader = request.Header.Term == _state.Term && request.Header.From == _state.Leader.Id;
        if (isFromOwnLeader && _state.IsVoter && Eligibility.MayCampaign && !_leadershipTransfer.IsShutdownRequested)
        {
            _logger.Info(
                "{Server} started an election: {Leader} is transferring leadership to it",
                PersistenceId, request.Header.From.Value);
            BecomeCandidate(leadershipTransfer: true);
        }
    }
}
