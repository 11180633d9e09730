using System.Buffers;
using Raft.Actors.Storage.Files;

namespace Raft.Backups.Stores;

/// <summary>
/// Keeps each object in a private file. Several processes may share the folder. An object is written as a partial file at the
/// top, so that what a crash leaves behind is found without a walk through the tree. The folder may be a network share that
/// hangs, so every call to the file system runs on <see cref="Threads"/>.
/// </summary>
/// <param name="root">The folder's full path. The first write creates it, unless it has existed before.</param>
internal sealed class FolderStore(string root) : IObjectStore
{
    private const int MaxMoveAttempts = 10;
    private const int MaxRememberedFolders = 1024;

    // A backup writes at least once a minute. If a slower writer does lose its file, its write fails, and no object is harmed.
    private static readonly TimeSpan AbandonedAfter = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan SweepInterval = TimeSpan.FromMinutes(1);
    private static readonly EnumerationOptions AnyDepth = new() { RecurseSubdirectories = true, AttributesToSkip = 0 };

    // The folders whose own entries are known to be durable. It is also the lock for creating and removing folders.
    private readonly HashSet<string> _durable = [];
    private long _nextSweep = long.MinValue;
    private volatile bool _hasExisted;

    public string Location => root;

    public StoreThreads Threads { get; init; } = StoreThreads.OfProcess;

    /// <summary>Whether writes and listings fail if the folder's volume is evidently not mounted.</summary>
    public bool RequiresVolume { get; init; }

    public void AssumeExisted() => _hasExisted = true;

    public async Task<bool> PutAsync(string key, Func<Stream, Task> write, CancellationToken cancellationToken)
    {
        var path = PathOf(key);
        var isWriting = false;
        var isCreated = false;
        try
        {
            await Threads.RunAsync(PrepareRoot, cancellationToken).ConfigureAwait(false);
            var stem = Path.Combine(root, Path.GetFileName(path));
            await PartialFile.WriteAsync(Threads, stem, WriteAsync, partial => isCreated = Move(partial, path), cancellationToken)
                .ConfigureAwait(false);
            return isCreated;
        }
        catch (UnauthorizedAccessException denied) when (!isWriting)
        {
            throw Denied(denied);
        }

        async Task WriteAsync(Stream file)
        {
            isWriting = true;
            await write(file).ConfigureAwait(false);
            isWriting = false;
        }

        void PrepareRoot()
        {
            CheckVolume();
            CreateFolder(root);
            _hasExisted = true;
            DeleteAbandonedFiles();
        }
    }

    public async Task<Stream> OpenAsync(string key, CancellationToken cancellationToken)
    {
        var path = PathOf(key);
        var file = await RunAsync(
            () =>
            {
                try
                {
                    // Windows would otherwise refuse to delete a file while it is being read.
                    return new FileStream(
                        path, FileMode.Open, FileAccess.Read, FileShare.Read | FileShare.Delete, 0, FileOptions.SequentialScan);
                }
                catch (Exception failure) when (IsMissing(failure) || Directory.Exists(path))
                {
                    throw new FileNotFoundException($"{path} does not exist", path, failure);
                }
            },
            cancellationToken).ConfigureAwait(false);
        return new Reader(Threads, file);
    }

    public Task<ImmutableArray<ListedObject>> ListAsync(string folder, CancellationToken cancellationToken)
    {
        var path = folder.Length == 0 ? root : PathOf(folder);
        return RunAsync(() => ObjectKeys.ToListing(ListEntries(path).SelectMany(Describe)), cancellationToken);
    }

    public Task DeleteAsync(string key, CancellationToken cancellationToken)
    {
        var path = PathOf(key);
        return RunAsync(() => Delete(path), cancellationToken);
    }

    public void Dispose()
    {
    }

    private static bool IsMissing(Exception failure) => failure is FileNotFoundException or DirectoryNotFoundException;

    // A crash may leave a folder without objects, and a bucket would not show such a one.
    private static IEnumerable<ListedObject> Describe(FileSystemInfo entry)
    {
        try
        {
            return entry switch
            {
                FileInfo { Exists: true } file => [new(file.Name, file.Length, IsFolder: false)],
                DirectoryInfo folder when folder.EnumerateFiles("*", AnyDepth).Any() => [new(folder.Name, 0, IsFolder: true)],
                _ => [],
            };
        }
        catch (Exception failure) when (IsMissing(failure))
        {
            // It was deleted during the listing.
            return [];
        }
    }

    private Task<T> RunAsync<T>(Func<T> operation, CancellationToken cancellationToken) => Threads.RunAsync(
        () =>
        {
            try
            {
                return operation();
            }
            catch (UnauthorizedAccessException denied)
            {
                throw Denied(denied);
            }
        },
        discard: static result => (result as IDisposable)?.Dispose(),
        cancellationToken);

    private IOException Denied(UnauthorizedAccessException denied) =>
        new($"{denied.Message} The user {Environment.UserName} needs access to {root}", denied);

    private string PathOf(string key) => Path.Combine(root, ObjectKeys.Check(key).Replace('/', Path.DirectorySeparatorChar));

    /// <summary>A folder without its volume would pass for an empty store, and the archive would end with the machine.</summary>
    private void CheckVolume()
    {
        if (!RequiresVolume)
        {
            return;
        }

        var existing = Directory.Exists(root) ? root : Path.GetDirectoryName(Path.TrimEndingDirectorySeparator(root)) ?? root;
        if (Disks.FindEphemeralKind(existing) is { } kind)
        {
            throw new IOException(
                $"the folder {root} is in {kind}, so a restart would lose the archive; mount a volume there, or correct "
                + "raft.backup.url");
        }

        // CreateFolder reports a folder that has vanished.
        if (!_hasExisted && !Path.Exists(existing))
        {
            throw new IOException(
                $"{existing} does not exist, so the volume of {root} may be missing; mount it, correct raft.backup.url, or "
                + "create the folder");
        }
    }

    private FileSystemInfo[] ListEntries(string folder)
    {
        CheckVolume();
        try
        {
            var entries = folder != root && File.Exists(folder) ? [] : new DirectoryInfo(folder).GetFileSystemInfos();
            _hasExisted = true;
            return entries;
        }
        catch (DirectoryNotFoundException missing)
        {
            // A file in the way is a wrong setting, which must not pass for an empty store.
            for (var ancestor = root; ancestor is not null; ancestor = Path.GetDirectoryName(ancestor))
            {
                if (File.Exists(ancestor))
                {
                    throw new IOException($"{ancestor} is a file, so {root} cannot be a folder", missing);
                }
            }

            return [];
        }
    }

    private bool Move(string partial, string path)
    {
        var folder = Path.GetDirectoryName(path)!;
        var isCreated = true;
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                lock (_durable)
                {
                    CreateFolder(folder);
                    LocalFileSystem.Instance.Move(partial, path, overwrite: false);
                }

                break;
            }
            catch (IOException) when (File.Exists(path))
            {
                LocalFileSystem.Instance.Delete(partial);
                isCreated = false;
                break;
            }
            catch (IOException) when (attempt < MaxMoveAttempts && File.Exists(partial))
            {
                // Another process may have deleted the last object of this folder, and with it the folder.
            }
        }

        DurableDirectory.SyncIfSupported(folder);
        return isCreated;
    }

    /// <summary>Creates a folder and its ancestors. A file is durable only if every entry on its path is.</summary>
    private void CreateFolder(string folder)
    {
        lock (_durable)
        {
            var exists = Directory.Exists(folder);

            // The operator has created an existing root, and this process may be unable to read its parent.
            if (exists && (folder.Length <= root.Length || _durable.Contains(folder)))
            {
                return;
            }

            // A new folder would be on whatever disk lies below a share that was unmounted.
            if (folder == root && _hasExisted)
            {
                throw new IOException($"the folder {root} has vanished; mount it again, or create it to begin a new archive");
            }

            var parent = Path.GetDirectoryName(folder) ?? throw new DirectoryNotFoundException($"{folder} does not exist");
            _durable.Remove(folder);
            CreateFolder(parent);
            _ = folder.Length < root.Length ? Directory.CreateDirectory(folder) : PrivateFiles.CreateRoot(folder);
            DurableDirectory.SyncIfSupported(parent);
            if (_durable.Count >= MaxRememberedFolders)
            {
                _durable.Clear();
            }

            _durable.Add(folder);
        }
    }

    private bool Delete(string path)
    {
        // File.Exists would also deny a file in a folder that this process may not enter.
        try
        {
            if (Directory.Exists(path))
            {
                return false;
            }

            LocalFileSystem.Instance.Delete(path);
        }
        catch (DirectoryNotFoundException)
        {
            return false;
        }

        var folder = Path.GetDirectoryName(path)!;
        while (folder.Length > root.Length && TryRemoveEmpty(folder))
        {
            folder = Path.GetDirectoryName(folder)!;
        }

        return true;
    }

    private bool TryRemoveEmpty(string folder)
    {
        lock (_durable)
        {
            try
            {
                if (new DirectoryInfo(folder).LinkTarget is not null || Directory.EnumerateFileSystemEntries(folder).Any())
                {
                    return false;
                }

                Directory.Delete(folder);
                return true;
            }
            catch (IOException)
            {
                // Another process has just filled or removed it. Listings omit an empty folder anyway.
                return false;
            }
        }
    }

    private void DeleteAbandonedFiles()
    {
        if (Environment.TickCount64 < Volatile.Read(ref _nextSweep))
        {
            return;
        }

        Volatile.Write(ref _nextSweep, Environment.TickCount64 + (long)SweepInterval.TotalMilliseconds);

        // Only names that PartialFile creates, because the folder may also hold another program's files.
        foreach (var file in new DirectoryInfo(root).GetFiles($"*.????????.???{ObjectKeys.PartialExtension}"))
        {
            try
            {
                if (DateTime.UtcNow - file.LastWriteTimeUtc > AbandonedAfter)
                {
                    file.Delete();
                }
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
            {
                // It belongs to another user, or is open on Windows. That must not prevent this write.
            }
        }
    }

    private sealed class Reader(StoreThreads threads, FileStream file) : SequentialStream
    {
        private const int MaxReadBytes = 1024 * 1024;

        private Task<int> _reading = Task.FromResult(0);

        public override bool CanRead => true;

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            // After a failed or abandoned read, the file's position is unknown, so the later ones fail too.
            await _reading.ConfigureAwait(false);

            // An abandoned read still fills the copy, so only a success returns it to the pool.
            var wanted = Math.Min(buffer.Length, MaxReadBytes);
            var copy = ArrayPool<byte>.Shared.Rent(wanted);
            _reading = threads.RunAsync(() => file.Read(copy, 0, wanted), discard: null, cancellationToken);
            var count = await _reading.ConfigureAwait(false);
            copy.AsMemory(0, count).CopyTo(buffer);
            ArrayPool<byte>.Shared.Return(copy);
            return count;
        }

        protected override void Dispose(bool disposing)
        {
            _ = threads.EnqueueAsync(file.Dispose);
            base.Dispose(disposing);
        }
    }
}
