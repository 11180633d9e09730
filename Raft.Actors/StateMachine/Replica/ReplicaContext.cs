using Akka.Event;
using Raft.Actors.Common.Telemetry;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.StateMachine.Replica.Workers;
using Raft.Actors.Storage.Restore;

namespace Raft.Actors.StateMachine.Replica;

/// <summary>The dependencies that the node gives to a <see cref="StateMachineActor"/>.</summary>
/// <param name="Factory">Creates the state machine.</param>
/// <param name="Codec">Decodes commands.</param>
/// <param name="Settings">The server's settings.</param>
/// <param name="Snapshots">The store from which snapshots are restored.</param>
/// <param name="Directory">Creates the directory for on-disk state and returns its path.</param>
/// <param name="Failed">
/// The entries at which a previous state machine threw, or null. They are applied one at a time to identify the faulty one.
/// </param>
/// <param name="Metrics">Records how long each batch takes.</param>
/// <param name="Files">Stores the replica's persistent integrity flags and its quarantined state.</param>
/// <param name="FixedBuild">The build and runtime to announce; null for the real ones.</param>
/// <param name="Resources">The disk and the memory for manual restores.</param>
/// <param name="Space">Limits the disk space of repairs and state transfers.</param>
/// <param name="Changes">The feed in which the state machine publishes its changes, or null.</param>
/// <param name="Shared">The mutable objects that the actor shares with the node.</param>
/// <param name="Layer">Creates the layer above the replica, or is null.</param>
/// <param name="ApplyClock">The clock that times commands; null for the scheduler's.</param>
internal record ReplicaEnvironment(
    Func<IStateMachine> Factory, PayloadCodec Codec, RaftSettings Settings, SnapshotSource Snapshots, Func<string> Directory,
    FailedEntries? Failed, ServerMetrics Metrics, IReplicaFiles Files, string? FixedBuild, RestoreResources Resources,
    RepairSpace Space, ChangeFeed? Changes, SharedWithNode Shared, IReplicaLayerFactory? Layer, Func<TimeSpan>? ApplyClock)
{
    /// <summary>Runs the handlers of commands, and times them.</summary>
    public HandlerRunner RunHandlers { get; init; } = HandlerThread.RunInline;

    /// <summary>The size of the largest entry that can be replicated, in bytes.</summary>
    public long MaxEntryBytes { get; init; } = long.MaxValue;

    /// <summary>The highest <see cref="GroupLevel"/> that the server supports.</summary>
    public int SupportedLevel { get; init; } = GroupLevel.Newest;
}

/// <summary>The environment and the actor's services, which all components of a <see cref="StateMachineActor"/> use.</summary>
internal sealed record ReplicaContext : ReplicaEnvironment
{
    public ReplicaContext(ReplicaEnvironment environment, IActorContext actor, ITimerScheduler timers, IReplicaControl control)
        : base(environment)
    {
        Actor = actor;
        Timers = timers;
        Control = control;
        Workers = new DiskWorkers(actor);
        Decoder = new PayloadDecoder(Codec, (int)Math.Min(Settings.Admission.MaxResponseBytes, MaxEntryBytes));
        Random = new Random(Snapshots.Seed);
        var log = Log;
        Guard = new SnapshotGuard(failure => log.Warning(
            failure, "{Server} failed to dispose a snapshot or a restore of its state machine", Settings.PersistenceId));
    }

    public BusyMarker Busy => Shared.Busy;

    public QueryBacklog Queries => Shared.Queries;

    public GroupClock GroupClock => Shared.GroupClock;

    public DeliveryLease DeliveryLease => Shared.DeliveryLease;

    public IActorContext Actor { get; }

    public ITimerScheduler Timers { get; }

    public IReplicaControl Control { get; }

    public DiskWorkers Workers { get; }

    public PayloadDecoder Decoder { get; }

    public Random Random { get; }

    public SnapshotGuard Guard { get; }

    public IActorRef Self => Actor.Self;

    public IActorRef Node => Actor.Parent;

    public IScheduler Clock => Actor.System.Scheduler;

    public ILoggingAdapter Log => Actor.GetLogger();

    /// <summary>Reads the clock that times the application's commands and queries.</summary>
    public TimeSpan ReadApplyClock() => ApplyClock?.Invoke() ?? Clock.HighResMonotonicClock;
}

/// <summary>
/// The decisions that affect all components, and therefore belong to the actor. They take effect before the call returns,
/// because a state that has failed must not apply one more entry.
/// </summary>
internal interface IReplicaControl
{
    void Fail(StateMachineFault fault);

    void ReportDamage(StateDamagedException damage);

    void IsolateDamaged(string reason);

    void Isolate(StateIsolated isolation);

    void ApplyDeferred();
}

/// <summary>The messages that a <see cref="StateMachineActor"/> sends to itself, and the keys of their timers.</summary>
internal enum ReplicaTick
{
    Load,
    Prepare,
    CommandDue,
    ReleaseSpace,
    Commit,
    FetchTimeout,
    Scrub,
    ExpireQueries,
    ContinueQueries,
    Evaluate,
}
