using Akka.Configuration;
using Raft.Actors;
using Raft.Actors.Client;
using Raft.Actors.Serialization;
using Raft.Actors.Settings;
using Raft.Actors.StateMachine;
using Raft.Actors.Storage;
using Raft.Hosting;
using Raft.Partitions.Model;
using Raft.Partitions.Serving;
using Raft.Partitions.State;

namespace Raft.Partitions.Hosting;

/// <summary>Starts what a server of a partitioned state has beside the map's node.</summary>
internal sealed class PartitionedServer
{
    // A group's name has 64 characters, and a partition adds its id.
    private const int MaxNameLength = 52;
    private const int MaxPieceBytes = 256 * 1024;

    private readonly RaftSettings _settings;
    private readonly int _partitions;
    private readonly Func<IStateMachine> _stateMachine;
    private readonly ReplicaDirectories _directories;

    /// <summary>Checks all that can be checked before the actor system starts.</summary>
    /// <exception cref="RaftConfigurationException">A setting, the storage or the state machine does not fit.</exception>
    public PartitionedServer(Config config, string name, int partitions, Func<IStateMachine> stateMachine)
    {
        (_settings, _partitions, _stateMachine) = (RaftSettings.Create(config, name), partitions, stateMachine);
        RaftSettings.Check(name.Length <= MaxNameLength, nameof(name), name, $"use at most {MaxNameLength} characters");
        RaftSettings.Check(
            partitions is > 0 and <= PartitionMap.MaxPartitions, nameof(partitions), partitions,
            $"use 1 to {PartitionMap.MaxPartitions}");
        RaftSettings.Check(
            _settings.Intake.MaxCommandBytes >= 16 * 1024, "raft.intake.max-command-bytes", _settings.Intake.MaxCommandBytes,
            "partitions need at least 16KiB");
        _ = new PartitionMachine(stateMachine, new PayloadCodec([]));
        _directories = new ReplicaDirectories(_settings, GroupSections.Read(config, name, RaftStorageSettings.Read));
        _directories.ClaimMap();
    }

    public void Start(ActorSystem system)
    {
        var (name, codec) = (_settings.Group, RaftSerialization.CodecOf(system));
        RaftExtension.Get(system).FurtherReadiness[name] = new ReplicaReadiness(system, _settings).WhyNotAsync;
        var client = new RaftClientSettings { Group = name, Contacts = ListeningAddress.ContactsOf(system, _settings) };
        var environment = new ServerEnvironment(
            _settings.ServerId.Value,
            client.Contacts[0],
            _partitions,
            _settings.Partitions,
            PartitionClient.GroupsOf(system, client),
            new LocalReplicas(system, _settings, _directories, () => new PartitionMachine(_stateMachine, codec)),
            Math.Min(MaxPieceBytes, _settings.Intake.MaxCommandBytes / 2));
        system.ActorOf(
            Props.Create(() => new KeeperActor(environment)).WithDispatcher("raft.disk-dispatcher"), $"partition-keeper-{name}");
        system.ActorOf(Props.Create(() => new PlannerActor(environment)), $"partition-planner-{name}");
    }
}
