using Raft.Actors.Settings;
using Raft.Actors.Storage.Files;
using Raft.Actors.Storage.Segments;

namespace Raft.Actors.Storage;

/// <summary>Which kind of journal a server's directory holds, and which one the server is to go on with.</summary>
internal static class KeptJournal
{
    /// <summary>The database of a journal in SQLite.</summary>
    public const string Database = "journal.db";

    /// <summary>
    /// A server that has a journal of one kind must not begin an empty one of the other: it would forget its votes and its
    /// entries.
    /// </summary>
    /// <param name="directory">The server's directory.</param>
    /// <param name="wanted">The kind that its settings name.</param>
    /// <exception cref="RaftConfigurationException">The directory holds another kind, or both.</exception>
    public static JournalKind Choose(string directory, JournalKind wanted)
    {
        var (hasSql, hasSegments) = (Has(directory, JournalKind.Sql), Has(directory, JournalKind.Segments));
        if (hasSql && hasSegments)
        {
            throw new RaftConfigurationException(
                $"{directory} holds two journals, {Database} and {Segment.Pattern}, and only the one that this server wrote last "
                + "has all that it has confirmed: take the other one away; if you do not know which, empty the directory, and "
                + "the group fills the server up");
        }

        var kept = hasSql ? JournalKind.Sql : hasSegments ? JournalKind.Segments : JournalKind.Auto;
        RaftSettings.Check(
            wanted == JournalKind.Auto || kept == JournalKind.Auto || kept == wanted, "raft.storage.journal", NameOf(wanted),
            $"{directory} holds a journal of the other kind, which the server would forget; set it to auto or {NameOf(kept)}, "
            + $"or convert the journal first (Raft.Host convert --to {NameOf(wanted)})");
        return wanted != JournalKind.Auto ? wanted : kept != JournalKind.Auto ? kept : JournalKind.Segments;
    }

    /// <summary>Whether there is a journal of a kind, or what is left of one.</summary>
    public static bool Has(string directory, JournalKind kind) =>
        FilesOf(directory, kind).Any(static file => !file.EndsWith("-shm", StringComparison.Ordinal));

    /// <summary>All files of a journal of a kind.</summary>
    public static IEnumerable<string> FilesOf(string directory, JournalKind kind) => kind == JournalKind.Segments
        ? Directory.GetFiles(directory, Segment.Pattern)
        : new[] { Database, Database + "-wal", Database + "-shm" }
            .Select(name => Path.Combine(directory, name))
            .Where(File.Exists);

    /// <summary>Whose the journal is, or else the directory; null on Windows.</summary>
    public static FileOwner? OwnerIn(string directory) =>
        FilesOf(directory, JournalKind.Sql).Concat(FilesOf(directory, JournalKind.Segments)).Append(directory)
            .Select(FileOwner.Of).First();

#pragma warning disable CA1308 // The settings write these names in small letters.
    /// <summary>A kind as <c>raft.storage.journal</c> names it.</summary>
    public static string NameOf(JournalKind kind) => kind.ToString().ToLowerInvariant();
#pragma warning restore CA1308
}
