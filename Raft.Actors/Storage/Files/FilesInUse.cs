using System.Collections.Concurrent;

namespace Raft.Actors.Storage.Files;

/// <summary>
/// The files and directories that this process's servers have open, and expect to find at their next start. An open file can be
/// written after it has been deleted, so nothing else reveals that loss. Thread-safe.
/// </summary>
internal static class FilesInUse
{
    private static readonly ConcurrentDictionary<Entry, bool> Entries = new();

    /// <summary>Watches a path until the result is disposed. Its owner does that before it deletes or moves the file.</summary>
    public static IDisposable Add(string path)
    {
        var entry = new Entry(Path.GetFullPath(path));
        Entries[entry] = true;
        return entry;
    }

    /// <summary>Describes a file below a directory that was deleted, moved or replaced; null if there is none.</summary>
    /// <exception cref="IOException">The file system has failed, so that it is unknown.</exception>
    public static string? FindLoss(string directory)
    {
        var prefix = Path.GetFullPath(directory) + Path.DirectorySeparatorChar;
        foreach (var (entry, _) in Entries.Where(pair => pair.Key.Path.StartsWith(prefix, StringComparison.Ordinal)))
        {
            // The owner may have closed and deleted the file during the look-up.
            if (entry.FindLoss() is { } loss && Entries.ContainsKey(entry))
            {
                return loss;
            }
        }

        return null;
    }

    private sealed class Entry : IDisposable
    {
        // Null until the file has been seen. A database creates its file when it is first used.
        private FileIdentity? _identity;

        public Entry(string path)
        {
            Path = path;
            try
            {
                _identity = FileIdentity.Of(path);
            }
            catch (IOException)
            {
                // The next probe looks again, and reports the failure.
                _identity = null;
            }
        }

        public string Path { get; }

        public string? FindLoss()
        {
            var current = FileIdentity.Of(Path);
            _identity ??= current;
            if (current == _identity)
            {
                return null;
            }

            return current is null ? $"{Path} was deleted or moved" : $"{Path} was replaced";
        }

        public void Dispose() => Entries.TryRemove(this, out _);
    }
}
