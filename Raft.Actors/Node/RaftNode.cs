using Akka.Event;
using Akka.Persistence;
using Raft.Actors.Applying;
using Raft.Actors.Dispatch;
using Raft.Actors.Integrity;
using Raft.Actors.Log;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Following;
using Raft.Actors.Node.Identity;
using Raft.Actors.Node.Leading;
using Raft.Actors.Node.Machine;
using Raft.Actors.Node.Snapshotting;
using Raft.Actors.Node.State;
using Raft.Actors.Settings;

namespace Raft.Actors.Node;

/// <summary>
/// The actor that implements one server of a Raft group. It dispatches each message to the current role or to a component,
/// then runs the follow-up steps (RaftNode.Settle.cs). <see cref="NodeState"/> holds the state of figure 3.1.
/// </summary>
/// <remarks>
/// The node is deterministic: it uses no async code, no locks, only the scheduler's clock and only seeded randomness. A
/// message that asserts durability is never sent before the journal has acknowledged the write (<see cref="JournalQueue"/>).
/// </remarks>
internal sealed partial class RaftNode : UntypedPersistentActor, IWithTimers
{
    private readonly RaftEnvironment _environment;
    private readonly ILoggingAdapter _logger;

    private readonly NodeState _state;
    private readonly ActorOutbox _outbox;
    private readonly ProposalQueue _proposals;
    private readonly LastWords _lastWords;

    // The components that exist in every role. Each owns its state and depends only on components constructed before it.
    private readonly Observing _observing;
    private readonly MachineState _machine;
    private readonly MachineFaults _faults;
    private readonly KeptSnapshots _kept;
    private readonly LocalSnapshots _snapshots;
    private readonly Installation _installation;
    private readonly StateLoading _loading;
    private readonly Compaction _compaction;
    private readonly Exports _exports;
    private readonly Sweeping _sweeping;
    private readonly StorageRepair _storageRepair;
    private readonly HandOver _handOver;
    private readonly RestoreRequests _restores;
    private readonly FollowerReading _reading;
    private readonly PassedOnRequests _passedOn;
    private readonly FollowerRest _rest;
    private readonly LogReceiver _receiver;
    private readonly GroupFounding _founding;
    private readonly Campaign _campaign;
    private readonly JournalRecovery _recovery;
    private readonly OwnMembership _membership;
    private readonly PeerDoor _door;
    private readonly NodeReports _reports;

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
            environment.Settings, environment.Metrics, () => clock.HighResMonotonicClock, new Random(environment.Seed));
        var outbox = _outbox = new ActorOutbox(this, Context);
        _lastWords = new LastWords(outbox);
        _proposals = new ProposalQueue(state.Settings.Intake, state.Metrics);
        _observing = new Observing(state, outbox);
        var version = new VersionSupport(state, environment.Codec.AbilitiesOf(environment.Software));
        var integrity = new ReplicaIntegrity(state, outbox, environment.IntegrityHistory);
        _reportedIntegrity = new IntegrityChanged(integrity.History, integrity.WhyIsolated);
        _machine = new MachineState(state, outbox, version, integrity, environment.Codec);
        _faults = new MachineFaults(state, outbox, _machine, _lastWords, environment.FailedBefore);
        _handOver = new HandOver(state, outbox);
        _restores = new RestoreRequests(state, outbox, _machine, _handOver);
        _membership = new OwnMembership(state, outbox);
        _kept = new KeptSnapshots(state, outbox);
        _snapshots = new LocalSnapshots(state, outbox, _machine, _kept, _observing);
        _installation = new Installation(state, outbox, _machine, _faults, _kept, _snapshots, _membership, _observing);
        _loading = new StateLoading(state, outbox, _kept, _machine);
        _compaction = new Compaction(state, outbox, _kept, _machine);
        _exports = new Exports(state, outbox, _kept, _machine);
        _sweeping = new Sweeping(state, outbox, _kept, _snapshots, _exports);
        _storageRepair = new StorageRepair(state, outbox, _machine, _kept, _snapshots, _compaction);
        _founding = new GroupFounding(state, outbox);
        _passedOn = new PassedOnRequests(state, outbox);
        var serving = new Serving(state, _founding, _machine);
        var firstSequence = (long)((ulong)environment.NewIdentity() >> 2);
        _reading = new FollowerReading(state, outbox, _machine, serving, firstSequence);
        _rest = new FollowerRest(state, outbox, serving, _snapshots);
        _receiver = new LogReceiver(state, outbox, _machine, serving, _kept, _snapshots, _rest);
        _campaign = new Campaign(state, outbox);
        _recovery = new JournalRecovery(state, outbox, _kept, _compaction);
        _door = new PeerDoor(state, outbox);
        _reports = new NodeReports(state, _machine, serving, _kept, _proposals);
        JournalPluginId = _state.Settings.Journal.Plugin;

        // The node does not use Akka.Persistence's snapshot recovery (see Snapshots/), and the default store would create an
        // unused directory.
        SnapshotPluginId = "akka.persistence.no-snapshot-store";
        environment.Observer?.Invoke(this);
    }

    /// <inheritdoc />
    public override string PersistenceId => _state.Settings.PersistenceId;

    /// <inheritdoc />
    public override Recovery Recovery => new(SnapshotSelectionCriteria.None);

    /// <inheritdoc />
    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>Creates the props for a node.</summary>
    public static Props Props(RaftEnvironment environment) =>
        Akka.Actor.Props.Create(() => new RaftNode(environment))
            .On(environment.Settings.Dispatcher)
            .WithMailbox(IntakeMailbox.Id);

    /// <inheritdoc />
    protected override void PreStart()
    {
        if (_state.Settings.Snapshots.AreOn)
        {
            _kept.Start(Persistence.Instance.Apply(Context.System).SnapshotStoreFor(_state.Settings.Snapshots.Plugin));
        }

        IntakeQueue.Measure(Context, _environment.Metrics, isNode: true);
        var (shortest, longest) = (_state.Settings.RestartMinBackoff, _state.Settings.RestartMaxBackoff);
        var source = new SnapshotSource(_kept.Store, _kept.Keys, shortest, longest, _state.Random.Next());

        // Copy to locals first: Akka.NET compiles any computation inside the Props expression on every call.
        var (make, codec, settings) = (_environment.StateMachine, _environment.Codec, _state.Settings);
        var (directory, failedBefore, metrics) = (_environment.StateDirectory, _environment.FailedBefore, _environment.Metrics);
        var (files, reportsBuild) = (_environment.Files, _environment.AnnouncesBuild);
        var props = Akka.Actor.Props.Create(() => new StateMachineActor(
            make, codec, settings, source, directory, failedBefore, metrics, files, reportsBuild));
        _machine.Start(Context.Watch(Context.ActorOf(props.On(_state.Settings.StateMachineDispatcher), "state-machine")));
        base.PreStart();
    }

    /// <summary>Escalates child failures, which are library bugs: the node stops and recovers from its journal.</summary>
    protected override SupervisorStrategy SupervisorStrategy() =>
        new OneForOneStrategy(static _ => Directive.Escalate);

    /// <inheritdoc />
    protected override void OnCommand(object message) => Unhandled(message);

    /// <summary>Returns the state that the simulation checks against Raft's invariants after every step.</summary>
    internal NodeObservation Observe() => new(
        _state.Role, _state.Term, _state.HardState.DurableTerm, _state.VotedFor, _state.Leader.Id,
        _state.Log.View, _state.Journal.DurableIndex, _state.CommitIndex, _machine.LastApplied, _state.Configuration,
        _proposals.InFlight, _machine.HasState, _machine.StoppedAt?.Index ?? 0,
        new QueueSizes(
            _proposals.WaitingCount, (_leader?.Reads.Count ?? 0) + _reading.Count, _state.Journal.Size, _state.Log.Bytes))
    {
        BrokenSafety = _state.Safety.Broken ?? _state.Safety.Contradiction,
        IsResting = _leader?.Rest.IsResting ?? _state.Leader.IsResting,
        Integrity = _state.Metrics.Integrity,
    };

    /// <summary>
    /// Applies reloaded settings. The supervisor has validated them, and also passes them to later incarnations.
    /// </summary>
    private void OnSettingsChanged(RaftSettings settings)
    {
        _logger.Info("{Server} reloaded its settings: {Settings}", PersistenceId, ReloadSettings.Of(settings));
        _state.Settings = settings;
        _snapshots.ChangeSettings();
        if (_leader is { } leader)
        {
            leader.OnSettingsChanged();
        }
        else
        {
            _rest.Wake();
            _campaign.BeginTimer(_state.Role == RaftRole.Follower ? settings.HeartbeatTimeout : settings.ElectionTimeout);
        }
    }

    private sealed class ActorOutbox(RaftNode node, IActorContext context) : Outbox(node._state)
    {
        public override IActorRef Self { get; } = context.Self;

        public override IActorRef Sender => context.Sender;

        public override IActorRef Supervisor => context.Parent;

        public override IActorRef? Pulse => node._state.Settings.RestAfter > TimeSpan.Zero ? node._environment.Pulse : null;

        public override ILoggingAdapter Logger => node._logger;

        public override ITimerScheduler Timers => node.Timers;

        public override IActorRef Resolve(Server server) => node._environment.Peers.Resolve(server);

        public override ulong NewToken() => (ulong)node._environment.NewIdentity();

        public override IActorRef Spawn(Props props, string name) => context.ActorOf(props, name);

        public override void Stop(IActorRef actor) => context.Stop(actor);

        public override void DeleteJournalTo(long sequenceNr) => node.DeleteMessages(sequenceNr);
    }
}
