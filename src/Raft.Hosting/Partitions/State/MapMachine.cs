using Raft.Actors.Json;
using Raft.Actors.StateMachine;
using Raft.Partitions.Messages;
using Raft.Partitions.Model;

namespace Raft.Partitions.State;

/// <summary>The state machine that replicates the <see cref="PartitionMap"/>.</summary>
internal sealed class MapMachine
    : IStateMachine, IConfigurationObserver, IVersionedStateMachine, ICommandFilter, IRemovalGuard, IDiskReserveRule
{
    /// <summary>
    /// Version 1 keeps a release that runs an ordinary state machine under this group name from applying the map's entries.
    /// </summary>
    public int SupportedVersion => MapRules.CancellationVersion;

    public PartitionMap Map { get; private set; } = new();

    /// <summary>Admits every command, because adding servers and moving replicas is a remedy for full disks.</summary>
    public bool MayUseDiskReserve(object command, ReadOnlyMemory<byte> extensions) => true;

    public string? GetRejectionReason(EncodedPayload command) =>
        command.IsObject || PartitionJson.TryRead<MapCommand>(command.Bytes) is null ? MapRules.NotAMapCommand : null;

    public Func<ServerId, string?> CreateRemovalCheck()
    {
        var map = Map;
        return server => MapRules.GetRemovalRejection(map, server.Value);
    }

    public object? Apply(in Command command)
    {
        var result = MapRules.Apply(Map, PartitionJson.TryRead<MapCommand>(command.Bytes), command.Version, command.Timestamp);
        Map = result.Map ?? Map;
        return PartitionJson.Write(result with { Map = Map });
    }

    public void OnConfiguration(long index, Configuration configuration) => Map = MapRules.ApplyConfiguration(Map, configuration);

    public object? Query(object query) =>
        PartitionJson.Write(new MapResult(PartitionJson.Read<ReadMap>(query).Differs(Map) ? Map : null));

    public IStateMachineSnapshot TakeSnapshot()
    {
        var json = PartitionJson.Write(Map);
        return new BlockSnapshot([json]).AsCanonical(
            static () => $"partition-map/1 {JsonDigest.FormatOf<PartitionMap>()}", () => JsonDigest.BlocksOf<PartitionMap>(json));
    }

    public IStateMachineRestore BeginRestore() => new Restore(this);

    private sealed class Restore(MapMachine machine) : IStateMachineRestore
    {
        private PartitionMap? _map;

        public void Add(ReadOnlyMemory<byte> block) => _map = PartitionJson.Read<PartitionMap>(block);

        public void Check() => throw BlockSnapshot.ManualRestoreNotSupported();

        public void Complete() => machine.Map = _map ?? throw new InvalidDataException("the snapshot has no map");

        public void Dispose()
        {
        }
    }
}
