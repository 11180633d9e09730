using Akka.Event;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Snapshotting;
using Raft.Actors.Storage.Log;

namespace Raft.Actors.Node;

/// <summary>
/// The follower role: responds to leaders and candidates, and starts an election when the election timeout elapses (figure
/// 3.1, followers). Messages from a leader are handled the same way in every role, because any server that receives one from
/// a valid leader becomes its follower.
/// </summary>
internal sealed partial class RaftNode
{
    // A leader that was lost within this many heartbeat timeouts indicates overload, which more elections would prolong.
    private const int StableLeaderTimeouts = 2;

    // A server with leader priority 0 leaves the others this many election timeouts to elect one of them.
    private const int LastResortTimeouts = 3;

    private void BecomeFollower(ServerId leader, string? leaderAddress = null)
    {
        EndLeadership();

        _state.Leader.Set(leader, leaderAddress);
        _campaign.StartElectionTimer(_state.Settings.HeartbeatTimeout);
        BecomeRole(RaftRole.Follower, Follower);
        _followerReads.OnRequestLost();
    }

    /// <summary>
    /// Steps down to follower with no known leader, in the current term or a later one (figure 3.1, all servers).
    /// </summary>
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

    private bool Follower(object message)
    {
        switch (message)
        {
            case NodeTick.Election:
                OnElectionTick();
                return true;
            case PreVoteResponse probed:
                _links.OnResponse(probed.Header.From);
                return true;
            default:
                return false;
        }
    }

    /// <summary>
    /// Whether this server may start an election. It needs a working journal and a usable state machine; otherwise it could
    /// not win, or could not serve clients. It must not have missed a forced recovery.
    /// </summary>
    private bool IsEligibleToLead =>
        (_machine.HasState || MayLeadToTransfer) && !_machine.Version.IsUnsupported && !_state.IsJournalStalled
        && !IsAwaitingStateMachine && !_state.HasMissedRecovery;

    /// <summary>
    /// Whether this server may become leader although its state is out of service (damaged or diverged). It may have the
    /// longest log among the live voters, in which case no other server can win. It then leads only to bring another voter up
    /// to date and transfer leadership.
    /// </summary>
    private bool MayLeadToTransfer =>
        _machine is { Integrity.Isolation: not null, Loading: null } && _snapshots.Pending is not { IsStored: true };

    /// <summary>Whether this server leads only if no other can, and the others may still elect one of them.</summary>
    private bool IsWaitingForOthers => (_state.Settings.LeaderPriority == 0 || _machine.Release.IsRefused)
        && _state.Configuration.Voters.Length > 1
        && _state.Leader.TimeWithoutLeader(_state.Now) < LastResortTimeouts * _state.Settings.ElectionTimeout;

    /// <summary>Starts an election immediately if this server is the only voter, or has just bootstrapped the group.</summary>
    private void CampaignIfUnopposed()
    {
        var isUnopposed = _state.Configuration.Voters.Length == 1 || _bootstrapper.TakeFirstCampaign();
        if (!_campaign.HasStarted && _state.Leader.LastContact is null && isUnopposed
            && IsParticipating && _state.IsVoter && IsEligibleToLead && !MayHaveLeaseFromBeforeRestart)
        {
            OnElectionTimeout();
        }
    }

    /// <summary>Handles an election timeout: an eligible voter starts a pre-vote or an election.</summary>
    /// <param name="hasPermit">Whether the rate limit for elections has already allowed this one.</param>
    /// <param name="isNeeded">Whether another candidate has turned out to lack entries that this server has.</param>
    private void OnElectionTimeout(bool hasPermit = false, bool isNeeded = false)
    {
        var hadStableLeader = _state.Leader.Tenure > StableLeaderTimeouts * _state.Settings.HeartbeatTimeout;
        if (!_state.Leader.Id.IsNone)
        {
            _logger.Info("{Server} lost contact with leader {Leader}", PersistenceId, _state.Leader.Id);
            _state.Leader.Set(default);
        }

        _membership.WarnIfRemoved();
        if (_membership.ShouldShutDown)
        {
            ShutDownAfterRemoval();
        }
        else if (!_state.Configurations.MayCampaign(_state.Self, _state.Identity.Journal)
            || !IsEligibleToLead
            || (IsWaitingForOthers && !isNeeded)
            || _faults.TryDeferElection()
            || (!hasPermit && !hadStableLeader && IsElectionThrottled()))
        {
            // Becoming a follower also ends any earlier campaign, even if responses to it are still arriving.
            BecomeFollower(default);
        }
        else if (_state.Settings.PreVote || !_state.IsVoter)
        {
            // Voters that know of this server's removal or demotion ignore its term. Without a pre-vote, it would take the other
            // votes of that term, and their next election would fail too (simulation seed 510001469).
            BecomePreCandidate();
        }
        else
        {
            BecomeCandidate(leadershipTransfer: false);
        }
    }

    /// <summary>
    /// Ends leader stickiness and starts the pre-vote early, because the leader's process seems to be gone. If only n2's link to
    /// the leader n1 is broken, n3 has no such hint and refuses its pre-vote, so n1 stays the leader.
    /// </summary>
    private void OnPeerUnreachable(PeerUnreachable hint)
    {
        if (_state.Role == RaftRole.PreCandidate)
        {
            // The others may have refused only because their own hints had not arrived yet.
            BecomePreCandidate();
            return;
        }

        if (_state.Role != RaftRole.Follower || hint.Address != _state.LeaderAddress || !_state.Settings.PreVote)
        {
            return;
        }

        // The hint may be false, and a live leader serves reads until its lease ends.
        if (MayHaveLeaseFromBeforeRestart || _state.Now - _state.Leader.LeaseGrantedAt < _state.Settings.HeartbeatTimeout)
        {
            return;
        }

        _state.Leader.IsSuspected = true;
        if (hint.Attempt >= _campaign.Rank && !IsElectionThrottled())
        {
            _logger.Info(
                "{Server} failed to reconnect to leader {Leader}, and campaigned at once", PersistenceId, _state.Leader.Id);
            OnElectionTimeout(hasPermit: true);
        }
    }

    /// <summary>
    /// Returns whether an election must wait for the rate limit that the process's groups share, which applies at startup and
    /// on retries and hints. The first timeout after a stable leader is never delayed, and neither is a sole voter, whose
    /// election puts no load on other processes.
    /// </summary>
    private bool IsElectionThrottled()
    {
        if (_state.Configuration.Voters.Length <= 1
            || _environment.Elections is not { } limiter
            || limiter.TryAcquire(_state.Now, _campaign.TimerLag))
        {
            return false;
        }

        if (limiter.ShouldLog(_state.Now))
        {
            _logger.Info(
                "{Server} postponed an election because the groups of this process reached their election rate limit; its "
                    + "timer was {LagMilliseconds} ms late (docs/operations/troubleshooting.md, Log messages)",
                PersistenceId, (long)_campaign.TimerLag.TotalMilliseconds);
        }

        return true;
    }

    private void OnAppendEntries(AppendEntries append)
    {
        if (TryFollow(append.Header))
        {
            _appendHandler.OnAppendEntries(append);
        }
        else
        {
            // Rule 1 of AppendEntries (figure 3.1): reject a stale term. The response carries this server's term, which makes
            // the sender step down.
            _appendHandler.Reject(append, LogMatch.Mismatch(0, 0));
        }
    }

    /// <summary>
    /// Handles a chunk of the leader's snapshot. <see cref="SnapshotInstaller"/> implements the remaining steps.
    /// </summary>
    private void OnInstallSnapshot(InstallSnapshot install)
    {
        if (!TryFollow(install.Header))
        {
            _snapshotInstaller.Refuse(install, Sender);
            return;
        }

        _snapshotInstaller.OnInstallSnapshot(install);
    }

    private void OnHeartbeat(Heartbeat heartbeat)
    {
        if (!TryFollow(heartbeat.Header))
        {
            _effects.Reply(new HeartbeatResponse(_state.HeaderTo(heartbeat.Header.From), heartbeat.Sequence));
            return;
        }

        _quiescence.Wake();
        _links.ProbeIfDue();
        _appendHandler.OnHeartbeat(heartbeat);
    }

    private void OnQuiesce(Quiesce quiesce)
    {
        if (TryFollow(quiesce.Header))
        {
            _quiescence.Quiesce(quiesce.Token);
        }
    }

    /// <summary>Resumes the election timer when quiescence has ended.</summary>
    private void ResumeTimerIfWoken()
    {
        if (_quiescence.TryEnd() && _state.Role == RaftRole.Follower && IsParticipating && !_state.Leader.Id.IsNone)
        {
            _campaign.ResumeElectionTimer(_state.Leader.LastContact!.Value);
        }
    }

    /// <summary>
    /// Accepts the sender as the leader of its term, whatever this server's role was. Returns false if that term is stale.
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
        // Do this in every new term: the previous term's leader may lead this term too, but from a new address (simulation
        // seed 440000809).
        if (isLaterTerm || _state.Role != RaftRole.Follower || _state.Leader.Id != leader.From)
        {
            _logger.Info("{Server} became a follower of {Leader} in term {Term}", PersistenceId, leader.From, leader.Term);
            BecomeFollower(leader.From, Sender.Path.Address is { HasGlobalScope: true } address ? address.ToString() : null);
            _links.OnLeaderChanged();
            _environment.Remoting.Watch(Self, _state.Leader.ObservedAddress ?? _state.LeaderAddress);
        }

        _state.Leader.RecordContact(_state.Now);
        _faults.OnLeaderContact();
        _campaign.ResetElectionTimer();
        _state.Identity.Join(leader.Identity!.Group);
        return true;
    }
}
