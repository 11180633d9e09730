using Akka.Event;
using Raft.Actors.Node.Applying;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Identity;
using Raft.Actors.Node.Snapshotting;
using Raft.Actors.Node.State;
using Raft.Actors.Replication;
using Raft.Actors.Replication.Quiescence;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Log;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Node.Leader;

/// <summary>
/// The leader role for one term (figure 3.1, leaders). It appends client commands, runs a replicator and a heartbeat actor
/// for each follower, and commits the entries stored by a majority. It steps down when it loses contact with a quorum or its
/// own journal stalls.
/// </summary>
internal sealed class LeaderRole
{
    private readonly NodeState _state;
    private readonly NodeEffects _effects;
    private readonly ProposalQueue _proposals;
    private readonly LeadershipTransferTracker _leadershipTransfer;
    private readonly StateMachineProxy _machine;
    private readonly ServingStatus _health;
    private readonly LeaderState _leadership;
    private readonly SuffrageReconciler _suffrage;
    private readonly CommandVersionGate _versionGate;
    private readonly LeaderRequestRouter _requests;
    private readonly ForwardedCommands _forwarded;
    private readonly EvaluationQueue _evaluation;
    private TimeSpan _lastTick;
    private bool _skippedQuorumCheck;

    /// <summary>
    /// Creates the role for a newly elected leader. The next log entry will be the first of the leader's term.
    /// </summary>
    public LeaderRole(
        NodeState state, NodeEffects effects, ProposalQueue proposals, LeadershipTransferTracker leadershipTransfer,
        RestoreRequests restores, StateMachineProxy machine, ServingStatus health, RetainedSnapshots retained,
        SnapshotCoordinator snapshots, LogCompactor compaction, ObservationPublisher observations)
    {
        _state = state;
        _effects = effects;
        _proposals = proposals;
        _leadershipTransfer = leadershipTransfer;
        _machine = machine;
        _health = health;
        _leadership = new LeaderState(state, state.WallClock());
        _forwarded = new ForwardedCommands(state.Term);
        _lastTick = state.Now;
        var integrity = health.Integrity;
        Followers = new Followers(state, effects, _leadership, new(integrity.IsTrusted, machine.LastApplied));
        var queries = new QueryDispatcher(state, effects, machine.Shared.Queries);
        Reads = new LeaderReads(state, effects, _leadership, Followers, leadershipTransfer, queries);
        _versionGate = new CommandVersionGate(state, effects, machine, health.Release, Followers);
        var reader = new LogReader(state.Settings, effects.Self, (props, name) => effects.Spawn(props, $"{name}-{state.Term}"));
        Types = new CommandTypeValidator(state, machine, Followers, reader);
        var disks = new DiskReserveGate(state, machine, _leadership, Followers);
        _evaluation = new EvaluationQueue(state, effects, _leadership, proposals);
        Admission = new(state, effects, machine, _leadership, proposals, Types, _versionGate, disks, _evaluation);
        Changes = new ConfigurationChanges(
            state, effects, _leadership, Followers, leadershipTransfer, Admission, Types, machine, integrity);
        _suffrage = new SuffrageReconciler(state, effects, Followers, Changes);
        Monitor = new FollowerMonitor(state, effects, machine, health.Release, _leadership, Followers, observations);
        Clocks = new ClockComparison(state, effects, Followers, machine.Shared.GroupClock);
        Drain = new EffectDrain(state, effects, machine, health, leadershipTransfer);
        TransferInitiator = new LeadershipTransferInitiator(
            state, effects, machine, health, _leadership, Followers, Monitor, leadershipTransfer, proposals, Drain);
        var skips = new SkipRequests(state, effects, machine, _leadership, Followers, Admission);
        Checks = new ConsistencyChecks(
            state, effects, machine, integrity, _leadership, Followers, leadershipTransfer, Admission, snapshots);
        _requests = new LeaderRequestRouter(
            state, effects, machine, _leadership, leadershipTransfer, Admission, Reads, restores, skips, Changes,
            TransferInitiator, Checks);
        SnapshotTransfers = new SnapshotTransfers(
            state, effects, integrity, _leadership, Followers, retained, snapshots, compaction, observations);
        Quiescence = new LeaderQuiescence(
            state, effects, health, _leadership, Followers, leadershipTransfer, Changes, Reads, Monitor, Checks, proposals);
    }

    /// <summary>The followers and their replication state.</summary>
    public Followers Followers { get; }

    /// <summary>Compares the types that the members can read.</summary>
    public CommandTypeValidator Types { get; }

    /// <summary>Admission control for proposals.</summary>
    public AdmissionController Admission { get; }

    /// <summary>Selects the target of a leadership transfer and drives the transfer.</summary>
    public LeadershipTransferInitiator TransferInitiator { get; }

    /// <summary>The snapshot transfers to followers.</summary>
    public SnapshotTransfers SnapshotTransfers { get; }

    /// <summary>The component that serves reads on the leader.</summary>
    public LeaderReads Reads { get; }

    /// <summary>The component that validates and appends membership changes.</summary>
    public ConfigurationChanges Changes { get; }

    /// <summary>The consistency checks between replicas.</summary>
    public ConsistencyChecks Checks { get; }

    /// <summary>Reports the followers' status to observers and metrics.</summary>
    public FollowerMonitor Monitor { get; }

    /// <summary>Finishes the running deliveries before a planned end of the leadership.</summary>
    public EffectDrain Drain { get; }

    /// <summary>Compares the servers' wall clocks.</summary>
    public ClockComparison Clocks { get; }

    /// <summary>Quiesces the group while it is idle.</summary>
    public LeaderQuiescence Quiescence { get; }

    /// <summary>
    /// The term in which this server must step down after the current message; null while it remains the leader.
    /// </summary>
    public long? StepDownTerm { get; private set; }

    /// <inheritdoc cref="RaftStatus.ConfirmedVersion"/>
    public int ConfirmedVersion => _versionGate.ConfirmedVersion;

    /// <summary>Whether there are entries, a new commit index, a heartbeat round or admitted proposals to send.</summary>
    public bool HasPendingSends => Followers.HasUnpublishedChanges || Reads.IsRoundDue || _evaluation.HasUnsent;

    /// <summary>Appends the term's no-op entry and starts replication.</summary>
    /// <param name="pendingReads">The reads that this server accepted as a follower.</param>
    public void Start(IReadOnlyList<PendingRead> pendingReads)
    {
        // Unboxed numbers would make .NET compile ten methods of Akka's logging while the group waits for this leader.
        _effects.Logger.Info(
            "{Server} became the leader of term {Term}, starting at index {Index}",
            _state.Name, (object)_state.Term, (object)_leadership.Commitment.StartIndex);

        // The leader learns the commit index only by committing an entry of its own term (dissertation 6.4), and cannot wait
        // for a client to send one.
        _state.Append(Admission.NewEntry(EntryKind.Noop, EncodedPayload.None));
        LimitCommitToDurable(_state.Journal.DurableIndex);
        Followers.Start();
        Clocks.Compare();
        RenewDeliveryLease();
        Reads.TakeOver(pendingReads);
        _leadership.StartTimer(_effects.Timers);
    }

    /// <summary>Handles a message in the leader role.</summary>
    /// <returns>False if the message is handled the same way in every role.</returns>
    public bool Handle(object message)
    {
        switch (message)
        {
            case IFollowerReport report when report.Term == _leadership.Term:
                OnReport(report);
                return true;
            case IFollowerReport:
                return true;
            case ProposalsEvaluated evaluated:
                Admission.OnEvaluated(evaluated);
                return true;
            case DrainEffects drained:
                Drain.OnDrained(drained);
                return true;
            case LaterTermSeen seen:
                OnLaterTermSeen(seen);
                return true;
            case NodeTick.Leadership:
                OnTick();
                return true;
            case CommandDue due:
                return _requests.Handle(due.Command, isTimed: true);
            case NodeTick.Check:
                Checks.OnDue();
                return true;
            case NodeTick.EnqueueDeadline:
                Admission.OnDeadline();
                return true;
            case ForwardedRequest forwarded when _forwarded.OnArrived(forwarded) is { } overtaken:
                Admission.Refuse(_effects.Sender, overtaken);
                return true;
            case ForwardedRequest forwarded:
                return Handle(forwarded.Request);
            case IRaftRequest request:
                return Quiescence.TryHold(request) || Drain.TryHold(request) || _requests.Handle(request);
            case QuiescenceExpired ended:
                return Quiescence.OnEnded(ended);
            case RequestReadIndex readIndexRequest:
                Reads.OnRequestReadIndex(readIndexRequest);
                return true;
            default:
                return false;
        }
    }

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
        Admission.AcceptWaiting();
        Changes.ResumeIfQuorumChecked();
        Changes.PromoteIfCaughtUp();
        TransferInitiator.SendTimeoutNowIfReady();
    }

    /// <summary>Commits the entries stored by a majority (figure 3.1, leaders, last rule).</summary>
    public void CommitIfDue() => _state.CommitUpTo(_leadership.Commitment.CommitIndex);

    /// <summary>
    /// Steps down once this leader's own removal or demotion is committed. Until then it leads without counting itself
    /// (dissertation 4.2.2).
    /// </summary>
    public void StepDownIfRemoved()
    {
        if (_state.Configurations.IsLatestCommitted && !_state.IsVoter)
        {
            _effects.Logger.Info(
                "{Server} stepped down: it is no longer a voter ({Configuration})", _state.Name, _state.Configuration);
            TransferInitiator.SendTimeoutNowToBestVoter();
            StepDownTerm ??= _state.Term;
        }
    }

    /// <summary>
    /// Advances the leader's own match index. Its log counts toward a majority only as far as it is durable.
    /// </summary>
    public void OnLogDurable(long durableIndex)
    {
        LimitCommitToDurable(durableIndex);
        _leadership.Commitment.Match(_state.Self, durableIndex);
    }

    /// <summary>Applies reloaded settings, which may change the heartbeat interval.</summary>
    public void OnSettingsChanged()
    {
        Quiescence.Wake();
        _leadership.StartTimer(_effects.Timers);
        Followers.SetHeartbeatInterval();
    }

    /// <summary>
    /// Ends the leadership and fails the pending requests. Uncommitted commands have an unknown outcome; queued commands and
    /// reads were definitely not applied. The state machine still responds to committed commands.
    /// </summary>
    public void End()
    {
        var term = _leadership.Term;
        _effects.Timers.Cancel(NodeTick.Leadership);
        _effects.Timers.Cancel(NodeTick.EnqueueDeadline);
        _effects.Timers.Cancel(NodeTick.Check);
        _machine.Shared.DeliveryLease.Revoke();
        Followers.StopAll();
        Quiescence.End();
        Drain.Finish();
        foreach (var pending in _proposals.TakeUncommitted())
        {
            _effects.Tell(pending.Client, new LeadershipLost(pending.Index, term));
        }

        Changes.OnLeadershipLost();
        foreach (var client in _proposals.TakeWaiting())
        {
            _effects.Tell(client, new NotLeader(default, null));
        }

        Reads.RefuseAll(new LeadershipLost(0, term));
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

    /// <summary>Handles a report from one of the leader's child actors.</summary>
    private void OnReport(IFollowerReport report)
    {
        switch (report)
        {
            case FollowerProgress progress:
                OnFollowerProgress(progress);
                break;
            case FollowerFinished finished:
                Followers.ReleaseRemoved(finished.Follower);
                break;
            case HeartbeatAcknowledged acknowledged:
                OnHeartbeatAcknowledged(acknowledged);
                break;
            case FollowerReturned returned:
                Followers.OnReturned(returned);
                break;
            case SnapshotNeeded needed:
                SnapshotTransfers.OnSnapshotNeeded(needed);
                break;
            case TransferProgress progress:
                SnapshotTransfers.OnProgress(progress);
                break;
            case TransferEnded ended:
                SnapshotTransfers.OnEnded(ended);
                break;
            case SendState send when Checks.WasOutvoted(send.Link.Follower):
                // The follower's state has diverged, but it may have missed the consistency check result. Send the full
                // state, because an incremental transfer would leave the diverged rows in place.
                _effects.TellStateMachine(send with { Request = send.Request with { Mark = default } });
                break;
            case SendState:
                _effects.TellStateMachine(report);
                break;
            case ServerProbed probed:
                Changes.OnServerProbed(probed);
                break;
        }
    }

    private void OnFollowerProgress(FollowerProgress progress)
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

    private void OnHeartbeatAcknowledged(HeartbeatAcknowledged acknowledged)
    {
        var header = acknowledged.Header;
        Followers.Find(header.From)?.OnHeartbeatAcknowledged(acknowledged, _state.Now);
        Clocks.OnHeartbeatAcknowledged(acknowledged);
        _state.Metrics.RecordRoundTrip(header.From, acknowledged.SentAt);
        if (JournalIdentityCheck.CountsTowardQuorum(_state, _effects, header))
        {
            _leadership.Lease.RecordContact(header.From, acknowledged.SentAt);
            RenewDeliveryLease();
            Reads.OnRoundAcknowledged(header.From, acknowledged.Round);
        }
    }

    private void RenewDeliveryLease()
    {
        if (!_machine.Profile.HasTransactions || _leadershipTransfer.IsInProgress || _leadership.ConfirmedAt is not { } confirmedAt)
        {
            return;
        }

        // A single voter gets no heartbeat responses, and nothing can replace it.
        var isAlone = _state.Configuration.QuorumSize == 1 && _state.IsVoter;
        var until = isAlone ? TimeSpan.MaxValue : confirmedAt + _state.Settings.LeaderLeaseTimeout;
        _machine.Shared.DeliveryLease.Renew(_leadership.Term, until);
    }

    private void OnLaterTermSeen(LaterTermSeen seen)
    {
        // A removed server cannot depose the leader, whatever its term.
        if (seen.Term > _state.Term && Followers.Find(seen.Follower) is not null)
        {
            _effects.Logger.Info(
                "{Server} stepped down: {Follower} is in the later term {Term}", _state.Name, seen.Follower, seen.Term);
            StepDownTerm = seen.Term;
        }
    }

    private void OnTick()
    {
        var now = _state.Now;

        // If the tick itself is late, as after a pause, responses may still be in the mailbox, so leave the quorum check to
        // the next tick. Never skip it twice in a row, or a leader on an overloaded machine would never step down.
        _skippedQuorumCheck = !_skippedQuorumCheck && now - _lastTick > 2 * _state.Settings.HeartbeatInterval;
        _lastTick = now;
        if (_state.IsJournalStalled)
        {
            _effects.Logger.Error(
                "{Server} stepped down: its journal has not responded for more than {Timeout}; check the disk or the database",
                _state.Name, _state.Settings.Journal.StallTimeout);
            StepDownTerm = _state.Term;
        }
        else if (!_skippedQuorumCheck && !Quiescence.IsWaking
            && _leadership.TimeSinceQuorumActivity > _state.Settings.LeaderLeaseTimeout)
        {
            // When all servers are stopped together, the leader outlasts its followers while it looks for a successor.
            _effects.Logger.Log(
                _leadershipTransfer.IsShutdownRequested ? LogLevel.InfoLevel : LogLevel.WarningLevel, cause: null,
                "{Server} stepped down in term {Term}: no response from a quorum for {Timeout} ms",
                _state.Name, _state.Term, (long)_state.Settings.LeaderLeaseTimeout.TotalMilliseconds);
            StepDownTerm = _state.Term;
        }
        else
        {
            Reads.FailExpired();
            MaintainMembership();
            Admission.ProbeIfEvaluationStalls();
            CompareApplied();
            CompareReleases();
            Followers.PublishWriteTimes();
            Clocks.Compare();
            RenewDeliveryLease();
            Drain.OnTick();
            TransferInitiator.OnTick();
            Checks.OnTick();
            Monitor.OnTick();
            if (!TransferInitiator.MayTransferSoon && !_versionGate.IsRaiseDue && _health.Release.IsSettled)
            {
                Quiescence.QuiesceIfIdle();
            }
        }
    }

    /// <summary>Lets the leader and its followers measure how far each lags behind the other.</summary>
    private void CompareApplied()
    {
        Followers.AnnounceApplied(_machine.LastApplied);
        var furthest = Followers.Members.Max(static follower => follower.State?.LastApplied) ?? 0;
        _health.StateMachine.CompareWith(Math.Min(furthest, _state.CommitIndex));
    }

    /// <summary>Lets each member decide whether another one's release fits the data better than its own.</summary>
    private void CompareReleases()
    {
        var fewest = Monitor.FindFewestFindings();
        Followers.AnnounceFewestFindings(fewest);
        _health.Release.CompareWith(fewest);
        _health.Release.SetBackgroundWorkThrottled(Monitor.IsAnyChecking);
    }

    private void MaintainMembership()
    {
        if (!_leadershipTransfer.IsInProgress && Changes.BlockedReason is null)
        {
            _suffrage.OnTick();
        }

        if (!_leadershipTransfer.IsInProgress && Changes.BlockedReason is null && _versionGate.NextConfiguration() is { } next)
        {
            Changes.Append(next);
        }

        Followers.ReleaseExpiredRemovals();
    }
}
