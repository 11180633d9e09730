using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Proposals;
using Raft.Actors.Node.Consensus.Snapshots;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Node.Services;
using Raft.Actors.Node.Services.Clocks;
using Raft.Actors.Node.Services.Disk;
using Raft.Actors.Node.Services.Faults;
using Raft.Actors.Node.Services.Health;
using Raft.Actors.Node.Services.Integrity;
using Raft.Actors.Node.Services.Releases;
using Raft.Actors.Node.Services.Restore;
using Raft.Actors.Node.Services.Transactions;
using Raft.Actors.Replication;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Log;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Node.Consensus.Leader;

/// <summary>The leader's components, their messages and their periodic work. Raft's rules are in LeaderRole.cs.</summary>
internal sealed partial class LeaderRole
{
    private readonly NodeState _state;
    private readonly NodeOutput _output;
    private readonly ProposalQueue _proposals;
    private readonly LeadershipTransferTracker _leadershipTransfer;
    private readonly StateMachineProxy _machine;
    private readonly LocalHealth _health;
    private readonly LeaderState _leadership;
    private readonly SuffrageReconciler _suffrage;
    private readonly CommandVersionGate _versionGate;
    private readonly RestoreRequests _restores;
    private readonly PhaseChanges _phaseChanges;
    private readonly SkipRequests _skips;
    private readonly ForwardedCommands _forwarded;
    private readonly EvaluationQueue _evaluation;
    private readonly DiskReserveGate _disks;
    private readonly ReplicationPauses _pauses;
    private readonly ClockRecorder _clockRecorder;

    /// <summary>
    /// Creates the role for a newly elected leader. The next log entry will be the first of the leader's term.
    /// </summary>
    public LeaderRole(
        NodeState state, NodeOutput output, ProposalQueue proposals, LeadershipTransferTracker leadershipTransfer,
        RestoreRequests restores, StateMachineProxy machine, LocalHealth health, RetainedSnapshots retained,
        SnapshotCoordinator snapshots, LogCompactor compaction, ObservationPublisher observations)
    {
        _state = state;
        _output = output;
        _proposals = proposals;
        _leadershipTransfer = leadershipTransfer;
        _restores = restores;
        _machine = machine;
        _health = health;
        _leadership = new LeaderState(state, state.WallClock(), retained.Newest?.Content.Timestamp ?? 0);
        _forwarded = new ForwardedCommands(state.Term);
        _lastTick = state.Now;
        var integrity = health.Integrity;
        Followers = new Followers(state, output, _leadership, new(integrity.IsTrusted, machine.LastApplied));
        var queries = new QueryDispatcher(state, output, machine.Shared.Queries);
        _clockRecorder = new ClockRecorder(state, machine);
        Reads = new LeaderReads(state, output, _leadership, Followers, leadershipTransfer, queries, _clockRecorder);
        _versionGate = new CommandVersionGate(state, output, machine, health.Release, Followers);
        var reader = new LogReader(state.Settings, output.Self, (props, name) => output.Spawn(props, $"{name}-{state.Term}"));
        Types = new CommandTypeValidator(state, machine, Followers, reader);
        _pauses = new ReplicationPauses(state, output, Followers);
        _disks = new DiskReserveGate(state, machine, _leadership, Followers);
        _evaluation = new EvaluationQueue(state, output, _leadership, proposals);
        Phase = new LeaderPhase(state, output, machine, _leadership);
        var validator = new ProposalValidator(state, output, machine, Phase, Types, _versionGate, _disks);
        Admission = new AdmissionController(
            state, output, machine, _leadership, Phase, proposals, validator, _evaluation, snapshots, _clockRecorder);
        Changes = new ConfigurationChanges(
            state, output, _leadership, Followers, leadershipTransfer, Admission, Types, integrity);
        Levels = new LevelChanges(state, output, machine, _leadership, Followers, _versionGate, Changes);
        _phaseChanges = new PhaseChanges(state, output, Phase, leadershipTransfer, Changes, restores);
        _suffrage = new SuffrageReconciler(state, output, Followers, Changes);
        Monitor = new FollowerMonitor(state, output, machine, health.Release, _leadership, Followers, observations);
        Clocks = new ClockComparison(state, output, _leadership, Followers, machine.Shared.GroupClock, _clockRecorder);
        Drain = new EffectDrain(state, output, machine, health, leadershipTransfer);
        TransferInitiator = new LeadershipTransferInitiator(
            state, output, machine, health, _leadership, Followers, Monitor, leadershipTransfer, proposals, Drain);
        _skips = new SkipRequests(state, output, machine, _leadership, Followers, Admission);
        Checks = new ConsistencyChecks(
            state, output, machine, integrity, _leadership, Followers, leadershipTransfer, Admission, snapshots);
        SnapshotTransfers = new SnapshotTransfers(
            state, output, integrity, _leadership, Followers, retained, snapshots, compaction, observations);
    }

    /// <summary>The followers and their replication state.</summary>
    public Followers Followers { get; }

    /// <summary>The group's phase, which decides what clients and operators may do.</summary>
    public LeaderPhase Phase { get; }

    /// <summary>Compares the types that the members can read.</summary>
    public CommandTypeValidator Types { get; }

    /// <summary>Admission control for proposals.</summary>
    public AdmissionController Admission { get; }

    /// <summary>Selects the target of a leadership transfer and drives the transfer.</summary>
    public LeadershipTransferInitiator TransferInitiator { get; }

    /// <summary>The snapshot transfers to followers.</summary>
    public SnapshotTransfers SnapshotTransfers { get; }

    /// <summary>The time since a majority last confirmed this leader.</summary>
    public TimeSpan UnconfirmedFor => (_state.Now - _leadership.ConfirmedAt) ?? _leadership.TimeSinceQuorumContact;

    /// <inheritdoc cref="LeaderState.ClockOffset"/>
    public long? ClockOffset => _leadership.ClockOffset;

    /// <summary>The component that serves reads on the leader.</summary>
    public LeaderReads Reads { get; }

    /// <summary>The component that validates and appends membership changes.</summary>
    public ConfigurationChanges Changes { get; }

    /// <summary>Raises the group's level.</summary>
    public LevelChanges Levels { get; }

    /// <summary>The consistency checks between replicas.</summary>
    public ConsistencyChecks Checks { get; }

    /// <summary>Reports the followers' status to observers and metrics.</summary>
    public FollowerMonitor Monitor { get; }

    /// <summary>Finishes the running deliveries before a planned end of the leadership.</summary>
    public EffectDrain Drain { get; }

    /// <summary>Compares the servers' wall clocks.</summary>
    public ClockComparison Clocks { get; }

    /// <summary>Passes a message to its component. Returns false if it is for none of the leader's.</summary>
    public bool DispatchToComponents(object message)
    {
        switch (message)
        {
            case ProposalsEvaluated evaluated:
                Admission.OnEvaluated(evaluated);
                return true;
            case ForwardedRequest forwarded when _forwarded.OnArrived(forwarded) is { } overtaken:
                Admission.Refuse(_output.Sender, overtaken);
                return true;
            case ForwardedRequest forwarded:
                return TryHandle(forwarded.Request);
            case RequestReadIndex request:
                Reads.OnRequestReadIndex(request);
                return true;
            case IFollowerReport report:
                OnReport(report);
                return true;
            case CommandDue due:
                return TryRoute(due.Command, isTimed: true);
            case DrainEffects drained:
                Drain.OnDrained(drained);
                return true;
            case NodeTick.Check:
                Checks.OnDue();
                return true;
            case NodeTick.EnqueueDeadline:
                Admission.OnDeadline();
                return true;
            default:
                return false;
        }
    }

    /// <summary>Applies reloaded settings, which may change the heartbeat interval.</summary>
    public void OnSettingsChanged()
    {
        _leadership.StartTimer(_output.Timers);
        Followers.SetHeartbeatInterval();
    }

    private void OnReport(IFollowerReport report)
    {
        switch (report)
        {
            case FollowerFinished finished:
                Followers.ReleaseRemoved(finished.Follower);
                break;
            case FollowerReturned returned:
                Followers.OnReturned(returned);
                break;
            case SnapshotTransferProgress progress:
                SnapshotTransfers.OnProgress(progress);
                break;
            case SendState send when Checks.WasOutvoted(send.Link.Follower):
                // The follower's state has diverged, but it may have missed the consistency check result. Send the full
                // state, because an incremental transfer would leave the diverged rows in place.
                _output.TellStateMachine(send with { Request = send.Request with { Mark = default } });
                break;
            case SendState:
                _output.TellStateMachine(report);
                break;
            case ServerProbed probed:
                Changes.OnServerProbed(probed);
                break;
        }
    }

    private void RunPeriodicWork()
    {
        Reads.FailExpired();
        MaintainMembership();
        Admission.ProbeIfEvaluationStalls();
        CompareApplied();
        CompareReleases();
        Followers.PublishWriteTimes();
        _pauses.Update(_disks.IsClosed);
        Clocks.Compare();
        RenewDeliveryLease();
        Drain.OnTick();
        TransferInitiator.OnTick();
        Checks.OnTick();
        Monitor.OnTick();
    }

    private void RenewDeliveryLease()
    {
        if (!_machine.Profile.HasTransactions || _leadershipTransfer.IsInProgress
            || _leadership.ConfirmedAt is not { } confirmedAt)
        {
            return;
        }

        // A single voter gets no heartbeat responses, and nothing can replace it.
        var isAlone = _state.Configuration.QuorumSize == 1 && _state.IsVoter;
        var until = isAlone ? TimeSpan.MaxValue : confirmedAt + _state.Settings.LeaderLeaseTimeout;
        _machine.Shared.DeliveryLease.Renew(_leadership.Term, until);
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

        if (!_leadershipTransfer.IsInProgress && Changes.BlockedReason is null)
        {
            Changes.UpdateMetadata();
        }

        Followers.ReleaseExpiredRemovals();
    }
}
