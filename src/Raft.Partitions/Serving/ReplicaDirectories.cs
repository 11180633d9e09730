using Raft.Actors.Servers.Maintenance;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.Storage;
using Raft.Actors.Storage.Files;
using Raft.Settings;

namespace Raft.Partitions.Serving;

/// <summary>
/// Manages the data directories of one server of a partitioned group. Empty marker files record which partition map the data
/// belongs to.
/// </summary>
internal sealed class ReplicaDirectories(RaftSettings server, RaftStorageSettings storage)
{
    private const string MarkerPrefix = "partition-of-";

    private readonly string _root = Path.GetFullPath(storage.Directory);
    private DiskSampler? _disk;

    /// <summary>The sampler that all partitions share.</summary>
    public DiskSampler Disk => LazyInitializer.EnsureInitialized(ref _disk, () => new DiskSampler(() => Disks.Measure(_root)));

    // Orphans are listed every second, but do not run, so their journals are read only once.
    private readonly Dictionary<int, long> _orphanTerms = [];

    /// <summary>
    /// Marks the group's directory as holding a partition map. Call this before the map's Raft node starts: if the directory
    /// held an ordinary group's log, the node would ignore those commands and then compact them away.
    /// </summary>
    /// <exception cref="RaftConfigurationException">
    /// The storage provider is unsupported, or the directory holds another kind of group.
    /// </exception>
    public void ClaimMap()
    {
        RaftSettings.Check(
            storage.Provider == StorageProvider.Files, "raft.storage.provider", storage.Provider,
            "partitions require the 'files' provider");
        using var opened = RaftStorage.Open(storage, server.ServerId, server.Group);
        GroupKindMarker.Require(storage.Directory, server);
        WriteMarker(DirectoryOf(Partition.MapId), GroupKindMarker.NameOf(server.Kind));
    }

    public void VerifyOwnership(PartitionMap map)
    {
        foreach (var id in ListPartitions())
        {
            VerifyOwnership(map, DirectoryOf(id));
        }
    }

    /// <inheritdoc cref="IReplicaRepairs.FindOrphans"/>
    public FoundReplicas? FindOrphans(PartitionMap map)
    {
        var owners = ListPartitions()
            .SelectMany(id => Directory.EnumerateFiles(DirectoryOf(id), $"{MarkerPrefix}*"), static (id, file) => (id, file))
            .GroupBy(static marker => Path.GetFileName(marker.file)[MarkerPrefix.Length..], static marker => marker.id)
            .Where(owner => owner.Key != map.Identity)
            .ToList();
        return owners switch
        {
            [] => null,
            [var owner] => new FoundReplicas(owner.Key, [.. owner.Order()]) { Terms = [.. owner.Order().Select(TermOfOrphan)] },
            _ => throw new InvalidOperationException(
                $"{_root} has replicas of several maps ({string.Join(", ", owners.Select(static owner => owner.Key))}); move "
                    + "those away that you do not need"),
        };
    }

    /// <summary>Opens the journal of a replica that is not running.</summary>
    public StoppedServer OpenStopped(PartitionMap map, int partition)
    {
        VerifyOwnership(map, DirectoryOf(partition));
        return StoppedServer.Open(
            storage, server.ServerId, Partition.GroupOf(server.Group, partition));
    }

    public GroupStorage Open(PartitionMap map, int partition)
    {
        var group = Partition.GroupOf(server.Group, partition);
        var directory = DurableDirectory.Create(_root, group, server.ServerId.Value);
        VerifyOwnership(map, directory);
        _orphanTerms.Remove(partition);
        WriteMarker(directory, MarkerPrefix + map.Identity);
        return DirectoryStorage.Open(storage, new Databases(), group, server.ServerId);
    }

    public string DirectoryOf(int partition) =>
        Path.Combine(_root, Partition.GroupOf(server.Group, partition), server.ServerId.Value);

    public string CreateStateDirectory(int partition) =>
        DurableDirectory.Create(Path.GetDirectoryName(DirectoryOf(partition))!, server.ServerId.Value, "state");

    public IReplicaFiles FilesOf(int partition) => new ReplicaFiles(DirectoryOf(partition));

    public void Delete(PartitionMap map, int partition)
    {
        // Rename the directory before deleting it. Otherwise a crash could leave the data without the marker file that names
        // its partition map.
        var directory = DirectoryOf(partition);
        var tombstone = directory + "~deleted";
        if (Directory.Exists(directory))
        {
            VerifyOwnership(map, directory);
            Directory.Move(directory, tombstone);
        }

        if (Directory.Exists(tombstone))
        {
            DurableDirectory.Sync(Path.GetDirectoryName(tombstone)!);
            Directory.Delete(tombstone, recursive: true);
        }
    }

    // If all replicas of a map are lost, a new map is bootstrapped and reuses the partition IDs, so check the map's identity.
    private static void VerifyOwnership(PartitionMap map, string directory)
    {
        if (!File.Exists(Path.Combine(directory, MarkerPrefix + map.Identity)) && Directory.EnumerateFiles(directory).Any())
        {
            throw new InvalidOperationException(
                $"{directory} does not belong to the map {map.Identity}; restore the map that it belongs to, rebuild it "
                    + "with 'raftctl partition rebuild', or move the directory away");
        }
    }

    private static void WriteMarker(string directory, string name)
    {
        var marker = Path.Combine(directory, name);
        if (!File.Exists(marker))
        {
            PrivateFiles.Create(marker).Dispose();
            DurableDirectory.Sync(directory);
        }
    }

    private long TermOfOrphan(int partition)
    {
        if (!_orphanTerms.TryGetValue(partition, out var term))
        {
            using var replica = StoppedServer.Open(
                storage, server.ServerId, Partition.GroupOf(server.Group, partition));
            _orphanTerms[partition] = term = replica.Read().LastTerm;
        }

        return term;
    }

    private IEnumerable<int> ListPartitions()
    {
        var prefix = $"{server.Group}.p";
        return new DirectoryInfo(_root).EnumerateDirectories($"{prefix}*")
            .Select(group => int.TryParse(group.Name.AsSpan(prefix.Length), out var id) ? id : Partition.MapId)
            .Where(id => id > Partition.MapId && Directory.Exists(DirectoryOf(id)));
    }
}
