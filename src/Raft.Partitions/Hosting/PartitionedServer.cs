using Akka.Configuration;
using Raft.Actors.Protocol.Serialization;
using Raft.Actors.Servers.Health;
using Raft.Partitions.Model;
using Raft.Partitions.Serving;
using Raft.Partitions.StateMachine;
using Raft.Settings;

namespace Raft.Partitions.Hosting;

/// <summary>
/// Starts a server of a partitioned group: the Raft node that replicates the partition map, and the actors that manage the
/// partitions.
/// </summary>
internal sealed class PartitionedServer
{
    // A group name has at most 64 characters, and a partition's group name appends the partition ID to this name.
    private const int MaxNameLength = 52;
    private const int MaxChunkBytes = 256 * 1024;

    private readonly RaftSettings _settings;
    private readonly PartitionSettings _placement;
    private readonly int _partitions;
    private readonly RequestContract? _contract;
    private readonly ReplicaFactory _newReplica;
    private readonly ReplicaDirectories _directories;

    /// <summary>Validates everything that can be checked before the actor system starts.</summary>
    /// <exception cref="RaftConfigurationException">
    /// A setting is invalid, or the storage or the state machine does not support partitioning.
    /// </exception>
    public PartitionedServer(
        Config config, string name, int partitions, Func<ChangeFeed, IStateMachine> stateMachine, bool isWatched)
        : this(
            config, name, partitions, GroupKind.Map,
            (settings, codec, directory) => CreateSlottedReplica(stateMachine, isWatched, settings, codec, directory))
    {
    }

    private PartitionedServer(Config config, string name, int partitions, GroupKind kind, ReplicaFactory newReplica)
    {
        _settings = RaftSettings.Create(config, name) with { Kind = kind };
        _partitions = partitions;
        _newReplica = newReplica;
        _placement = GroupSections.Read(config, name, PartitionSettings.Read);
        RaftSettings.Check(name.Length <= MaxNameLength, nameof(name), name, $"use at most {MaxNameLength} characters");
        RaftSettings.Check(
            partitions is > 0 and <= PartitionMap.MaxPartitions, nameof(partitions), partitions,
            $"use 1 to {PartitionMap.MaxPartitions}");
        RaftSettings.Check(
            _settings.Admission.MaxCommandBytes >= 16 * 1024, "raft.admission.max-command-bytes",
            _settings.Admission.MaxCommandBytes, "partitions need at least 16KiB");
        var sample = newReplica(_settings, new PayloadCodec([]), directory: null).StateMachine();
        _contract = IContractSource.Of(sample);
        (sample as IDisposable)?.Dispose();
        _directories = new ReplicaDirectories(_settings, GroupSections.Read(config, name, RaftStorageSettings.Read));
        _directories.ClaimMap();
    }

    private delegate (Func<IStateMachine> StateMachine, ChangeFeed? Changes) ReplicaFactory(
        RaftSettings settings, PayloadCodec codec, string? directory);

    /// <summary>The handlers of the messages that the slots' commands send.</summary>
    public OutboxHandlers Outbox { get; init; } = new();

    /// <summary>
    /// Creates a server with fixed partitions, which cannot be split or merged. Each partition has one durable state machine
    /// and one change feed.
    /// </summary>
    /// <exception cref="RaftConfigurationException">
    /// A setting is invalid, or the storage does not support partitioning.
    /// </exception>
    public static PartitionedServer Fixed(
        Config config, string name, int partitions, Func<ChangeFeed, IDurableStateMachine> stateMachine) =>
        new(config, name, partitions, GroupKind.FixedMap, (settings, codec, _) =>
        {
            var changes = new ChangeFeed(settings.Watch.MaxBytes);
            return (() => new FixedPartitionMachine(stateMachine(changes), codec), changes);
        });

    public void Start(ActorSystem system, ImmutableArray<string> contacts)
    {
        RaftExtension.Get(system).Start(_settings, () => new MapMachine { Contract = _contract });
        var name = _settings.Group;
        var codec = RaftSerialization.CodecOf(system);
        var health = new ReplicaHealth(system, _settings);
        AdditionalHealthChecks.Of(system).Partitions[name] = health.ListPartitionsAsync;
        var checks = AdditionalHealthChecks.Of(system).All;
        checks[(name, HealthCheckKind.Live)] = health.FindLivenessProblemAsync;
        checks[(name, HealthCheckKind.Ready)] = health.FindReadinessProblemAsync;
        checks[(name, HealthCheckKind.Replication)] = health.FindReplicationProblemAsync;
        checks[(name, HealthCheckKind.Integrity)] = health.FindIntegrityProblemAsync;
        var client = new RaftClientSettings { Group = name, Contacts = contacts };
        var replicas = new LocalReplicas(
            system, _settings, _placement, _directories, directory => _newReplica(_settings, codec, directory))
        {
            Outbox = Outbox.ForGroup(name),
        };
        var environment = new ServerEnvironment(
            _settings.ServerId.Value,
            client.Contacts[0],
            _partitions,
            _placement,
            PartitionClient.GroupsOf(system, client),
            replicas,
            Math.Min(MaxChunkBytes, _settings.Admission.MaxCommandBytes / 3 * 2))
        {
            IsFixed = _settings.Kind == GroupKind.FixedMap,
            MaxLogBytes = _settings.Snapshots.EffectiveMaxLogBytes,
            Repairs = replicas,
        };
        system.ActorOf(
            Props.Create(() => new ReplicaManagerActor(environment)).WithDispatcher("raft.disk-dispatcher"),
            $"partition-keeper-{name}");
        system.ActorOf(Props.Create(() => new PlannerActor(environment)), $"partition-planner-{name}");
    }

    internal static (Func<IStateMachine> StateMachine, ChangeFeed? Changes) CreateSlottedReplica(
        Func<ChangeFeed, IStateMachine> stateMachine, bool isWatched, RaftSettings settings, PayloadCodec codec,
        string? directory)
    {
        var feeds = new SlotFeeds(stateMachine, settings);
        var watched = isWatched ? feeds : null;
        return (
            () => new PartitionMachine(feeds.CreateMachine, codec) { Feeds = watched, SpoolDirectory = directory },
            watched?.Signals);
    }
}
