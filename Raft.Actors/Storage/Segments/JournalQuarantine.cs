using Raft.Actors.Storage.Chunks;
using Raft.Actors.Storage.Files;

namespace Raft.Actors.Storage.Segments;

/// <summary>
/// Moves a damaged journal and its snapshots to <c>quarantine/journal-N</c>. Nothing is deleted. A state on disk stays, because
/// it holds only committed entries.
/// </summary>
internal static class JournalQuarantine
{
    // A disk that keeps damaging journals needs an operator, and must not fill up with them.
    private const int MaxKept = 3;

    /// <summary>Moves the files, and returns their new directory.</summary>
    /// <exception cref="IOException">The files cannot or must not be moved; the message says why.</exception>
    public static string Move(string directory)
    {
        if (!ChunkFiles.ExistIn(directory))
        {
            throw new IOException("its snapshots are in a database, which cannot be moved while it is open");
        }

        var quarantine = Path.Combine(directory, "quarantine");
        var target = Enumerable.Range(1, MaxKept)
            .Select(number => Path.Combine(quarantine, $"journal-{number}"))
            .FirstOrDefault(static path => !Path.Exists(path))
            ?? throw new IOException($"{quarantine} already has {MaxKept} damaged journals; check the disk, and move them away");
        var snapshots = Path.Combine(directory, ChunkFiles.Folder);
        var chunks = Directory.GetFiles(snapshots);
        var segments = Directory.GetFiles(directory, Segment.Pattern).Order(StringComparer.Ordinal).ToArray();
        RequireRoom(directory, chunks.Concat(segments).Sum(static file => new FileInfo(file).Length));

        var partial = $"{target}.partial";
        var keptSnapshots = Path.Combine(partial, ChunkFiles.Folder);
        foreach (var path in new[] { quarantine, partial, keptSnapshots })
        {
            PrivateFiles.CreateDirectory(path);
            DurableDirectory.Sync(Path.GetDirectoryName(path)!);
        }

        // A crash must not leave a shorter journal that looks intact, because it would vote with its old identity. So the oldest
        // segment goes first, and the file that proves the loss goes last. The next attempt then continues.
        MoveDurably(chunks, snapshots, keptSnapshots);
        foreach (var file in segments.Concat(Directory.GetFiles(directory, ConfirmedMark.FileName)))
        {
            MoveDurably([file], directory, partial);
        }

        Directory.Move(partial, target);
        DurableDirectory.Sync(quarantine);
        return target;
    }

    // The leader's snapshot and log take about as much as the damaged ones. As much again is left for the disk's other users.
    private static void RequireRoom(string directory, long bytes)
    {
        if (Disks.Measure(directory) is var (free, _) && free < 2 * bytes)
        {
            throw new IOException($"a new copy needs {2 * bytes} free bytes, but the disk has {free}; free some space");
        }
    }

    private static void MoveDurably(string[] files, string from, string to)
    {
        foreach (var file in files)
        {
            File.Move(file, Path.Combine(to, Path.GetFileName(file)));
        }

        DurableDirectory.Sync(to);
        DurableDirectory.Sync(from);
    }
}
