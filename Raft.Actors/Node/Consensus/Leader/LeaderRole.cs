using Akka.Event;
using Raft.Actors.Node.Consensus.Membership;
using Raft.Actors.Node.Output;
using Raft.Actors.Node.Services.Restore;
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

    /// <summary>Whether there are entries, a new commit index, a heartbeat round or admitted proposals to send.</summary>
    public bool HasPendingSends => Followers.HasUnpublishedChanges || Reads.IsRoundDue || _evaluation.HasUnsent;

    /// <summary>Appends the term's no-op entry and starts replication.</summary>
    /// <param name="pendingReads">The reads that this server accepted as a follower.</param>
    public void Start(IReadOnlyList<PendingRead> pendingReads)
    {
        _output.Logger.Info(
            "{Server} became the leader of term {Term}, starting at index {Index}",
            _state.Name, _state.Term, _leadership.Commitment.StartIndex);

        if (_state.Configuration.IsWaiting && _state.Init.Status is { NeedsInit: true } waiting)
        {
            _output.Logger.Warning("{Server} waits for an operator: {Reason}", _state.Name, waiting.Describe(_state.Self));
        }

        // The leader learns the commit index only by committing an entry of its own term (dissertation 6.4), and cannot wait
        // for a client to send one.
        var noop = Admission.NewEntry(EntryKind.Noop, EncodedPayload.None);
        _state.Append(noop with { Timestamp = _leadership.FirstTimestamp });
        LimitCommitToDurable(_state.Journal.DurableIndex);
        Followers.Start();
        Clocks.Compare();
        RenewDeliveryLease();
        Reads.TakeOver(pendingReads);
        _leadership.StartTimer(_output.Timers);
    }

    /// <summary>Handles a client's request. Returns false if any server can serve it, as the node then does.</summary>
    public bool TryHandle(IRaftRequest request) => Drain.TryHold(request) || TryRoute(request, isTimed: false);

    /// <summary>Sends the followers the changes that accumulated while the mailbox was drained.</summary>
    public void SendPending()
    {
        Followers.Publish();
        Reads.BeginRoundIfDue();
        _evaluation.Send();
    }

    /// <summary>Appends what has been waiting for its turn. TimeoutNow comes last, because its target needs it all.</summary>
    public void AppendWaiting()
    {
        if (_clockRecorder.IsDue(_leadershipTransfer.IsInProgress))
        {
            _state.Append(Admission.NewEntry(EntryKind.Barrier, EncodedPayload.None, _clockRecorder.Record()));
        }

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
    public void OnHeartbeatAcknowledged(HeartbeatAcknowledged acknowledged)
    {
        var header = acknowledged.Header;
        Followers.Find(header.From)?.OnHeartbeatAcknowledged(acknowledged, _state.Now);
        if (acknowledged.LowDisk is not null)
        {
            _pauses.Update(_disks.IsClosed);
        }

        Clocks.OnHeartbeatAcknowledged(acknowledged);
        _state.Metrics.RecordRoundTrip(header.From, acknowledged.SentAt);
        if (JournalIdentityCheck.CountsTowardQuorum(_state, _output, header))
        {
            _leadership.Lease.RecordContact(header.From, acknowledged.SentAt);
            RenewDeliveryLease();
            Reads.OnRoundAcknowledged(header.From, acknowledged.Round);
        }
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

    /// <summary>
    /// Ends the leadership and fails the pending requests. Uncommitted commands have an unknown outcome; queued commands and
    /// reads were definitely not applied. The state machine still responds to committed commands.
    /// </summary>
    public void End()
    {
        var term = _leadership.Term;
        _output.Timers.Cancel(NodeTick.Leadership);
        _output.Timers.Cancel(NodeTick.EnqueueDeadline);
        _output.Timers.Cancel(NodeTick.Check);
        _machine.Shared.DeliveryLease.Revoke();
        Followers.StopAll();
        Drain.Finish();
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

    /// <summary>Routes or refuses a request. It is timed if the state machine has sent it, because it is due.</summary>
    private bool TryRoute(IRaftRequest request, bool isTimed)
    {
        var servedBy = RequestRules.Of(request).ServedBy;
        var isEntry = servedBy == ServedBy.Log;
        var isRead = request is Read { Consistency: not ReadConsistency.Stale };
        if (!isEntry && !isRead && servedBy != ServedBy.Leader)
        {
            return false;
        }

        if (isEntry && _leadershipTransfer.IsInProgress)
        {
            Admission.Refuse(_output.Sender, _leadershipTransfer.RejectionForNewRequests());
        }
        else if ((isEntry || isRead) && _machine.StoppedReason is { } stopped && request is not SkipEntry)
        {
            _output.Reply(new Unavailable(stopped));
        }
        else if (isRead && Phase.FindRefusal(GroupAction.Read) is { } waits)
        {
            _output.Reply(waits);
        }
        else
        {
            Route(request, isTimed);
        }

        return true;
    }

    private void Route(IRaftRequest request, bool isTimed)
    {
        switch (request)
        {
            case Apply apply when !isTimed && Levels.RaiseFor(apply) is { } refusal:
                Admission.Refuse(_output.Sender, refusal);
                break;
            case Apply apply:
                Admission.Propose(apply, isTimed);
                break;
            case Read read:
                Reads.OnRead(read, PendingRead.Of(read, _output.Sender, _state.Now, _state.Settings.Reads));
                break;
            case VerifyLeader:
                Reads.EnqueueForConfirmation(
                    new PendingRead(null, _output.Sender, _state.Now, _state.Now + _state.Settings.Reads.Timeout));
                break;
            case ApplyBarrier barrier:
                Admission.Propose(barrier);
                break;
            case FinishUpgrade when Levels.Finish() is { } refusal:
                _output.Reply(refusal);
                break;
            case FinishUpgrade:
                // The barrier follows the level's entry, so its response proves that the level is committed.
                Admission.Propose(new ApplyBarrier());
                break;
            case MembershipRequest change:
                Changes.OnRequest(change);
                break;
            case ChangePhase change:
                _phaseChanges.OnRequest(change);
                break;
            case TransferLeadership transfer:
                TransferInitiator.OnTransferRequest(transfer);
                break;
            case RegisterSession or KeepSessionAlive or CloseSession:
                Admission.ProposeSession(request);
                break;
            case EraseResults erase:
                Admission.Propose(erase);
                break;
            case RestoreRequest restore:
                _restores.Propose(restore, Admission, _leadership.Commitment.HasCommittedInTerm);
                break;
            case SkipEntry skip:
                _skips.OnRequest(skip);
                break;
            case WitnessState witness:
                Checks.OnRequest(witness);
                break;
            case VerifyReplicas verify:
                Checks.OnRequest(verify);
                break;
            default:
                _output.Reply(new InvalidRequest($"the leader has no handler for {request.GetType().Name}"));
                break;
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
