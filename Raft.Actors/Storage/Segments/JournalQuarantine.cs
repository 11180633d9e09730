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
    private const string Folder = "quarantine";
    private const string PartialSuffix = ".partial";

    /// <summary>Moves the files, and returns their new directory.</summary>
    /// <exception cref="IOException">The files cannot or must not be moved; the message says why.</exception>
    public static string Move(IFileSystem fileSystem, string directory)
    {
        if (!ChunkFiles.ExistIn(fileSystem, directory))
        {
            throw new IOException("its snapshots are in a database, which cannot be moved while it is open");
        }

        var quarantine = Path.Combine(directory, Folder);
        var snapshots = Path.Combine(directory, ChunkFiles.Folder);
        var chunks = fileSystem.GetFiles(snapshots, "*");
        var segments = fileSystem.GetFiles(directory, Segment.Pattern).Order(StringComparer.Ordinal).ToArray();
        var mark = fileSystem.GetFiles(directory, ConfirmedMark.FileName);
        var names = chunks.Concat(segments).Concat(mark).Select(file => Path.GetRelativePath(directory, file));
        var target = ChooseTarget(fileSystem, quarantine, names);
        RequireRoom(fileSystem, directory, chunks.Concat(segments).Sum(fileSystem.GetSize));

        var partial = target + PartialSuffix;
        var keptSnapshots = Path.Combine(partial, ChunkFiles.Folder);
        foreach (var path in new[] { quarantine, partial, keptSnapshots })
        {
            fileSystem.CreateDirectory(path);
            fileSystem.SyncDirectory(Path.GetDirectoryName(path)!);
        }

        // A crash must not leave a shorter journal that looks intact, because it would vote with its old identity. So the oldest
        // segment goes first, and the file that proves the loss goes last. The next attempt then continues.
        MoveDurably(fileSystem, chunks, snapshots, keptSnapshots);
        foreach (var file in segments.Concat(mark))
        {
            MoveDurably(fileSystem, [file], directory, partial);
        }

        fileSystem.Move(partial, target);
        fileSystem.SyncDirectory(quarantine);
        return target;
    }

    /// <summary>
    /// Refuses the segments that an interrupted move has left without their snapshots. Once the damaged segment is gone, they
    /// may look like a compacted journal.
    /// </summary>
    /// <exception cref="InvalidDataException">The move must be continued.</exception>
    public static void RequireSnapshotsNotMoved(IFileSystem fileSystem, string directory)
    {
        if (FindQuarantine(fileSystem, directory) is not { } quarantine)
        {
            return;
        }

        // An operator who copies the files back also restores the snapshots.
        var target = InterruptedTargetsIn(fileSystem, quarantine).FirstOrDefault(path => HasSnapshots(path + PartialSuffix));
        if (target is not null && !HasSnapshots(directory) && fileSystem.GetFiles(directory, Segment.Pattern).Length > 0)
        {
            throw JournalDamage.Error($"the damaged journal in {directory} was partly moved to {target}{PartialSuffix}");
        }

        bool HasSnapshots(string parent) => ChunkFiles.ExistIn(fileSystem, parent)
            && new ChunkFolder(fileSystem, Path.Combine(parent, ChunkFiles.Folder)).SequenceNrs().Any();
    }

    /// <summary>
    /// Completes a move that was interrupted after its last segment. Call it when the journal is empty: that is no damage, so
    /// nothing else would continue the move, and the next damaged journal would collide with its files.
    /// </summary>
    public static void CompleteInterruptedMove(IFileSystem fileSystem, string directory)
    {
        if (FindQuarantine(fileSystem, directory) is not { } quarantine)
        {
            return;
        }

        // If a power loss undid the last move, its file would begin another quarantine.
        fileSystem.SyncDirectory(directory);
        foreach (var target in InterruptedTargetsIn(fileSystem, quarantine))
        {
            fileSystem.Move(target + PartialSuffix, target);
        }

        fileSystem.SyncDirectory(quarantine);
    }

    /// <summary>Returns whether a server's directory has a journal in quarantine, or a part of one.</summary>
    public static bool HasJournal(IFileSystem fileSystem, string directory) =>
        TargetsIn(Path.Combine(directory, Folder)).Any(target => IsUsed(fileSystem, target));

    // An interrupted move continues, unless an operator has copied its files back. They may have changed since, so both stay.
    private static string ChooseTarget(IFileSystem fileSystem, string quarantine, IEnumerable<string> names)
    {
        if (InterruptedTargetsIn(fileSystem, quarantine).LastOrDefault() is { } interrupted
            && !names.Any(name => fileSystem.FileExists(Path.Combine(interrupted + PartialSuffix, name))))
        {
            return interrupted;
        }

        return TargetsIn(quarantine).FirstOrDefault(target => !IsUsed(fileSystem, target) && !fileSystem.FileExists(target))
            ?? throw new IOException($"{quarantine} already has {MaxKept} damaged journals; check the disk, and move them away");
    }

    private static bool IsUsed(IFileSystem fileSystem, string target) =>
        fileSystem.DirectoryExists(target) || fileSystem.DirectoryExists(target + PartialSuffix);

    // Move refuses a link, so no move of this server was interrupted behind one.
    private static string? FindQuarantine(IFileSystem fileSystem, string directory)
    {
        var quarantine = Path.Combine(directory, Folder);
        return fileSystem.DirectoryExists(quarantine) && fileSystem.GetLinkTarget(quarantine) is null ? quarantine : null;
    }

    private static IEnumerable<string> InterruptedTargetsIn(IFileSystem fileSystem, string quarantine) => TargetsIn(quarantine)
        .Where(target => fileSystem.DirectoryExists(target + PartialSuffix) && !fileSystem.DirectoryExists(target));

    private static IEnumerable<string> TargetsIn(string quarantine) =>
        Enumerable.Range(1, MaxKept).Select(number => Path.Combine(quarantine, $"journal-{number}"));

    // The leader's snapshot and log take about as much as the damaged ones. As much again is left for the disk's other users.
    private static void RequireRoom(IFileSystem fileSystem, string directory, long bytes)
    {
        if (fileSystem.GetFreeBytes(directory) is { } free && free < 2 * bytes)
        {
            throw new IOException($"a new copy needs {2 * bytes} free bytes, but the disk has {free}; free some space");
        }
    }

    private static void MoveDurably(IFileSystem fileSystem, string[] files, string from, string to)
    {
        foreach (var file in files)
        {
            fileSystem.Move(file, Path.Combine(to, Path.GetFileName(file)));
        }

        fileSystem.SyncDirectory(to);
        fileSystem.SyncDirectory(from);
    }
}
