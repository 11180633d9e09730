using System.Text;
using Raft.Actors.Storage.Files;

namespace Raft.Actors.Storage;

/// <summary>
/// A file in a server's directory that names the PostgreSQL schema with its journal. A server that looked anywhere else would
/// start empty, and if all servers did, they would bootstrap a second group that looks healthy.
/// </summary>
internal static class DatabaseMarker
{
    private const string FileName = "database";

    /// <summary>Returns the recorded location, or null if the directory has none.</summary>
    public static string? Read(string directory)
    {
        var path = Path.Combine(directory, FileName);
        return File.Exists(path) ? File.ReadAllText(path).TrimEnd() : null;
    }

    /// <summary>Verifies that the server's directory records this location or none, and returns whether it records one.</summary>
    /// <exception cref="RaftConfigurationException">The directory records another location, or is unreadable.</exception>
    public static bool Verify(RaftStorageSettings settings, string group, ServerId server, string location)
    {
        var directory = Path.Combine(settings.Directory, group, server.Value);
        var recorded = DirectoryStorage.OpenChecked(settings, group, server, () => Read(directory));
        if (recorded is not null && recorded != location)
        {
            throw new RaftConfigurationException(
                $"raft.storage.connection-string: it leads to {location}, but server {server} of group {group} keeps its "
                + $"journal in {recorded}. {JournalDirectory.Remedy}. If both are the same journal, as after a failover of the "
                + $"database that lost no write, delete {Path.Combine(directory, FileName)}");
        }

        return recorded is not null;
    }

    /// <summary>Durably records the location. Call it before the server writes to its journal.</summary>
    /// <exception cref="RaftConfigurationException">The directory is not writable.</exception>
    public static void Write(RaftStorageSettings settings, string group, ServerId server, string location) =>
        DirectoryStorage.OpenChecked(settings, group, server, () =>
        {
            var directory = DurableDirectory.Create(Path.GetFullPath(settings.Directory), group, server.Value);
            AtomicFile.Replace(Path.Combine(directory, FileName), _ => Encoding.UTF8.GetBytes($"{location}\n"), isDurable: true);
            return directory;
        });
}
