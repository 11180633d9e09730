using Raft.Settings;

namespace Raft.Actors.Storage;

/// <summary>An empty marker file that identifies a server's directory as holding a partition map.</summary>
internal static class GroupKindMarker
{
    /// <summary>Returns the name of the marker file for a kind of partition map. An ordinary group has no marker.</summary>
    public static string NameOf(GroupKind map) => map == GroupKind.FixedMap ? "map-of-fixed-partitions" : "map-of-partitions";

    /// <summary>Returns the kind of group stored in a directory, or null if it has neither a journal nor a marker.</summary>
    public static GroupKind? Detect(string directory)
    {
        if (!Directory.Exists(directory))
        {
            return null;
        }

        if (File.Exists(Path.Combine(directory, NameOf(GroupKind.Map))))
        {
            return GroupKind.Map;
        }

        if (File.Exists(Path.Combine(directory, NameOf(GroupKind.FixedMap))))
        {
            return GroupKind.FixedMap;
        }

        if (JournalDirectory.Has(directory, StorageProvider.Files) || JournalDirectory.Has(directory, StorageProvider.Sqlite))
        {
            return GroupKind.Ordinary;
        }

        return null;
    }

    /// <summary>
    /// Verifies that the server's directory holds the expected kind of group. A state machine of another kind would ignore
    /// the log's entries and then compact them.
    /// </summary>
    /// <exception cref="RaftConfigurationException">The directory holds another kind of group.</exception>
    public static void Require(string root, RaftSettings server)
    {
        if (Detect(Path.Combine(root, server.Group, server.ServerId.Value)) is { } stored && stored != server.Kind)
        {
            throw new RaftConfigurationException(
                $"raft.storage.directory = '{root}': the stored group '{server.Group}' is {stored.Describe()}, but this server "
                + $"runs {server.Kind.Describe()}; give this group another name and copy the data. Move the directory away "
                + "only if it was created by mistake");
        }
    }
}
