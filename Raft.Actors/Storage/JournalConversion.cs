using Raft.Actors.Storage.Files;
using Raft.Settings;

namespace Raft.Actors.Storage;

/// <summary>
/// Converts the journal in a server's directory between segment files and SQLite. Events keep their sequence numbers, bytes
/// and writer ids, so the server keeps its term, vote, log and identity. Other files are not affected.
/// </summary>
/// <remarks>
/// The new journal is written to the subdirectory <c>converting</c>, synced, and compared with the old one. Renaming that
/// subdirectory to <c>converted-to-…</c> is the commit point. The final step deletes the old files and moves the new ones
/// into place. That step is idempotent, and runs whenever the directory is opened for writing. A crash at any point therefore
/// leaves exactly one complete, authoritative journal.
/// </remarks>
internal static class JournalConversion
{
    private const string Unfinished = "converting";
    private const string Finished = "converted-to-";

    private static readonly JournalKind[] Kinds = [JournalKind.Sql, JournalKind.Segments];

    /// <summary>Writes the new journal and replaces the old one with it.</summary>
    /// <param name="directory">The server's directory, which must be locked.</param>
    /// <param name="kind">The new kind of journal.</param>
    /// <param name="old">The old journal.</param>
    /// <param name="open">Opens the new journal in the given directory.</param>
    /// <exception cref="InvalidDataException">The copy differs from the original.</exception>
    public static void Run(string directory, JournalKind kind, IJournalFiles old, Func<string, IJournalFiles> open)
    {
        var next = Path.Combine(directory, Unfinished);
        Remove(next);
        PrivateFiles.CreateDirectory(next);
        var deletedTo = old.Read().FirstOrDefault() is { } first ? first.SequenceNr - 1 : old.LastSequenceNr();
        using (var target = open(next))
        {
            target.Write(deletedTo, old.Read());
        }

        // Whichever user runs this command, the server must be able to write the files and to complete an interrupted
        // conversion.
        var owner = JournalDirectory.OwnerIn(directory);
        owner?.ApplyTo(next);
        foreach (var file in Directory.GetFiles(next))
        {
            owner?.ApplyTo(file);
            using var written = File.OpenHandle(file, FileMode.Open, FileAccess.ReadWrite);
            DurableFile.Sync(written, file);
        }

        DurableDirectory.Sync(next);
        using (var written = open(next))
        {
            Compare(next, old.Read(), written.Read());
        }

        // Clear the journal's creation time in the `origin` file. Otherwise the new database file would be mistaken for a
        // copy.
        new DataOrigin(directory, JournalDirectory.DatabaseFileName).RecordWithoutJournal();
        Directory.Move(next, PathOf(directory, kind));
        DurableDirectory.Sync(directory);
        Complete(directory);
    }

    /// <summary>Returns whether a conversion was interrupted after its commit point.</summary>
    public static bool NeedsCompletion(string directory) => Kinds.Any(kind => Directory.Exists(PathOf(directory, kind)));

    /// <summary>
    /// Completes a conversion that passed its commit point, or deletes the files of one that did not. The directory must be
    /// locked.
    /// </summary>
    public static void Complete(string directory)
    {
        Remove(Path.Combine(directory, Unfinished));
        foreach (var kind in Kinds)
        {
            var next = PathOf(directory, kind);
            if (!Directory.Exists(next))
            {
                continue;
            }

            var old = kind == JournalKind.Sql ? JournalKind.Segments : JournalKind.Sql;
            foreach (var file in JournalDirectory.FilesOf(directory, old))
            {
                File.Delete(file);
            }

            foreach (var file in Directory.GetFiles(next))
            {
                File.Move(file, Path.Combine(directory, Path.GetFileName(file)));
            }

            // The subdirectory marks the conversion as incomplete, so delete it only after the moves are durable.
            DurableDirectory.Sync(directory);
            Directory.Delete(next);
            DurableDirectory.Sync(directory);
        }
    }

    private static string PathOf(string directory, JournalKind kind) =>
        Path.Combine(directory, Finished + JournalDirectory.NameOf(kind));

    private static void Remove(string directory)
    {
        if (Directory.Exists(directory))
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    private static void Compare(string location, IEnumerable<JournalRow> expected, IEnumerable<JournalRow> actual)
    {
        using var written = actual.GetEnumerator();
        foreach (var row in expected)
        {
            if (!written.MoveNext() || !written.Current.IsSameAs(row))
            {
                throw new InvalidDataException(
                    $"{location} does not contain an identical copy of event {row.SequenceNr}: check the disk");
            }
        }

        if (written.MoveNext())
        {
            throw new InvalidDataException(
                $"{location} contains event {written.Current.SequenceNr}, which is not in the original journal");
        }
    }
}
