using Akka.Event;
using Akka.Persistence;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Node.Consensus;
using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Elections;
using Raft.Actors.Node.Consensus.Follower;
using Raft.Actors.Node.Consensus.Leader;
using Raft.Actors.Node.Consensus.Membership;
using Raft.Actors.Node.Consensus.Proposals;
using Raft.Actors.Node.Consensus.Snapshots;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Node.Services;
using Raft.Actors.StateMachine;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.Storage.Log;
using Raft.Actors.Storage.Segments;

namespace Raft.Actors.Node;

/// <summary>
/// The actor that implements one server of a Raft group. This file only connects its parts. Raft's rules are in its other files
/// and in <c>Consensus/</c>; everything else that a server does is behind <see cref="NodeServices"/>.
/// </summary>
/// <remarks>
/// "Figure 2" is the summary in Ongaro and Ousterhout's paper, which is figure 3.1 of the dissertation. Its boxes are here:
/// <list type="table">
/// <item><term>State</term><description><see cref="NodeState"/>, which also says where the rest is</description></item>
/// <item><term>AppendEntries</term><description>RaftNode.Follower.cs, and AppendEntriesHandler.cs</description></item>
/// <item><term>RequestVote</term><description>RaftNode.Voting.cs</description></item>
/// <item><term>All servers</term><description>RaftNode.Settle.cs applies entries; <see cref="StepDownTo"/></description></item>
/// <item><term>Followers</term><description>RaftNode.Follower.cs</description></item>
/// <item><term>Candidates</term><description>RaftNode.PreCandidate.cs, then RaftNode.Candidate.cs</description></item>
/// <item><term>Leaders</term><description>RaftNode.Leader.cs</description></item>
/// </list>
/// Figure 13, InstallSnapshot, is in <see cref="SnapshotInstaller"/>. A handler only changes the state: after each message,
/// <see cref="Settle"/> commits, applies, writes and sends.
/// <para>The node is deterministic: it uses no async code, no locks, only the scheduler's clock and only seeded randomness. A
/// message that asserts durability is never sent before the journal has acknowledged the write (<see cref="JournalQueue"/>).
/// </para>
/// </remarks>
internal sealed partial class RaftNode : UntypedPersistentActor, IWithTimers
{
    private readonly RaftEnvironment _environment;
    private readonly ILoggingAdapter _logger;

    private readonly NodeState _state;
    private readonly ActorOutput _output;
    private readonly ProposalQueue _proposals;
    private readonly NodeTermination _termination;

    // The components that exist in every role. Each owns its state and depends only on components constructed before it.
    private readonly ObservationPublisher _observations;
    private readonly StateMachineProxy _machine;
    private readonly RetainedSnapshots _retainedSnapshots;
    private readonly SnapshotCoordinator _snapshots;
    private readonly SnapshotInstaller _snapshotInstaller;
    private readonly SnapshotSelector _snapshotSelector;
    private readonly StateAdoption _adoption;
    private readonly LogCompactor _compaction;
    private readonly LogEviction _eviction;
    private readonly SnapshotCleaner _snapshotCleaner;
    private readonly LeadershipTransferTracker _leadershipTransfer;
    private readonly FollowerReadHandler _followerReads;
    private readonly RequestForwarder _forwarder;
    private readonly AppendEntriesHandler _appendHandler;
    private readonly HeartbeatHandler _heartbeatHandler;
    private readonly GroupBootstrapper _bootstrapper;
    private readonly Campaign _campaign;
    private readonly CampaignPolicy _campaignPolicy;
    private readonly PeerLinks _links;
    private readonly JournalRecovery _recovery;
    private readonly LocalMembership _membership;
    private readonly PeerValidator _peerValidator;
    private readonly NodeServices _services;

    // Null unless this server is the leader.
    private LeaderRole? _leader;
    private bool _isFlushRequested;

    /// <summary>Creates a node. Called by <see cref="RaftSupervisor"/>.</summary>
    public RaftNode(RaftEnvironment environment)
    {
        _environment = environment;
        _logger = Context.GetLogger();
        var clock = Context.System.Scheduler;
        var state = _state = new NodeState(
            environment.Settings, environment.Metrics, () => clock.HighResMonotonicClock, new Random(environment.Seed))
        {
            WallClock = () => clock.Now,
            SkippedTime = environment.SkippedTime,
            SupportedLevel = environment.SupportedLevel,
        };
        var output = _output = new ActorOutput(this, Context);
        var serviceEnvironment = CreateServiceEnvironment(environment);
        var policy = new ReplicaPolicy(state, output, serviceEnvironment);
        var node = new NodeComponents(state, output, environment.Codec, policy, policy, () => environment.Init.NeedsInit);
        _services = new NodeServices(node, policy, serviceEnvironment);
        (_termination, _observations, _proposals, _machine) = (node.Termination, node.Observations, node.Proposals, node.Machine);
        (_retainedSnapshots, _snapshots, _adoption) = (node.Retained, node.Snapshots, node.Adoption);
        (_compaction, _membership, _bootstrapper) = (node.Compaction, node.Membership, node.Bootstrapper);
        (_campaign, _links, _leadershipTransfer) = (node.Campaign, node.Links, node.LeadershipTransfer);

        _snapshotInstaller = new SnapshotInstaller(
            state, output, _retainedSnapshots, _snapshots, _services.ReceivedState, _observations);
        _snapshotSelector = new SnapshotSelector(state, output, _retainedSnapshots, _machine);
        _eviction = new LogEviction(state, _machine, environment.LogCache);
        _snapshotCleaner = new SnapshotCleaner(state, output, _retainedSnapshots, _snapshots);
        _forwarder = new RequestForwarder(state, output);
        var firstSequence = (long)((ulong)environment.NewIdentity() >> 2);
        var queries = new QueryDispatcher(state, output, _machine.Shared.Queries);
        _followerReads = new FollowerReadHandler(state, output, _machine, _services.Health, queries, _forwarder, firstSequence);
        _campaignPolicy = new CampaignPolicy(state, output, _services.Health, _campaign, environment.Elections);
        _appendHandler = new AppendEntriesHandler(state, output, _snapshots);
        _heartbeatHandler = new HeartbeatHandler(state, output, _services.Health, () => _links.FindSilent().Unreachable.Length);
        _recovery = new JournalRecovery(state, output, _retainedSnapshots, _compaction);
        _peerValidator = new PeerValidator(state, output);
        JournalPluginId = _state.Settings.Journal.Plugin;

        // The node does not use Akka.Persistence's snapshot recovery (see Storage/Snapshots/), and the default store would
        // create an unused directory.
        SnapshotPluginId = "akka.persistence.no-snapshot-store";
        environment.Observer?.Invoke(this);
    }

    /// <inheritdoc />
    public override string PersistenceId => _state.Settings.PersistenceId;

    /// <inheritdoc />
    public override Recovery Recovery => new(SnapshotSelectionCriteria.None);

    /// <inheritdoc />
    public ITimerScheduler Timers { get; set; } = null!;

    private Eligibility Eligibility => _services.Health.Eligibility;

    /// <summary>Creates the props for a node.</summary>
    public static Props Props(RaftEnvironment environment) =>
        Akka.Actor.Props.Create(() => new RaftNode(environment))
            .On(environment.Settings.Dispatcher)
            .WithMailbox(NodeMailbox.Id);

    /// <inheritdoc />
    protected override void PreStart()
    {
        _eviction.Start();
        if (_state.Settings.Snapshots.IsEnabled)
        {
            var store = Persistence.Instance.Apply(Context.System).SnapshotStoreFor(_state.Settings.Snapshots.Plugin);
            _retainedSnapshots.Start(store, _environment.HasThreads);
        }

        NodeMessageQueue.AttachMetrics(Context, _environment.Metrics, isNode: true);
        var minBackoff = _state.Settings.RestartMinBackoff;
        var maxBackoff = _state.Settings.RestartMaxBackoff;
        var source = new SnapshotSource(
            _retainedSnapshots.Store, _retainedSnapshots.Keys, minBackoff, maxBackoff, _state.Random.Next());

        var space = new RepairSpace(_state.Settings.Admission.DiskReserve, _environment.MeasureDisk, _environment.Files);
        var replica = new ReplicaEnvironment(
            _environment.StateMachine, _environment.Codec, _state.Settings, source, _environment.StateDirectory,
            _environment.PreviousFailure, _environment.Metrics, _environment.Files, _environment.FixedBuild,
            _environment.RestoreResources, space, _environment.Changes, _machine.Shared, _environment.Layer,
            _environment.ApplyClock)
        {
            RunHandlers = _environment.RunHandlers,
            SupportedLevel = _environment.SupportedLevel,
            MaxEntryBytes = FrameSizeCheck.GetMaxFrameSize(Context.System) - FrameSizeCheck.Overhead,
        };
        var props = Akka.Actor.Props.Create(() => new StateMachineActor(replica));
        _output.StateMachine = Context.ActorOf(props.On(_state.Settings.StateMachineDispatcher), "state-machine");
        Context.Watch(_output.StateMachine);
        base.PreStart();
    }

    /// <summary>Escalates child failures, which are library bugs: the node stops and recovers from its journal.</summary>
    protected override SupervisorStrategy SupervisorStrategy() =>
        new OneForOneStrategy(static _ => Directive.Escalate);

    /// <summary>Gets no messages, because recovery ends in <c>Become</c>. Begin to read at <see cref="Follower"/>.</summary>
    protected override void OnCommand(object message) => Unhandled(message);

    /// <summary>Returns the state that the simulation checks against Raft's invariants after every step.</summary>
    internal NodeObservation Observe() => new(
        _state.Role, _state.Term, _state.HardState.DurableTerm, _state.VotedFor, _state.Leader.Id,
        _state.Log.View, _state.Journal.DurableIndex, _state.CommitIndex, _machine.LastApplied, _state.Configuration,
        _proposals.InFlight, _machine.HasState, _machine.StoppedAt?.Index ?? 0,
        new QueueSizes(
            _proposals.WaitingCount, (_leader?.Reads.Count ?? 0) + _followerReads.Count, _state.Journal.Size,
            _state.LimitedLogBytes))
    {
        BrokenSafety = _state.Safety.Violation ?? _state.Safety.Contradiction,
        ConfigurationIndex = _state.Configurations.LatestIndex,
        LogTimeOffset = _state.Metrics.LogTimeOffset,
        IsCopy = _services.Health.Integrity.History.IsCopy,
        IsSendingSnapshot = _leader?.Followers.Members.Any(static follower => follower.Transfer is not null) == true,
        Integrity = _state.Metrics.Integrity,
    };

    /// <summary>
    /// Applies reloaded settings. The supervisor has validated them, and also passes them to the node after a restart.
    /// </summary>
    private void OnSettingsChanged(RaftSettings settings)
    {
        _logger.Info("{Server} reloaded its settings: {Settings}", PersistenceId, ReloadSettings.Of(settings));
        _state.Settings = settings;
        _snapshots.OnSettingsChanged();
        if (_leader is { } leader)
        {
            leader.OnSettingsChanged();
        }
        else
        {
            _campaign.StartElectionTimer(_state.Role == RaftRole.Follower ? settings.HeartbeatTimeout : settings.ElectionTimeout);
        }
    }

    private sealed class ActorOutput(RaftNode node, IActorContext context) : NodeOutput(node._state)
    {
        public override IActorRef Self { get; } = context.Self;

        public override IActorRef Sender => context.Sender;

        public override IActorRef Supervisor => context.Parent;

        public override IRemoting Remoting => node._environment.Remoting;

        public override ILoggingAdapter Logger => node._logger;

        public override ITimerScheduler Timers => node.Timers;

        public override IActorRef Resolve(Server server) => node._environment.Peers.Resolve(server);

        public override ulong NewToken() => (ulong)node._environment.NewIdentity();

        public override IActorRef Spawn(Props props, string name) => context.ActorOf(props, name);

        public override void Stop(IActorRef actor) => context.Stop(actor);

        public override void DeleteJournalTo(long sequenceNr) => node.DeleteMessages(sequenceNr);
    }

    private ServiceEnvironment CreateServiceEnvironment(RaftEnvironment environment) =>
        new(environment.Codec.GetCapabilities(environment.Software), environment.Files)
        {
            Init = environment.Init,
            IntegrityHistory = environment.IntegrityHistory,
            PreviousFailure = environment.PreviousFailure,
            MeasureDisk = environment.MeasureDisk ?? (static () => null),
            UsesDatabase = environment.UsesDatabase,
            EarlySnapshots = environment.EarlySnapshots,
            FindSegmentJournal = () => SegmentJournals.Of(Context.System).GetValueOrDefault(PersistenceId),
        };
}
