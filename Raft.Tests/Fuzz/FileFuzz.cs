using System.Globalization;
using Raft.Actors.Storage.Files;
using Raft.Actors.Storage.Segments;
using Raft.Backups;
using Raft.Commands.Offline;
using Raft.Tests.Backups;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Fuzz;

/// <summary>
/// Damages a server's files at random and starts from them. Either the start is refused with one of this library's errors and
/// the journal files are unchanged, or the events read are a prefix of those written and include all that are known to be
/// acknowledged. Inspecting the files beforehand must change nothing, and must report a problem exactly when the start is
/// refused.
/// </summary>
internal sealed class FileFuzz(Action<string> report)
{
    private const long MaxAllocatedBytes = 256 * 1024 * 1024;

    private readonly Dictionary<string, int> _outcomes = [];

    /// <summary>The number of runs per outcome.</summary>
    public string Summary =>
        string.Join(
            ", ",
            _outcomes.OrderBy(static outcome => outcome.Key, StringComparer.Ordinal)
                .Select(static outcome => $"{outcome.Key} {outcome.Value}"));

    /// <summary>Runs a number of damage iterations.</summary>
    /// <param name="seed">The seed of the first iteration. Each later iteration increments it.</param>
    /// <param name="count">The number of iterations.</param>
    public async Task RunAsync(int seed, int count)
    {
        var kinds = new List<StoredFiles>();
        foreach (var journal in (StorageProvider[])[StorageProvider.Files, StorageProvider.Sqlite])
        {
            kinds.Add(await StoredFiles.CreateAsync(journal, isStopped: true));
            kinds.Add(await StoredFiles.CreateAsync(journal, isStopped: false));
        }

        kinds.AddRange([kinds[0].InReusedFiles(), kinds[1].InReusedFiles()]);
        var backup = await CreateBackupAsync();
        using var directory = new TemporaryDirectory();
        for (var done = 0; done < count; done++)
        {
            var current = unchecked(seed + done);
            var random = new Random(current);
            var kind = random.Next(kinds.Count + 1);
            var (outcome, description) = kind == kinds.Count
                ? await DamageBackupAsync(random, backup)
                : Run(random, kinds[kind], directory.Path);
            _outcomes[outcome] = _outcomes.GetValueOrDefault(outcome) + 1;
            if (outcome.StartsWith("WRONG", StringComparison.Ordinal))
            {
                report(string.Create(CultureInfo.InvariantCulture, $"seed {current}: {outcome} ({description})"));
            }
        }
    }

    private static (string Outcome, string Description) Run(Random random, StoredFiles kind, string root)
    {
        var (files, affectedFiles, description) = FileDamage.Apply(random, kind.Files);
        if (random.Next(4) == 0)
        {
            var (twice, second, more) = FileDamage.Apply(random, files);
            (files, affectedFiles, description) = (twice, $"{affectedFiles} {second}", $"{description}; {more}");
        }

        description = $"{kind.Name}: {description}";
        StoredFiles.LayOut(root, files);
        var before = GC.GetAllocatedBytesForCurrentThread();
        try
        {
            var inspectionError = Read(kind, root);
            if (!Same(files, StoredFiles.Capture(root)))
            {
                return ("WRONG: inspection changed a file", description);
            }

            var startError = Open(kind, root);
            var isUnchanged = startError is null || SameJournal(files, StoredFiles.Capture(root));
            var rows = ImmutableArray<JournalRow>.Empty;
            startError ??= ReadRows(kind, root, out rows);
            var allocated = GC.GetAllocatedBytesForCurrentThread() - before;
            return (allocated > MaxAllocatedBytes ? $"WRONG: {allocated} bytes were allocated"
                : !isUnchanged ? $"WRONG: a refused start changed a file: {startError}"
                : startError is null && rows.IsEmpty && HasNoJournal(files) ? "starts empty, because no journal file is left"
                : (inspectionError is null) != (startError is null)
                    ? $"WRONG: inspection reported '{inspectionError}', but the start reported '{startError}'"
                : startError is not null ? "refused"
                : Classify(kind, affectedFiles, rows), description);
        }
        catch (Exception unexpected)
        {
            return ($"WRONG: {unexpected.GetType().Name}: {unexpected.Message}", description + unexpected.StackTrace);
        }
    }

    /// <summary>Returns the first problem that <c>inspect</c> finds, or <see langword="null"/> if there is none.</summary>
    private static string? Read(StoredFiles kind, string root)
    {
        try
        {
            using var server = StoppedServer.OpenReadOnly(kind.Settings(root), StoredFiles.Server, StoredFiles.Group);
            var found = server.Read();
            return found.Problems.Select(static problem => problem.Description).Concat(found.Refusals).FirstOrDefault();
        }
        catch (RaftConfigurationException refused)
        {
            return refused.Message;
        }
    }

    /// <summary>
    /// Returns the error that a starting server gets when it opens its storage, or <see langword="null"/> if there is none.
    /// </summary>
    private static string? Open(StoredFiles kind, string root)
    {
        try
        {
            using var storage = RaftStorage.Open(kind.Settings(root), StoredFiles.Server, StoredFiles.Group);
            if (kind.Journal == StorageProvider.Files)
            {
                var (folder, id) = (StoredFiles.Folder(root), $"raft/{StoredFiles.Group}/{StoredFiles.Server}");
                var confirmed = ConfirmedMark.Read(LocalFileSystem.Instance, folder, id);
                SegmentedLog.Open(LocalFileSystem.Instance, folder, id, 64 * 1024, confirmed).Dispose();
            }

            return null;
        }
        catch (Exception refused) when (refused is RaftConfigurationException or InvalidDataException)
        {
            return refused.Message;
        }
    }

    /// <summary>
    /// Reads the journal as a node would after opening its storage. Returns the first problem, or <see langword="null"/> if
    /// there is none.
    /// </summary>
    private static string? ReadRows(StoredFiles kind, string root, out ImmutableArray<JournalRow> rows)
    {
        using var server = StoppedServer.OpenReadOnly(kind.Settings(root), StoredFiles.Server, StoredFiles.Group);
        if (server.Read().Problems is [var problem, ..])
        {
            rows = [];
            return problem.Description;
        }

        using var storage = RaftStorage.OpenExisting(
            kind.Settings(root), StoredFiles.Server, StoredFiles.Group, isReadOnly: true, out var opened);
        rows = [.. opened.ReadJournal()];
        return null;
    }

    private static string Classify(StoredFiles kind, string affectedFiles, ImmutableArray<JournalRow> rows)
    {
        for (var at = 0; at < rows.Length; at++)
        {
            if (at >= kind.Rows.Length
                || rows[at].SequenceNr != kind.Rows[at].SequenceNr
                || !rows[at].Bytes.Span.SequenceEqual(kind.Rows[at].Bytes.Span))
            {
                return $"WRONG: event {rows[at].SequenceNr} at position {at} differs from what was written";
            }
        }

        // If the "confirmed" file, which records the last acknowledged event, is damaged too, lost events cannot be detected.
        var isLossDetectable = !affectedFiles.Contains(ConfirmedMark.FileName, StringComparison.Ordinal);
        return rows.Length < kind.Confirmed
            && isLossDetectable ? $"WRONG: read {rows.Length} events, but {kind.Confirmed} are known to be acknowledged"
            : rows.Length < kind.Rows.Length ? "undetectably truncated"
            : "intact";
    }

    private static async Task<byte[]> CreateBackupAsync()
    {
        var content = new byte[20_000];
        new Random(1).NextBytes(content);
        var bytes = SampleBackups.Of(content);
        await BackupClient.VerifyAsync(new MemoryStream(bytes));
        return bytes;
    }

    private static async Task<(string Outcome, string Description)> DamageBackupAsync(Random random, byte[] original)
    {
        var files = ImmutableSortedDictionary<string, byte[]>.Empty.Add("backup", original);
        var (damaged, _, description) = FileDamage.Apply(random, files);
        try
        {
            var bytes = damaged.GetValueOrDefault("backup", []);
            await BackupClient.VerifyAsync(new MemoryStream(bytes));
            return (
                bytes.AsSpan().SequenceEqual(original) ? "intact" : "WRONG: a damaged backup was accepted",
                description);
        }
        catch (InvalidDataException)
        {
            return ("refused", description);
        }
        catch (Exception unexpected)
        {
            return ($"WRONG: {unexpected.GetType().Name}: {unexpected.Message}", description);
        }
    }

    private static bool Same(ImmutableSortedDictionary<string, byte[]> one, ImmutableSortedDictionary<string, byte[]> other) =>
        one.Count == other.Count
            && one.All(file => other.TryGetValue(file.Key, out var bytes) && bytes.AsSpan().SequenceEqual(file.Value));

    private static bool HasNoJournal(ImmutableSortedDictionary<string, byte[]> files) =>
        !files.Keys.Any(static name => name.StartsWith("journal", StringComparison.Ordinal) && !name.EndsWith(
            "-shm", StringComparison.Ordinal));

    // Ignore the files that SQLite creates when it opens a database, including an empty write-ahead log: they hold no events.
    private static bool SameJournal(
        ImmutableSortedDictionary<string, byte[]> one, ImmutableSortedDictionary<string, byte[]> other)
    {
        return Same(Strip(one), Strip(other));

        static ImmutableSortedDictionary<string, byte[]> Strip(ImmutableSortedDictionary<string, byte[]> files) =>
            files.Where(
                static file => file.Key.StartsWith("journal", StringComparison.Ordinal) && !file.Key.EndsWith(
                    "-shm",
                    StringComparison.Ordinal) && (file.Value.Length > 0 || !file.Key.EndsWith("-wal", StringComparison.Ordinal)))
                .ToImmutableSortedDictionary(StringComparer.Ordinal);
    }
}
