using Raft.Actors.Storage.Files;
using Raft.Actors.Storage.Segments;
using Raft.Settings;

namespace Raft.Actors.Storage;

/// <summary>
/// Detects the kind of journal (segment files or SQLite) in a server's directory, and selects the kind to use.
/// </summary>
internal static class JournalDirectory
{
    /// <summary>The file name of a SQLite journal.</summary>
    public const string DatabaseFileName = "journal.db";

    /// <summary>
    /// Selects the journal kind. A server with a journal of one kind must not start an empty journal of another, because it
    /// would lose its votes and entries.
    /// </summary>
    /// <param name="directory">The server's directory.</param>
    /// <param name="configured">The configured kind.</param>
    /// <exception cref="RaftConfigurationException">
    /// The directory contains a journal of another kind, or of both kinds.
    /// </exception>
    public static JournalKind Choose(string directory, JournalKind configured)
    {
        var hasSql = Has(directory, JournalKind.Sql);
        var hasSegments = Has(directory, JournalKind.Segments);
        if (hasSql && hasSegments)
        {
            throw new RaftConfigurationException(
                $"{directory} contains two journals, {DatabaseFileName} and {Segment.Pattern}, and only the one that this server "
                + "wrote last has everything it acknowledged: move the other one aside; if you do not know which and the other "
                + "voters have a leader, move the directory aside and let the server catch up");
        }

        var existing = hasSql ? JournalKind.Sql : hasSegments ? JournalKind.Segments : JournalKind.Auto;
        RaftSettings.Check(
            configured == JournalKind.Auto || existing == JournalKind.Auto || existing == configured,
            "raft.storage.journal", NameOf(configured),
            $"{directory} contains a journal of the other kind, which the server would ignore; set it to auto or "
            + $"{NameOf(existing)}, or convert the journal first (Raft.Host convert --to {NameOf(configured)})");
        if (configured != JournalKind.Auto)
        {
            return configured;
        }

        if (existing != JournalKind.Auto)
        {
            return existing;
        }

        return JournalKind.Segments;
    }

    /// <summary>Returns whether the directory contains a journal of the given kind, or the remains of one.</summary>
    public static bool Has(string directory, JournalKind kind) =>
        FilesOf(directory, kind).Any(static file => !file.EndsWith("-shm", StringComparison.Ordinal));

    /// <summary>Returns the paths of all files of a journal of the given kind.</summary>
    public static IEnumerable<string> FilesOf(string directory, JournalKind kind) => kind == JournalKind.Segments
        ? Directory.GetFiles(directory, Segment.Pattern)
        : new[] { DatabaseFileName, DatabaseFileName + "-wal", DatabaseFileName + "-shm" }
            .Select(name => Path.Combine(directory, name))
            .Where(File.Exists);

    /// <summary>
    /// Returns the owner of the journal's files, or of the directory if there are none. Returns null on Windows.
    /// </summary>
    public static FileOwner? OwnerIn(string directory) =>
        FilesOf(directory, JournalKind.Sql).Concat(FilesOf(directory, JournalKind.Segments)).Append(directory)
            .Select(FileOwner.Of).First();

#pragma warning disable CA1308 // Setting values are lowercase.
    /// <summary>Returns the name of a journal kind as it is written in <c>raft.storage.journal</c>.</summary>
    public static string NameOf(JournalKind kind) => kind.ToString().ToLowerInvariant();
#pragma warning restore CA1308
}
