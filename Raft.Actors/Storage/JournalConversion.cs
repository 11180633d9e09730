using Raft.Actors.Storage.Files;

namespace Raft.Actors.Storage;

/// <summary>
/// Turns the journal in a server's directory into one of another kind. The events keep their numbers, bytes and writers, and so
/// the server keeps its term, vote, log and identity. The rest of the directory stays as it is.
/// </summary>
/// <remarks>
/// The new journal is written into the directory <c>converting</c>, synced, and compared with the old one. Then that directory
/// is renamed to <c>converted-to-…</c>: until then the old journal counts, and from then on the new one. The last step removes
/// the old files and moves the new ones to their place. It can be repeated, and a process that opens the directory to write does
/// it first. So a crash at any moment leaves one whole journal, and it is clear which.
/// </remarks>
internal static class JournalConversion
{
    private const string Unfinished = "converting";
    private const string Finished = "converted-to-";

    private static readonly JournalKind[] Kinds = [JournalKind.Sql, JournalKind.Segments];

    /// <summary>Writes the new journal, and puts it in the place of the old one.</summary>
    /// <param name="directory">The server's directory, which is locked.</param>
    /// <param name="kind">The new kind of journal.</param>
    /// <param name="old">The old journal.</param>
    /// <param name="open">The new one, in the directory that it is given.</param>
    /// <exception cref="InvalidDataException">The copy differs from the original.</exception>
    public static void Run(string directory, JournalKind kind, IJournalFiles old, Func<string, IJournalFiles> open)
    {
        var next = Path.Combine(directory, Unfinished);
        Remove(next);
        Directory.CreateDirectory(next);
        var deletedTo = old.Read().FirstOrDefault() is { } first ? first.SequenceNr - 1 : old.LastSequenceNr();
        using (var made = open(next))
        {
            made.Write(deletedTo, old.Read());
        }

        // The server must be able to write it, and to complete what is interrupted here, whoever runs this.
        var owner = KeptJournal.OwnerIn(directory);
        owner?.GiveTo(next);
        foreach (var file in Directory.GetFiles(next))
        {
            owner?.GiveTo(file);
            using var written = File.OpenHandle(file, FileMode.Open, FileAccess.ReadWrite);
            DurableFile.Sync(written, file);
        }

        DurableDirectory.Sync(next);
        using (var written = open(next))
        {
            Compare(next, old.Read(), written.Read());
        }

        // The new database is not the file that `origin` knows.
        new DataOrigin(directory, KeptJournal.Database).RecordWithoutJournal();
        Directory.Move(next, PathOf(directory, kind));
        DurableDirectory.Sync(directory);
        Complete(directory);
    }

    /// <summary>Whether a conversion was interrupted after the new journal had become the one that counts.</summary>
    public static bool IsToBeCompleted(string directory) => Kinds.Any(kind => Directory.Exists(PathOf(directory, kind)));

    /// <summary>Completes an interrupted conversion, or takes away what it has left. The directory is locked.</summary>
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
            foreach (var file in KeptJournal.FilesOf(directory, old))
            {
                File.Delete(file);
            }

            foreach (var file in Directory.GetFiles(next))
            {
                File.Move(file, Path.Combine(directory, Path.GetFileName(file)));
            }

            // It says that there is something to do until all of that has reached the disk.
            DurableDirectory.Sync(directory);
            Directory.Delete(next);
            DurableDirectory.Sync(directory);
        }
    }

    private static string PathOf(string directory, JournalKind kind) =>
        Path.Combine(directory, Finished + KeptJournal.NameOf(kind));

    private static void Remove(string directory)
    {
        if (Directory.Exists(directory))
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    private static void Compare(string place, IEnumerable<JournalRow> wanted, IEnumerable<JournalRow> found)
    {
        using var written = found.GetEnumerator();
        foreach (var row in wanted)
        {
            if (!written.MoveNext() || !written.Current.IsSameAs(row))
            {
                throw new InvalidDataException($"{place} does not hold event {row.SequenceNr} as it was: look at the disk");
            }
        }

        if (written.MoveNext())
        {
            throw new InvalidDataException($"{place} holds event {written.Current.SequenceNr}, which nobody wrote");
        }
    }
}
