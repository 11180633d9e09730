using Akka.Configuration;
using Akka.Event;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.Storage.Files;
using Raft.Backups.Stores;

namespace Raft.Backups;

/// <summary>Keeps the states of one group that restores have replaced.</summary>
internal interface IReplacedStates
{
    /// <summary>Stores a backup durably, and returns where.</summary>
    /// <param name="write">Writes the backup.</param>
    /// <param name="restoredBytes">The size of the new states, which still need room on a server's disk.</param>
    /// <exception cref="IOException">The backup cannot be stored.</exception>
    Task<ReplacedState> SaveAsync(Func<BackupWriter, Task<BackupManifest>> write, long restoredBytes);

    /// <summary>Deletes old backups. Call it only after a restore has succeeded, which may be reading one of them.</summary>
    void DeleteExpired();
}

/// <summary>
/// Keeps replaced states as backups in this process's data directory. A server uses its quarantine, which an erasure empties.
/// </summary>
/// <remarks>
/// The client saves them before it completes the restore. If each replica saved its state at the final entry instead, no writes
/// would have to pause, but a failure to save it could stop nothing.
/// </remarks>
internal sealed class ReplacedStates(ActorSystem system, string group, ObjectCodec codec, TimeProvider time) : IReplacedStates
{
    private const string Prefix = "replaced-";
    private const int AlwaysKept = 3;

    // An operator may try many backups in one night, and must still find the state from before the first.
    private static readonly TimeSpan Retention = TimeSpan.FromDays(7);

    private Config Config => system.Settings.Config;

    private RaftSettings? Server => RaftExtension.Get(system).Servers.Find(started => started.Settings.Group == group)?.Settings;

    private string Folder =>
        Path.Combine(RaftStorage.DirectoryOf(Config, group), Server?.ServerId.Value ?? string.Empty, ReplicaFiles.Quarantine);

    private ILoggingAdapter Log => Logging.GetLogger(system, typeof(ReplacedStates));

    public async Task<ReplacedState> SaveAsync(Func<BackupWriter, Task<BackupManifest>> write, long restoredBytes)
    {
        var (server, directory) = (Server, CreateFolder());
        var earlier = Directory.GetFiles(directory, $"{Prefix}*{BackupFormat.Extension}").OrderDescending(StringComparer.Ordinal);
        var path = Path.Combine(directory, NameAt(time.GetUtcNow()));
        await BackupWriter.WriteFileAsync(path, codec, write, RequireRoom).ConfigureAwait(false);
        Log.Warning(
            "Saved the state of {Group} that a restore replaces in {Path}; 'raftctl backup restore' brings it back", group, path);
        return new ReplacedState(path, server?.ServerId.Value) { EarlierPaths = [.. earlier.Take(AlwaysKept)] };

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

    public void DeleteExpired()
    {
        var directory = Folder;
        try
        {
            var names = Array.ConvertAll(Directory.GetFiles(directory, $"{Prefix}*"), static path => Path.GetFileName(path));
            foreach (var name in FindExpired(names, time.GetUtcNow()))
            {
                LocalFileSystem.Instance.Delete(Path.Combine(directory, name));
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            Log.Warning("Failed to delete the old replaced states in {Directory}: {Reason}", directory, failure.Message);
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

    private string CreateFolder()
    {
        var directory = Folder;
        var parent = Path.GetDirectoryName(directory)!;
        LocalFileSystem.Instance.CreateDirectory(parent, isRoot: true);
        LocalFileSystem.Instance.CreateDirectory(directory);
        DurableDirectory.SyncIfSupported(parent);

        // A server's copy lasts as long as its data, which 'init' has checked.
        return Server is null && Disks.FindEphemeralKind(directory) is { } kind
            ? throw new IOException($"{directory} is in {kind}; set raft.storage.directory of this client to a volume")
            : directory;
    }
}
