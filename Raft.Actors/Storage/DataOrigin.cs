using System.Text;
using Raft.Actors.Settings;
using Raft.Actors.Storage.Files;

namespace Raft.Actors.Storage;

/// <summary>
/// Whether a server's directory is the one that the server wrote, and not a copy of it. A copy that is older than the last
/// thing that the server confirmed brings back a voter that has forgotten, which Raft's proofs do not allow, and nothing in it
/// tells: it has the right identity. The file <c>origin</c> says when it was made itself, and when the journal's file was. A
/// copy is made at another time.
/// </summary>
/// <remarks>
/// Not noticed: a file that was overwritten in place (cp onto it), a disk that was set back as a whole (a volume's snapshot),
/// file systems that do not know when a file was made, and copies that preserve creation times (possible on Windows and macOS).
/// </remarks>
internal sealed class DataOrigin(string directory, string journalFile)
{
    private const string FileName = "origin";
    private const string Unknown = "unknown";

    /// <summary>Reads a file's creation time. Tests replace it to simulate another file system.</summary>
    public Func<string, string?> CreationTimeOf { get; init; } = FileBirth.Of;

    /// <summary>Whether a renamed file may inherit the creation time of an earlier file with its new name, as on NTFS.</summary>
    public bool HasTunnelling { get; init; } = OperatingSystem.IsWindows();

    private string Path => System.IO.Path.Combine(directory, FileName);

    private string JournalPath => System.IO.Path.Combine(directory, journalFile);

    /// <exception cref="RaftConfigurationException">The directory is a copy.</exception>
    public void Check()
    {
        if (!File.Exists(Path))
        {
            return;
        }

        foreach (var line in File.ReadAllLines(Path))
        {
            var words = line.Split(' ');
            if (words.Length == 2
                && CreationTimeOf(System.IO.Path.Combine(directory, words[0])) is { } birth
                && words[1] != Unknown
                && birth != words[1])
            {
                throw new RaftConfigurationException(
                    $"{directory} is a copy: {words[0]} was made {birth}, "
                    + $"and the one that this server wrote was made {words[1]}. "
                    + "A copy may lack what this server has confirmed since, and the group would lose it. "
                    + "Start the server with an empty directory, and the group fills it up; "
                    + $"or, if the server was stopped before it was copied and has not run elsewhere since, remove {Path}");
            }
        }
    }

    /// <summary>Says of what is there now that it is the original.</summary>
    public void Record() => Record(CreationTimeOf(JournalPath));

    /// <summary>The same, but whatever file the journal will be is the original too.</summary>
    public void RecordWithoutJournal() => Record(null);

    private void Record(string? journal)
    {
        if (HasTunnelling)
        {
            RecordAfterRename(journal);
        }
        else
        {
            NewFile.Replace(Path, made => Encoding.UTF8.GetBytes(Content(FileName, made, journal)), isDurable: true);
        }
    }

    /// <summary>
    /// Records the creation time that the file has under its final name. Until that is known, the file records the lock file's
    /// creation time instead, so that after a crash at any step the original is accepted and a copy is refused.
    /// </summary>
    private void RecordAfterRename(string? journal)
    {
        // The padding is empty lines. With it, the write in place below stays within the file and within one sector.
        var provisional = Content(DirectoryLock.FileName, System.IO.Path.Combine(directory, DirectoryLock.FileName), journal)
            + new string('\n', FileName.Length);
        NewFile.Replace(Path, _ => Encoding.UTF8.GetBytes(provisional), isDurable: true);

        // An inherited time would also match the `origin` of an older backup that is restored into this directory.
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
