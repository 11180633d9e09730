using System.Text;
using Raft.Actors.Storage.Files;

namespace Raft.Actors.Storage;

/// <summary>Stores the names of the groups that a server has run.</summary>
internal interface IGroupList
{
    /// <exception cref="IOException">The list exists, but cannot be read.</exception>
    IReadOnlyCollection<string> Read();

    /// <summary>Replaces the list durably.</summary>
    /// <exception cref="IOException">The list cannot be written.</exception>
    void Write(IEnumerable<string> groups);
}

/// <summary>
/// The file <c>groups</c> in a server's directory, with one name in each line, and a line <c>NAME/served</c> for each group that
/// has stopped waiting. Every group's directory has a copy, so the list lasts exactly as long as the data that would let a
/// missing group pass for an added one.
/// </summary>
internal sealed class GroupList(string directory) : IGroupList
{
    public const string FileName = "groups";

    private string Path => System.IO.Path.Combine(directory, FileName);

    public IReadOnlyCollection<string> Read() => File.Exists(Path) ? File.ReadAllLines(Path) : [];

    public void Write(IEnumerable<string> groups) => AtomicFile.Replace(
        Path, _ => Encoding.UTF8.GetBytes(string.Concat(groups.Select(static group => $"{group}\n"))), isDurable: true);
}
