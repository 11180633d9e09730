namespace Raft.Actors.Storage.Files;

/// <summary>
/// Tracks the files that an administrative command creates in a stopped server's directory, and assigns them to the user who
/// owns the journal, so that the server can write them.
/// </summary>
/// <param name="directory">The server's directory. Its current content is recorded on construction.</param>
/// <param name="owner">The owner of the journal's files, or null on Windows.</param>
internal sealed class CreatedFileTracker(string directory, FileOwner? owner)
{
    private readonly HashSet<string> _before = [.. ListEntries(directory)];

    /// <summary>Applies the owner to every file and directory created since construction.</summary>
    /// <exception cref="IOException">The file system rejected the change.</exception>
    public void ApplyOwner()
    {
        foreach (var created in ListEntries(directory).Where(path => !_before.Contains(path)))
        {
            owner?.ApplyTo(created);
        }
    }

    private static IEnumerable<string> ListEntries(string directory) =>
        Directory.EnumerateFileSystemEntries(directory, "*", SearchOption.AllDirectories);
}
