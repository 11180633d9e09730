using Raft.Actors.Storage.Files;
using Raft.Actors.Storage.Segments;

namespace Raft.Actors.Storage;

/// <summary>
/// Detects the kind of journal (segment files or SQLite) in a server's directory.
/// </summary>
internal static class JournalDirectory
{
    /// <summary>The file name of a SQLite journal.</summary>
    public const string DatabaseFileName = "journal.db";

    /// <summary>The advice for a setting that no longer leads to the server's journal.</summary>
    public const string Remedy = "Nothing was changed. Set it back, or replace one server at a time "
        + "(docs/operations/maintenance.md, Change the storage provider)";

    /// <summary>Returns the provider that wrote a directory's journal, or null if there is no journal.</summary>
    /// <exception cref="RaftConfigurationException">The directory contains journals of two providers.</exception>
    public static StorageProvider? Detect(string directory)
    {
        if (!Directory.Exists(directory))
        {
            return null;
        }

        if (!Has(directory, StorageProvider.Sqlite))
        {
            return Has(directory, StorageProvider.Files) ? StorageProvider.Files : null;
        }

        if (Has(directory, StorageProvider.Files))
        {
            throw new RaftConfigurationException(
                $"{directory} contains two journals, {DatabaseFileName} and {Segment.Pattern}, and only the one that this server "
                + "wrote last has everything it acknowledged: move the other one aside; if you do not know which and the other "
                + "voters have a leader, move the directory aside and let the server catch up");
        }

        return StorageProvider.Sqlite;
    }

    /// <summary>Returns whether a directory has had a journal, whose files are now missing or in quarantine.</summary>
    /// <inheritdoc cref="Detect" path="/exception"/>
    public static bool HasLostJournal(string directory) => Detect(directory) is null
        && (File.Exists(Path.Combine(directory, ConfirmedMark.FileName))
            || JournalQuarantine.HasJournal(LocalFileSystem.Instance, directory));

    /// <summary>
    /// Refuses a directory of another provider. The server would start an empty journal, and lose its votes and entries.
    /// </summary>
    /// <exception cref="RaftConfigurationException">Another provider wrote the directory.</exception>
    public static void Require(string directory, StorageProvider configured)
    {
        if (Detect(directory) is { } existing && existing != configured)
        {
            throw new RaftConfigurationException(
                $"raft.storage.provider = '{NameOf(configured)}': {directory} contains a journal of the provider "
                + $"'{NameOf(existing)}', which the server would ignore. {Remedy}");
        }

        if (configured != StorageProvider.Postgres && DatabaseMarker.Read(directory) is { } database)
        {
            throw new RaftConfigurationException(
                $"raft.storage.provider = '{NameOf(configured)}': {directory} belongs to a journal of the provider "
                + $"'postgres', in {database}, which the server would ignore. {Remedy}");
        }
    }

    /// <summary>Returns whether the directory contains a journal of the given kind, or the remains of one.</summary>
    public static bool Has(string directory, StorageProvider kind) =>
        FilesOf(directory, kind).Any(static file => !file.EndsWith("-shm", StringComparison.Ordinal));

    /// <summary>Returns the paths of all files of a journal of the given kind.</summary>
    public static IEnumerable<string> FilesOf(string directory, StorageProvider kind) => kind == StorageProvider.Files
        ? Directory.GetFiles(directory, Segment.Pattern)
        : new[] { DatabaseFileName, DatabaseFileName + "-wal", DatabaseFileName + "-shm" }
            .Select(name => Path.Combine(directory, name))
            .Where(File.Exists);

    /// <summary>
    /// Returns the owner of the journal's files, or of the directory if there are none. Returns null on Windows.
    /// </summary>
    public static FileOwner? OwnerIn(string directory) =>
        FilesOf(directory, StorageProvider.Sqlite).Concat(FilesOf(directory, StorageProvider.Files)).Append(directory)
            .Select(FileOwner.Of).First();

    private static string NameOf(StorageProvider provider) => provider.ToString().ToLowerInvariant();
}
