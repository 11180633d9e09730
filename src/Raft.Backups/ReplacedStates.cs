using Akka.Configuration;
using Akka.Event;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.Storage.Files;
using Raft.Backups.Stores;
using Raft.Settings;

namespace Raft.Backups;

/// <summary>Keeps the states of one group that restores have replaced.</summary>
internal interface IReplacedStates
{
    /// <summary>Stores a backup durably, and returns where.</summary>
    /// <param name="write">Writes the backup.</param>
    /// <param name="restoredBytes">The size of the new states, which still need room on a server's disk.</param>
    /// <exception cref="IOException">The backup cannot be stored.</exception>
    Task<ReplacedState> SaveAsync(Func<BackupWriter, Task<BackupManifest>> write, long restoredBytes);
}

/// <summary>
/// Keeps replaced states as backups in this process's data directory. A server uses its quarantine, which an erasure empties.
/// </summary>
internal sealed class ReplacedStates(ActorSystem system, string group, ObjectCodec codec, TimeProvider time) : IReplacedStates
{
    private const string Prefix = "replaced-";
    private const int AlwaysKept = 3;

    // An operator may try many backups in one night, and must still find the state from before the first.
    private static readonly TimeSpan Retention = TimeSpan.FromDays(7);

    private Config Config => system.Settings.Config;

    public async Task<ReplacedState> SaveAsync(Func<BackupWriter, Task<BackupManifest>> write, long restoredBytes)
    {
        var server = RaftExtension.Get(system).Servers.Find(started => started.Settings.Group == group)?.Settings;
        var directory = CreateDirectory(server);
        var now = time.GetUtcNow();
        DeleteExpired(directory, now);
        var path = Path.Combine(directory, NameAt(now));
        await BackupWriter.WriteFileAsync(path, codec, write, RequireRoom).ConfigureAwait(false);
        Logging.GetLogger(system, typeof(ReplacedStates)).Warning(
            "Saved the state of {Group} that a restore replaces. To get it back, run 'raftctl backup restore {Path} --yes'",
            group, path);
        return new ReplacedState(path, server?.ServerId.Value);

        // The upload is on the disk already, and the restore writes a state of its size twice more.
        void RequireRoom()
        {
            if (server is not null && Disks.Measure(directory) is var (free, total)
                && free < Math.Min(server.Admission.DiskReserve, total / 2) + (2 * restoredBytes))
            {
                throw new IOException($"the disk of {directory} has only {free} bytes left, which the restore needs");
            }
        }
    }

    /// <summary>Returns the files that are no longer kept, including those that a crash has left unfinished.</summary>
    internal static IEnumerable<string> FindExpired(IReadOnlyCollection<string> names, DateTimeOffset now)
    {
        var complete = names.Where(static name => name.EndsWith(BackupFormat.Extension, StringComparison.Ordinal)).ToList();
        var oldestKept = NameAt(now - Retention);
        return complete.OrderDescending(StringComparer.Ordinal).Skip(AlwaysKept)
            .Where(name => string.CompareOrdinal(name, oldestKept) < 0)
            .Concat(names.Where(static name => name.EndsWith(ObjectKeys.PartialExtension, StringComparison.Ordinal)));
    }

    /// <summary>Returns a file's name. The names sort by time.</summary>
    internal static string NameAt(DateTimeOffset time) =>
        FormattableString.Invariant($"{Prefix}{time.UtcDateTime:yyyyMMdd'T'HHmmss.fff}Z{BackupFormat.Extension}");

    private static void DeleteExpired(string directory, DateTimeOffset now)
    {
        var names = Array.ConvertAll(Directory.GetFiles(directory, $"{Prefix}*"), static path => Path.GetFileName(path));
        foreach (var name in FindExpired(names, now))
        {
            File.Delete(Path.Combine(directory, name));
        }
    }

    private string CreateDirectory(RaftSettings? server)
    {
        var parent = Path.Combine(RaftStorage.DirectoryOf(Config, group), server?.ServerId.Value ?? string.Empty);
        var directory = Path.Combine(parent, ReplicaFiles.Quarantine);
        LocalFileSystem.Instance.CreateDirectory(parent, isRoot: true);
        LocalFileSystem.Instance.CreateDirectory(directory);
        DurableDirectory.SyncIfSupported(parent);

        // A server's copy lasts as long as its data, which 'init' has checked.
        return server is null && Disks.FindEphemeralKind(directory) is { } kind
            ? throw new IOException($"{directory} is in {kind}; set raft.storage.directory of this client to a volume")
            : directory;
    }
}
