using Raft.Actors.Storage.Files;

namespace Raft.Actors.Storage.Segments;

/// <summary>
/// Keeps the files of compacted segments for the next ones, because a file system syncs an overwrite much faster than a file
/// that grows. Only this instance knows which files may be reused, so a restart deletes them all.
/// </summary>
internal sealed class SpareFiles(IFileSystem fileSystem, string directory)
{
    /// <summary>The search pattern for spare files.</summary>
    public const string Pattern = "journal-*.spare";

    /// <summary>The most files that are kept. With the default settings, a compaction frees four or five.</summary>
    public const int MaxCount = 8;

    // A write waits while a spare file is read for its fingerprints.
    private const long MaxFileBytes = 32 * 1024 * 1024;

    private readonly Queue<string> _ready = [];

    // A power loss could give these their old names back, so they must not be overwritten yet.
    private readonly List<string> _renamed = [];
    private long _firstReusableOrdinal;

    public int Count => _ready.Count + _renamed.Count;

    /// <summary>Renames or deletes the file of a compacted segment, which is closed. The caller syncs the directory.</summary>
    public void Retire(Segment segment)
    {
        if (segment.Ordinal < _firstReusableOrdinal || Count == MaxCount || !IsUsable(segment.Path))
        {
            fileSystem.Delete(segment.Path);
            return;
        }

        var spare = Path.ChangeExtension(segment.Path, ".spare");
        fileSystem.Move(segment.Path, spare);
        _renamed.Add(spare);
    }

    public void OnDirectorySynced()
    {
        _renamed.ForEach(_ready.Enqueue);
        _renamed.Clear();
    }

    /// <summary>Returns the path of a file that may be overwritten; null if there is none.</summary>
    public string? Take() => _ready.TryDequeue(out var spare) && IsUsable(spare) ? spare : null;

    /// <summary>Reuses neither the current spare files, nor the segments before an ordinal.</summary>
    public void GiveUp(long nextOrdinal)
    {
        _firstReusableOrdinal = nextOrdinal;
        _ready.Clear();
        _renamed.Clear();
    }

    /// <summary>Deletes the files that were given up, or that a failure has left.</summary>
    public void DeleteUnused()
    {
        foreach (var unused in fileSystem.GetFiles(directory, Pattern).Except(_ready).Except(_renamed))
        {
            fileSystem.Delete(unused);
        }
    }

    // An operator may have deleted the file, which costs nothing.
    private bool IsUsable(string path) =>
        fileSystem.FileExists(path) && fileSystem.GetLinkTarget(path) is null && fileSystem.GetSize(path) <= MaxFileBytes;
}

/// <summary>
/// Asks a <see cref="SegmentJournal"/> to delete its <see cref="SpareFiles"/>, and to keep none of its current segments as one.
/// There is no response.
/// </summary>
internal sealed record DeleteSpareFiles
{
    public static readonly DeleteSpareFiles Instance = new();
}
