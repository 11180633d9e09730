using Raft.Partitions.Messages;

namespace Raft.Partitions.StateMachine;

/// <summary>The state machine that replicates the <see cref="PartitionMap"/>.</summary>
internal sealed class MapMachine : IStateMachine, IConfigurationObserver, IRestoreObserver, IRemovalGuard, IDiskReserveRule,
    IOperatorRule, IContractSource
{
    /// <summary>The requests of the partitions, because a client's health check asks only this group.</summary>
    public RequestContract? Contract { get; init; }

    public PartitionMap Map { get; private set; } = new();

    /// <summary>Admits every command, because adding servers and moving replicas is a remedy for full disks.</summary>
    public bool MayUseDiskReserve(object command, ReadOnlyMemory<byte> extensions) => true;

    bool IOperatorRule.RequiresOperator(ReadOnlySpan<byte> command, ReadOnlySpan<byte> extensions) => true;

    public Func<ServerId, string?> CreateRemovalCheck()
    {
        var map = Map;
        return server => MapRules.GetRemovalRejection(map, server.Value);
    }

    public object? Apply(in Command command)
    {
        if (PartitionJson.TryRead<MapCommand>(command.Bytes) is not { } change)
        {
            return new CommandRejected(
                "this group holds the map of a partitioned state; send commands through a PartitionClient");
        }

        var result = MapRules.Apply(Map, change, command.Timestamp);
        Map = result.Map ?? Map;
        return PartitionJson.Write(result with { Map = Map });
    }

    public void OnConfiguration(long index, Configuration configuration) => Map = MapRules.ApplyConfiguration(Map, configuration);

    public void OnEpochStarted(Epoch epoch)
    {
        if (epoch.Cause != EpochCause.Bootstrap)
        {
            Map = MapRules.Forget(Map, epoch.Timestamp);
        }
    }

    public void OnRestored(long revision)
    {
        // The map has no change feed.
    }

    public object? Query(object query) =>
        PartitionJson.Write(new MapResult(PartitionJson.Read<ReadMap>(query).Differs(Map) ? Map : null));

    public IStateMachineSnapshot TakeSnapshot()
    {
        // The map has only ordered collections, so its JSON is canonical. Raise the format's number when it gains a property.
        var json = PartitionJson.Write(Map);
        return new BlockSnapshot([json]).AsCanonical(static () => "partition-map/2", () => [json]);
    }

    public IStateMachineRestore BeginRestore() => new Restore(this);

    private sealed class Restore(MapMachine machine) : IStateMachineRestore
    {
        private PartitionMap? _map;

        public void Add(ReadOnlyMemory<byte> block) => _map = _map is null
            ? PartitionJson.Read<PartitionMap>(block)
            : throw new InvalidDataException("the snapshot has a further block after the map");

        public void Check() => throw BlockSnapshot.ManualRestoreNotSupported();

        public void Complete() => machine.Map = _map ?? throw new InvalidDataException("the snapshot has no map");

        public void Dispose()
        {
        }
    }
}
