using Akka.Event;
using Raft.Actors.Node.Consensus.Membership;
using Raft.Actors.Node.Output;
using Raft.Actors.Replication;

namespace Raft.Actors.Node.Consensus.Leader;

/// <summary>
/// The leader role for one term (figure 2, leaders). It appends client commands, runs a replicator and a heartbeat actor
/// for each follower, and commits the entries stored by a majority. It steps down when it loses contact with a quorum or its
/// own journal stalls. RaftNode.Leader.cs says which message leads here.
/// </summary>
internal sealed partial class LeaderRole
{
    private TimeSpan _lastTick;
    private bool _skippedQuorumCheck;

    /// <summary>
    /// The term in which this server must step down after the current message; null while it remains the leader.
    /// </summary>
    public long? StepDownTerm { get; private set; }

    /// <summary>Whether there are entries, a new commit index or a heartbeat round to send.</summary>
    public bool HasPendingSends => Followers.HasUnpublishedChanges || Reads.IsRoundDue;

    /// <summary>Appends the term's no-op entry and starts replication.</summary>
    /// <param name="pendingReads">The reads that this server accepted as a follower.</param>
    public void Start(IReadOnlyList<PendingRead> pendingReads)
    {
        _output.Logger.Info(
            "{Server} became the leader of term {Term}, starting at index {Index}",
            _state.Name, _state.Term, _leadership.Commitment.StartIndex);

        // The leader learns the commit index only by committing an entry of its own term (dissertation 6.4), and cannot wait
        // for a client to send one.
        var noop = _leadership.NewEntry(EntryKind.Noop, EncodedPayload.None);
        _state.Append(noop with { Timestamp = _leadership.FirstTimestamp });
        LimitCommitToDurable(_state.Journal.DurableIndex);
        Followers.Start();
        Reads.TakeOver(pendingReads);
        _leadership.StartTimer(_output.Timers);
    }

    /// <summary>Returns whether a request needs the leader.</summary>
    public static bool IsForLeader(IRaftRequest request) =>
        RequestRules.Of(request).ServedBy is ServedBy.Log or ServedBy.Leader || IsConsistentRead(request);

    /// <summary>Routes or refuses a request. Returns false if it is left to a service, or any server can serve it.</summary>
    /// <param name="request">The request.</param>
    /// <param name="isTimed">Whether the state machine has sent it, because it is due.</param>
    public bool TryHandle(IRaftRequest request, bool isTimed = false)
    {
        var isEntry = RequestRules.Of(request).ServedBy == ServedBy.Log;
        var isRead = IsConsistentRead(request);
        if (isEntry && _leadershipTransfer.IsInProgress)
        {
            Admission.Refuse(_output.Sender, _leadershipTransfer.RejectionForNewRequests());
            return true;
        }

        if ((isEntry || isRead) && _requestPolicy.FindRefusal(request, isRead) is { } refusal)
        {
            _output.Reply(refusal);
            return true;
        }

        return TryRoute(request, isTimed);
    }

    /// <summary>Sends the followers the changes that accumulated while the mailbox was drained.</summary>
    public void SendPending()
    {
        Followers.Publish();
        Reads.BeginRoundIfDue();
    }

    /// <summary>Appends what has been waiting for its turn. TimeoutNow comes last, because its target needs it all.</summary>
    public void AppendWaiting()
    {
        Admission.AcceptWaiting();
        Changes.ResumeIfQuorumChecked();
        Changes.PromoteIfCaughtUp();
        TransferInitiator.SendTimeoutNowIfReady();
    }

    /// <summary>
    /// Advances the leader's own match index. Its log counts toward a majority only as far as it is durable.
    /// </summary>
    public void OnLogDurable(long durableIndex)
    {
        LimitCommitToDurable(durableIndex);
        _leadership.Commitment.Match(_state.Self, durableIndex);
    }

    /// <summary>Records the matchIndex that a replicator has reported.</summary>
    public void OnFollowerProgress(FollowerProgress progress)
    {
        if (Followers.Find(progress.Follower) is { } follower)
        {
            var previousMatchIndex = Followers.MatchIndexOf(follower);
            follower.Progress = progress;
            var matchIndex = Followers.MatchIndexOf(follower);
            if (matchIndex > previousMatchIndex)
            {
                _leadership.Lease.RecordProgress(progress.Follower, _state.Now);
            }

            follower.HasLostEntries |= progress.HasLostEntries;
            SnapshotTransfers.ReleaseRetainedEntries(follower);
            _leadership.Commitment.Match(progress.Follower, matchIndex);
        }
    }

    /// <summary>
    /// Advances the commit index to the last entry of this term that a majority has stored (figure 2, leaders, last rule).
    /// <see cref="Commitment"/> finds it.
    /// </summary>
    public void CommitIfDue() => _state.CommitUpTo(_leadership.Commitment.CommitIndex);

    /// <summary>Records contact with a follower, which extends the leader lease and confirms reads.</summary>
    /// <returns>Whether the follower counts toward the quorum.</returns>
    public bool OnHeartbeatAcknowledged(HeartbeatAcknowledged acknowledged)
    {
        var header = acknowledged.Header;
        Followers.Find(header.From)?.OnHeartbeatAcknowledged(acknowledged, _state.Now);
        _state.Metrics.RecordRoundTrip(header.From, acknowledged.SentAt);
        if (JournalIdentityCheck.CountsTowardQuorum(_state, _output, header))
        {
            _leadership.Lease.RecordContact(header.From, acknowledged.SentAt);
            Reads.OnRoundAcknowledged(header.From, acknowledged.Round);
            return true;
        }

        return false;
    }

    /// <summary>Steps down because a follower's response had a later term (figure 2, all servers).</summary>
    public void OnLaterTermSeen(LaterTermSeen seen)
    {
        // A removed server cannot depose the leader, whatever its term.
        if (seen.Term > _state.Term && Followers.Find(seen.Follower) is not null)
        {
            _output.Logger.Info(
                "{Server} stepped down: {Follower} is in the later term {Term}", _state.Name, seen.Follower, seen.Term);
            StepDownTerm = seen.Term;
        }
    }

    /// <summary>
    /// Steps down if the journal has stalled, or no majority responds (dissertation 6.2). hashicorp/raft:
    /// <c>checkLeaderLease</c>.
    /// </summary>
    public void OnTick()
    {
        var now = _state.Now;

        // If the tick itself is late, as after a pause, responses may still be in the mailbox, so leave the quorum check to
        // the next tick. Never skip it twice in a row, or a leader on an overloaded machine would never step down.
        _skippedQuorumCheck = !_skippedQuorumCheck && now - _lastTick > 2 * _state.Settings.HeartbeatInterval;
        _lastTick = now;
        if (_state.IsJournalStalled)
        {
            _output.Logger.Error(
                "{Server} stepped down: its journal has not responded for more than {Timeout}; check the disk or the database",
                _state.Name, _state.Settings.Journal.StallTimeout);
            StepDownTerm = _state.Term;
        }
        else if (!_skippedQuorumCheck && _leadership.TimeSinceQuorumActivity > _state.Settings.LeaderLeaseTimeout)
        {
            // When all servers are stopped together, the leader outlasts its followers while it looks for a successor.
            _output.Logger.Log(
                _leadershipTransfer.IsShutdownRequested ? LogLevel.InfoLevel : LogLevel.WarningLevel, cause: null,
                "{Server} stepped down in term {Term}: no response from a quorum for {Timeout} ms",
                _state.Name, _state.Term, (long)_state.Settings.LeaderLeaseTimeout.TotalMilliseconds);
            StepDownTerm = _state.Term;
        }
        else
        {
            RunPeriodicWork();
        }
    }

    /// <summary>
    /// Steps down once this leader's own removal or demotion is committed. Until then it leads without counting itself
    /// (dissertation 4.2.2).
    /// </summary>
    public void StepDownIfRemoved()
    {
        if (_state.Configurations.IsLatestCommitted && !_state.IsVoter)
        {
            _output.Logger.Info(
                "{Server} stepped down: it is no longer a voter ({Configuration})", _state.Name, _state.Configuration);
            TransferInitiator.SendTimeoutNowToBestVoter();
            StepDownTerm ??= _state.Term;
        }
    }

    /// <summary>Stops acting as the leader. <see cref="FailPending"/> must follow.</summary>
    public void Stop()
    {
        _output.Timers.Cancel(NodeTick.Leadership);
        _output.Timers.Cancel(NodeTick.EnqueueDeadline);
        _machine.Shared.DeliveryLease.Revoke();
        Followers.StopAll();
    }

    /// <summary>
    /// Fails the pending requests. Uncommitted commands have an unknown outcome; queued commands and reads were definitely not
    /// applied. The state machine still responds to committed commands.
    /// </summary>
    public void FailPending()
    {
        var term = _leadership.Term;
        foreach (var pending in _proposals.TakeUncommitted())
        {
            _output.Tell(pending.Client, new LeadershipLost(pending.Index, term));
        }

        Changes.OnLeadershipLost();
        foreach (var client in _proposals.TakeWaiting())
        {
            _output.Tell(client, new NotLeader(default, null));
        }

        Reads.RefuseAll(new LeadershipLost(0, term));
    }

    private static bool IsConsistentRead(IRaftRequest request) => request is Read { Consistency: not ReadConsistency.Stale };

    private bool TryRoute(IRaftRequest request, bool isTimed)
    {
        switch (request)
        {
            case Apply apply:
                Admission.Propose(apply, isTimed);
                return true;
            case Read read when IsConsistentRead(read):
                Reads.OnRead(read, PendingRead.Of(read, _output.Sender, _state.Now, _state.Settings.Reads));
                return true;
            case VerifyLeader:
                Reads.EnqueueForConfirmation(
                    new PendingRead(null, _output.Sender, _state.Now, _state.Now + _state.Settings.Reads.Timeout));
                return true;
            case ApplyBarrier barrier:
                Admission.Propose(barrier);
                return true;
            case MembershipRequest change:
                Changes.OnRequest(change);
                return true;
            case TransferLeadership transfer:
                TransferInitiator.OnTransferRequest(transfer);
                return true;
            case RegisterSession or KeepSessionAlive or CloseSession:
                Admission.ProposeSession(request);
                return true;
            case EraseResults erase:
                Admission.Propose(erase);
                return true;
            default:
                return false;
        }
    }

    /// <summary>
    /// Keeps the commit index within the leader's durable log if the state machine is on disk. If that state ran ahead of the
    /// log, the group could not be recovered from its last leader.
    /// </summary>
    private void LimitCommitToDurable(long durableIndex)
    {
        if (_machine.Profile.IsDurable)
        {
            _leadership.Commitment.LimitTo(durableIndex);
        }
    }
}
