using Raft.Actors.Integrity;
using Raft.Actors.Settings;
using Raft.Actors.Storage;
using Raft.Actors.Storage.Files;
using Raft.Partitions.Model;

namespace Raft.Partitions.Serving;

/// <summary>
/// Manages the data directories of one server of a partitioned group. Empty marker files record which map the data belongs
/// to.
/// </summary>
internal sealed class ReplicaDirectories(RaftSettings server, RaftStorageSettings storage)
{
    private const string OfPartition = "partition-of-";

    private readonly string _root = Path.GetFullPath(storage.Directory);

    /// <summary>
    /// Marks the group's directory as holding a partition map. Call this before the map's node starts, which would otherwise
    /// skip over an ordinary group's log and compact it.
    /// </summary>
    /// <exception cref="RaftConfigurationException">
    /// The storage provider is unsupported, or the directory holds another kind of group.
    /// </exception>
    public void ClaimMap()
    {
        RaftSettings.Check(
            storage.Provider == StorageProvider.Files, "raft.storage.provider", storage.Provider, "partitions require the 'files' provider");
        RaftSettings.Check(storage.Journal != JournalKind.Sql, "raft.storage.journal", "sql", "partitions require the 'segments' journal");
        using var opened = RaftStorage.Open(storage, server.ServerId, server.Group);
        KindMark.Require(storage.Directory, server);
        Mark(DirectoryOf(Partition.OfMap), KindMark.NameOf(server.Kind));
    }

    public void RequireOwn(PartitionMap map)
    {
        var prefix = $"{server.Group}.p";
        foreach (var group in new DirectoryInfo(_root).EnumerateDirectories($"{prefix}*"))
        {
            if (int.TryParse(group.Name.AsSpan(prefix.Length), out var id) && id > 0 && Directory.Exists(DirectoryOf(id)))
            {
                RequireOwn(map, DirectoryOf(id));
            }
        }
    }

    public GroupStorage Open(PartitionMap map, int partition)
    {
        var group = Partition.GroupOf(server.Group, partition);
        var directory = DurableDirectory.Create(_root, group, server.ServerId.Value);
        RequireOwn(map, directory);
        Mark(directory, OfPartition + map.Identity);
        return DirectoryStorage.Open(storage with { Journal = JournalKind.Segments }, new Databases(), group, server.ServerId);
    }

    public string CreateStateDirectory(int partition) =>
        DurableDirectory.Create(Path.GetDirectoryName(DirectoryOf(partition))!, server.ServerId.Value, "state");

    public IReplicaFiles FilesOf(int partition) => new ReplicaFiles(DirectoryOf(partition));

    public void Delete(PartitionMap map, int partition)
    {
        // Rename before deleting. If the marker were deleted before the data, a crash would leave data without an owner.
        var directory = DirectoryOf(partition);
        var doomed = directory + "~deleted";
        if (Directory.Exists(directory))
        {
            RequireOwn(map, directory);
            Directory.Move(directory, doomed);
        }

        if (Directory.Exists(doomed))
        {
            DurableDirectory.Sync(Path.GetDirectoryName(doomed)!);
            Directory.Delete(doomed, recursive: true);
        }
    }

    // If all replicas of a map are lost, a new map is bootstrapped and reuses the partition IDs, so check the map's identity.
    private static void RequireOwn(PartitionMap map, string directory)
    {
        if (!File.Exists(Path.Combine(directory, OfPartition + map.Identity)) && Directory.EnumerateFiles(directory).Any())
        {
            throw new InvalidOperationException(
                $"{directory} does not belong to the map {map.Identity}; restore the map that it belongs to, or move the "
                    + $"directory away");
        }
    }

    private static void Mark(string directory, string name)
    {
        var mark = Path.Combine(directory, name);
        if (!File.Exists(mark))
        {
            File.OpenHandle(mark, FileMode.CreateNew, FileAccess.Write).Dispose();
            DurableDirectory.Sync(directory);
        }
    }

    private string DirectoryOf(int partition) =>
        Path.Combine(_root, Partition.GroupOf(server.Group, partition), server.ServerId.Value);
}
