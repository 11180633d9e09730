using Raft.Actors.Node.Consensus;
using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Elections;
using Raft.Actors.Node.Consensus.Leader;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Node.Services.Clocks;
using Raft.Actors.Node.Services.Disk;
using Raft.Actors.Node.Services.Faults;
using Raft.Actors.Node.Services.Health;
using Raft.Actors.Node.Services.Integrity;
using Raft.Actors.Node.Services.Releases;
using Raft.Actors.Node.Services.Repair;
using Raft.Actors.Node.Services.Restore;
using Raft.Actors.Node.Services.Transactions;
using Raft.Actors.Node.Services.Transfers;
using Raft.Actors.Replication;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Log;

namespace Raft.Actors.Node.Services;

/// <summary>
/// Constructs the leader's half of each service for one term, routes its messages, and runs its steps. The node calls each step
/// beside the <see cref="LeaderRole"/>'s step of the same name.
/// </summary>
internal sealed class LeaderServices
{
    private readonly NodeState _state;
    private readonly NodeOutput _output;
    private readonly StateMachineProxy _machine;
    private readonly LeadershipTransferTracker _leadershipTransfer;
    private readonly LocalHealth _health;
    private readonly LeaderState _leadership;
    private readonly RestoreRequests _restores;
    private readonly PhaseChanges _phaseChanges;
    private readonly SkipRequests _skips;
    private readonly EvaluationQueue _evaluation;
    private readonly EvaluationResults _evaluationResults;
    private readonly DeliveryLeaseRenewal _deliveryLease;
    private readonly DiskReserveGate _disks;
    private readonly ReplicationPauses _pauses;
    private readonly ClockRecorder _clockRecorder;

    /// <summary>Creates the services that the role asks, then the role, and then the services that act through it.</summary>
    public LeaderServices(
        NodeComponents node, ReplicaPolicy replica, LocalHealth health, RestoreRequests restores, TimeSpan unrecordedTime)
    {
        var state = _state = node.State;
        var output = _output = node.Output;
        var machine = _machine = node.Machine;
        var transfer = _leadershipTransfer = node.LeadershipTransfer;
        var (integrity, version) = (replica.Integrity, replica.Version);
        _health = health;
        _restores = restores;
        var snapshotTimestamp = node.Retained.Newest?.Content.Timestamp ?? 0;
        var leadership = _leadership = new LeaderState(state, state.WallClock(), snapshotTimestamp, unrecordedTime);
        var followers = new Followers(state, output, leadership, new(integrity.IsTrusted, machine.LastApplied));

        var versionGate = new CommandVersionGate(state, output, version, health.Release, followers);
        var reader = new LogReader(state.Settings, output.Self, (props, name) => output.Spawn(props, $"{name}-{state.Term}"));
        Types = new CommandTypeValidator(state, machine, version, followers, reader);
        Monitor = new FollowerMonitor(state, output, version, health.Release, leadership, followers, node.Observations);
        var successors = new SuccessorRanking(state, health, leadership, followers, Monitor);
        var sources = new RepairSources(state, output, integrity, followers);
        var members = new MemberPolicy(state, versionGate, Types, sources, successors);
        var changes = new ConfigurationChanges(state, output, leadership, followers, transfer, members);

        Levels = new LevelChanges(state, output, machine, leadership, followers, version, versionGate, changes);
        _disks = new DiskReserveGate(state, machine, leadership, followers, replica.Disk);
        Shedder = new LoadShedder(state, output, machine.Shared.Busy, node.Proposals);
        _clockRecorder = new ClockRecorder(state, machine);
        Phase = new LeaderPhase(state, output, machine, leadership);
        _evaluation = new EvaluationQueue(state, output, leadership, node.Proposals);
        var validator = new ProposalValidator(state, output, machine, _disks);
        var gates = new CommandGates(
            state, machine, leadership, Levels, validator, Shedder, _clockRecorder, Phase, versionGate, Types, _disks,
            _evaluation);

        Role = new LeaderRole(node, leadership, followers, changes, gates, members);

        _evaluationResults = new EvaluationResults(
            state, output, machine, leadership, node.Proposals, _evaluation, Role.Admission, Shedder, _disks);
        _deliveryLease = new DeliveryLeaseRenewal(state, machine, leadership, transfer);
        Drain = new EffectDrain(state, output, machine, health, transfer);
        _pauses = new ReplicationPauses(state, output, followers, replica.Disk);
        _phaseChanges = new PhaseChanges(state, output, Phase, transfer, changes, restores);
        Clocks = new ClockComparison(state, output, leadership, followers, machine.Shared.GroupClock, _clockRecorder);
        _skips = new SkipRequests(state, output, machine, leadership, followers, Role.Admission);
        Checks = new ConsistencyChecks(
            state, output, machine, integrity, leadership, followers, transfer, Role.Admission, node.Snapshots);
        Transfers = new AutomaticTransfers(
            state, output, machine, health, replica.Disk, leadership, followers, successors, transfer, Role.TransferInitiator,
            Drain);
    }

    public LeaderRole Role { get; }

    public LeaderPhase Phase { get; }

    public CommandTypeValidator Types { get; }

    public LevelChanges Levels { get; }

    public LoadShedder Shedder { get; }

    public FollowerMonitor Monitor { get; }

    public ConsistencyChecks Checks { get; }

    public EffectDrain Drain { get; }

    public ClockComparison Clocks { get; }

    public AutomaticTransfers Transfers { get; }

    /// <summary>The time since a majority last confirmed this leader.</summary>
    public TimeSpan UnconfirmedFor => (_state.Now - _leadership.ConfirmedAt) ?? _leadership.TimeSinceQuorumContact;

    /// <inheritdoc cref="LeaderState.ClockOffset"/>
    public long? ClockOffset => _leadership.ClockOffset;

    /// <summary>Whether there are admitted proposals to send to the evaluator.</summary>
    public bool HasPendingSends => _evaluation.HasUnsent;

    public void Start()
    {
        Clocks.Compare();
        _deliveryLease.Renew();
    }

    /// <summary>Handles a request that the role has let pass. Returns false if any server can serve it.</summary>
    public bool TryHandle(IRaftRequest request)
    {
        switch (request)
        {
            case var _ when !LeaderRole.IsForLeader(request):
                return false;
            case FinishUpgrade when Levels.Finish() is { } refusal:
                _output.Reply(refusal);
                break;
            case FinishUpgrade:
                // The barrier follows the level's entry, so its response proves that the level is committed.
                Role.Admission.Propose(new ApplyBarrier());
                break;
            case ChangePhase change:
                _phaseChanges.OnRequest(change);
                break;
            case RestoreRequest restore:
                _restores.Propose(restore, Role.Admission, _leadership.Commitment.HasCommittedInTerm);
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

        return true;
    }

    /// <summary>Passes a message to its service. Returns false if it is for none of the leader's.</summary>
    public bool TryDispatch(object message)
    {
        switch (message)
        {
            case ProposalsEvaluated evaluated:
                _evaluationResults.OnEvaluated(evaluated);
                return true;
            case CommandDue due:
                return Role.TryHandle(due.Command, isTimed: true) || TryHandle(due.Command);
            case DrainEffects drained:
                Drain.OnDrained(drained);
                return true;
            case SendState send when Checks.WasOutvoted(send.Link.Follower):
                // The follower's state has diverged, but it may have missed the consistency check result. Send the full
                // state, because an incremental transfer would leave the diverged rows in place.
                _output.TellStateMachine(send with { Request = send.Request with { Mark = default } });
                return true;
            case SendState:
                _output.TellStateMachine(message);
                return true;
            case NodeTick.Check:
                Checks.OnDue();
                return true;
            default:
                return false;
        }
    }

    public void SendPending() => _evaluation.Send();

    public void AppendWaiting()
    {
        if (_clockRecorder.IsDue(_leadershipTransfer.IsInProgress))
        {
            _state.Append(_leadership.NewEntry(EntryKind.Barrier, EncodedPayload.None, _clockRecorder.Record()));
        }
    }

    public void OnHeartbeatAcknowledged(HeartbeatAcknowledged acknowledged, bool countsTowardQuorum)
    {
        if (acknowledged.LowDisk is not null)
        {
            _pauses.Update(_disks.IsClosed);
        }

        Clocks.OnHeartbeatAcknowledged(acknowledged);
        if (countsTowardQuorum)
        {
            _deliveryLease.Renew();
        }
    }

    public void OnTick()
    {
        _evaluationResults.ProbeIfEvaluationStalls();
        CompareApplied();
        CompareReleases();
        Role.Followers.PublishWriteTimes();
        _pauses.Update(_disks.IsClosed);
        Clocks.Compare();
        _deliveryLease.Renew();
        Drain.OnTick();
        Transfers.OnTick();
        Checks.OnTick();
        Monitor.OnTick();
    }

    public void Stop()
    {
        _output.Timers.Cancel(NodeTick.Check);
        Drain.Finish();
    }

    /// <summary>Lets the leader and its followers measure how far each lags behind the other.</summary>
    private void CompareApplied()
    {
        Role.Followers.AnnounceApplied(_machine.LastApplied);
        var furthest = Role.Followers.Members.Max(static follower => follower.State?.LastApplied) ?? 0;
        _health.StateMachine.CompareWith(Math.Min(furthest, _state.CommitIndex));
    }

    /// <summary>Lets each member decide whether another one's release fits the data better than its own.</summary>
    private void CompareReleases()
    {
        var fewest = Monitor.FindFewestFindings();
        Role.Followers.AnnounceFewestFindings(fewest);
        _health.Release.CompareWith(fewest);
        _health.Release.SetBackgroundWorkThrottled(Monitor.IsAnyChecking);
    }
}
