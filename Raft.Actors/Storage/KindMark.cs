using Raft.Actors.Settings;

namespace Raft.Actors.Storage;

/// <summary>An empty file in a server's directory, which says that the directory holds a map of partitions.</summary>
internal static class KindMark
{
    /// <summary>The file's name; an ordinary group has none.</summary>
    public static string NameOf(GroupKind map) => map == GroupKind.FixedMap ? "map-of-fixed-partitions" : "map-of-partitions";

    /// <summary>The kind of a directory's data; null if it has no journal and no mark.</summary>
    public static GroupKind? In(string directory) =>
        !Directory.Exists(directory) ? null
        : File.Exists(Path.Combine(directory, NameOf(GroupKind.Map))) ? GroupKind.Map
        : File.Exists(Path.Combine(directory, NameOf(GroupKind.FixedMap))) ? GroupKind.FixedMap
        : KeptJournal.Has(directory, JournalKind.Segments) || KeptJournal.Has(directory, JournalKind.Sql) ? GroupKind.Ordinary
        : null;

    /// <summary>A state machine of another kind would pass over the log, and compact it.</summary>
    /// <exception cref="RaftConfigurationException">The server's directory holds another kind of group.</exception>
    public static void Require(string root, RaftSettings server)
    {
        if (In(Path.Combine(root, server.Group, server.ServerId.Value)) is { } kept && kept != server.Kind)
        {
            throw new RaftConfigurationException(
                $"raft.storage.directory = '{root}': its '{server.Group}' is {kept.InWords()}, and this server runs "
                + $"{server.Kind.InWords()}; give this one another name, and copy the data. "
                + "Move that directory away only if the start that made it was the mistake");
        }
    }
}
