using System.Text;
using Raft.Actors.Storage.Files;

namespace Raft.Actors.Storage;

/// <summary>
/// Detects that a server's directory is a copy. A stale copy has the right identity but lacks votes or entries that the
/// server acknowledged, which breaks Raft's safety guarantees. The <c>origin</c> file records its own creation time and that
/// of the journal file, which both differ in a copy.
/// </summary>
/// <remarks>
/// It cannot detect a file overwritten in place (as by cp), a rolled-back volume snapshot, a copy on a file system without
/// creation times, or a copy that preserves creation times (possible on Windows and macOS).
/// </remarks>
internal sealed class DataOrigin(string directory, string journalFile)
{
    private const string FileName = "origin";
    private const string Unknown = "unknown";

    /// <summary>Reads a file's creation time. Tests replace it to simulate another file system.</summary>
    public Func<string, string?> CreationTimeOf { get; init; } = FileCreationTime.Of;

    /// <summary>Whether a renamed file may inherit the creation time of an earlier file with its new name, as on NTFS.</summary>
    public bool HasTunnelling { get; init; } = OperatingSystem.IsWindows();

    private string Path => System.IO.Path.Combine(directory, FileName);

    private string JournalPath => System.IO.Path.Combine(directory, journalFile);

    /// <summary>Verifies that the recorded creation times match the files.</summary>
    /// <exception cref="RaftConfigurationException">The directory is a copy.</exception>
    public void Check()
    {
        if (!File.Exists(Path))
        {
            return;
        }

        foreach (var line in File.ReadAllLines(Path))
        {
            var fields = line.Split(' ');
            if (fields.Length == 2
                && CreationTimeOf(System.IO.Path.Combine(directory, fields[0])) is { } creationTime
                && fields[1] != Unknown
                && creationTime != fields[1])
            {
                throw new RaftConfigurationException(
                    $"{directory} is a copy: {fields[0]} was created at {creationTime}, "
                    + $"but this server's original was created at {fields[1]}. "
                    + "A copy may lack entries that this server has since acknowledged, and the group could lose "
                    + "them. If the other voters have a leader, move the directory aside and let the server catch up; or, if it "
                    + $"was stopped before it was copied and has not run elsewhere since, remove {Path}");
            }
        }
    }

    /// <summary>
    /// Writes the current creation times to the <c>origin</c> file, which marks this directory as the original rather than a
    /// copy.
    /// </summary>
    public void Record() => Record(CreationTimeOf(JournalPath));

    /// <summary>Renews the record at a start, after <see cref="Check"/> has passed.</summary>
    public void RecordUnlessDiskIsFull()
    {
        try
        {
            Record();
        }
        catch (IOException failure) when (Disks.IsFull(failure))
        {
            // The earlier record is still right, and a new directory gets one at its next start. The node reports the full disk
            // and waits for space, while the application can use the other servers.
        }
    }

    private void Record(string? journal)
    {
        if (HasTunnelling)
        {
            RecordAfterRename(journal);
        }
        else
        {
            AtomicFile.Replace(Path, tempPath => Encoding.UTF8.GetBytes(Content(FileName, tempPath, journal)), isDurable: true);
        }
    }

    /// <summary>
    /// Records the creation time that the <c>origin</c> file has after it is renamed into place. Until that time is known,
    /// the file records the lock file's creation time instead, so that after a crash at any step the original directory is
    /// accepted and a copy is refused.
    /// </summary>
    private void RecordAfterRename(string? journal)
    {
        // Pad with empty lines, so that the in-place write below stays within the file and within one sector.
        var provisional = Content(DirectoryLock.FileName, System.IO.Path.Combine(directory, DirectoryLock.FileName), journal)
            + new string('\n', FileName.Length);
        AtomicFile.Replace(Path, _ => Encoding.UTF8.GetBytes(provisional), isDurable: true);

        // Reset the creation time: one inherited through NTFS tunnelling would also match the `origin` file of an older
        // backup that is restored into this directory.
        File.SetCreationTimeUtc(Path, File.GetLastWriteTimeUtc(Path));
        var content = Content(FileName, Path, journal);
        using var file = File.OpenHandle(Path, FileMode.Open, FileAccess.Write);
        DurableFile.Sync(file, Path);
        RandomAccess.Write(file, Encoding.UTF8.GetBytes(content.PadRight(provisional.Length, '\n')), 0);
        DurableFile.Sync(file, Path);
        RandomAccess.SetLength(file, content.Length);
    }

    private string Content(string name, string path, string? journal) =>
        $"{name} {CreationTimeOf(path) ?? Unknown}\n{journalFile} {journal ?? Unknown}\n";
}
