using Raft.Actors.Serialization;
using Raft.Actors.StateMachine;
using Raft.Actors.Storage.Files;

namespace Raft.Persistence.Store.Sqlite;

/// <summary>
/// Upgrades a database of format 1, whose pages have no room for checksums. It copies the live rows into a new file, which
/// rebuilds the indexes and computes the state's hash, and then renames that file. Until then the old file stays valid.
/// </summary>
/// <param name="directory">The state's directory.</param>
/// <param name="limits">The new store's limits.</param>
internal sealed class FormatUpgrade(string directory, StoreLimits limits)
{
    public const string Folder = "upgrade";

    private const int RowWeight = 512;

    private readonly string _path = Path.Combine(directory, Schema.FileName);
    private readonly string _folder = Path.Combine(directory, Folder);

    /// <summary>The approximate size of the rows copied per commit, in bytes.</summary>
    public long BatchWeight { get; init; } = 16 << 20;

    public Func<long> FreeBytes { get; init; } = () => FreeBytesOf(directory);

    private string NewPath => Path.Combine(_folder, Schema.FileName);

    /// <summary>Runs all <see cref="Steps"/>.</summary>
    public void Run() => _ = Steps().LastOrDefault();

    /// <summary>
    /// Upgrades the file if necessary. Each step ends with a commit, from which an interrupted upgrade resumes.
    /// </summary>
    /// <returns>The new file's totals after each step.</returns>
    /// <exception cref="StateDamagedException">The old file's rows are inconsistent.</exception>
    /// <exception cref="IOException">There is not enough disk space for the new file.</exception>
    public IEnumerable<Totals> Steps()
    {
        if (IsNeeded())
        {
            using (var old = new SqliteRows(new Database(_path, isReadOnly: false)))
            {
                old.Database["BEGIN"].Run();
                using var steps = Copy(old).GetEnumerator();
                while (MoveNext(steps))
                {
                    yield return steps.Current;
                }
            }

            Replace();
        }

        DeleteFolder();
    }

    /// <summary>
    /// Returns the free disk space. Windows has no drive for a UNC or device path, so there a full disk surfaces later as a
    /// SQLite error.
    /// </summary>
    private static long FreeBytesOf(string directory) =>
        OperatingSystem.IsWindows() && directory.StartsWith(@"\\", StringComparison.Ordinal)
            ? long.MaxValue
            : new DriveInfo(directory).AvailableFreeSpace;

    /// <summary>
    /// Checkpoints the WAL into the database and deletes it. Fails if another process has the database open.
    /// </summary>
    private static void RemoveWal(string path)
    {
        using var database = new Database(path, isReadOnly: false);
        database.Execute($"{Schema.SyncPragmas} PRAGMA journal_mode = DELETE");
    }

    private bool IsNeeded()
    {
        if (!File.Exists(_path))
        {
            return false;
        }

        using (var database = new Database(_path, isReadOnly: false))
        {
            if (database.HasChecksums)
            {
                return false;
            }

            if (!Schema.IsEmpty(database))
            {
                return Schema.Check(database) < Schema.Format;
            }
        }

        // The database is empty, because the previous release crashed before it created the tables. Start with a new file.
        File.Delete(_path);
        return false;
    }

    private bool MoveNext(IEnumerator<Totals> steps)
    {
        try
        {
            return steps.MoveNext();
        }
        catch (StateDamagedException damage) when (damage.Message.Contains(NewPath, StringComparison.Ordinal))
        {
            // Only the temporary copy is corrupt. Throw a plain I/O error, so that the server does not treat its intact state
            // as damaged.
            steps.Dispose();
            DeleteFolder();
            throw new IOException($"The upgrade of {_path} starts over at the next attempt: {damage.Message}", damage);
        }
        catch (Exception error) when (error is MalformedMessageException or ArgumentException || Database.IsDuplicate(error))
        {
            // Format 1 has no checksums, so damage shows as a value that cannot be decoded, or as a repeated key.
            throw new StateDamagedException($"{_path} is damaged: it has an invalid row ({error.Message})", error);
        }
    }

    private IEnumerable<Totals> Copy(SqliteRows old)
    {
        old.Load();
        var bookmark = StateRow.ReadBookmark(old.Database);
        using var target = OpenTarget(bookmark);
        var needed = old.Bytes - (old.Database["PRAGMA freelist_count"].Scalar() * Schema.PageBytes) - target.Rows.Bytes;
        if (FreeBytes() is var free && free < needed)
        {
            throw new IOException(
                $"The upgrade of {_path} to format {Schema.Format} needs {needed} more bytes for a copy, "
                + $"and the disk has {free}. Free some space, or run the previous version: the file is unchanged.");
        }

        var weight = 0L;
        foreach (var copied in CopyHeads(old, target).Concat(CopyParts(old, target)).Concat(CopyEvents(old, target)))
        {
            if ((weight += copied) >= BatchWeight)
            {
                weight = 0;
                target.Commit(bookmark);
                yield return target.Totals;
            }
        }

        target.Totals = old.Totals;
        target.Commit(bookmark);
        yield return target.Totals;
    }

    /// <summary>
    /// Opens the new database file. Its counters identify the last entity, snapshot part and event copied so far.
    /// </summary>
    private SqliteEventStore OpenTarget(byte[] bookmark)
    {
        Directory.CreateDirectory(_folder);
        var target = new SqliteEventStore(limits);
        try
        {
            if (target.Open(_folder) is var copied && (copied.IsEmpty || copied.Span.SequenceEqual(bookmark)))
            {
                return target;
            }
        }
        catch
        {
            target.Dispose();
            throw;
        }

        // The previous release has modified the old file since the upgrade was interrupted, so the partial copy is outdated.
        target.Dispose();
        DeleteFolder();
        return OpenTarget(bookmark);
    }

    private IEnumerable<long> CopyHeads(SqliteRows old, SqliteEventStore target)
    {
        foreach (var head in old.Heads(target.Totals.Entities))
        {
            Require(head.Id == target.Totals.Entities + 1 && head.Last <= old.Totals.LastPosition, "entity", head.Id);
            target.Put(null, head);
            foreach (var snapshot in old.Snapshots(head.Id, 0, long.MaxValue))
            {
                target.Add(snapshot);
            }

            target.Totals = target.Totals with { Entities = head.Id };
            yield return RowWeight;
        }

        Require(target.Totals.Entities == old.Totals.Entities, "entity", old.Totals.Entities);
    }

    private IEnumerable<long> CopyParts(SqliteRows old, SqliteEventStore target)
    {
        foreach (var part in old.Parts(target.Totals.Changes))
        {
            Require(part.Stamp > target.Totals.Changes && part.Stamp <= old.Totals.Changes, "snapshot part", part.Stamp);
            target.Add(part);
            target.Totals = target.Totals with { Changes = part.Stamp };
            yield return RowWeight + part.Bytes.Length;
        }
    }

    private IEnumerable<long> CopyEvents(SqliteRows old, SqliteEventStore target)
    {
        // The last event of each entity copied in this run. Links to deleted events and to events copied by an earlier run
        // are not checked.
        var newest = new (long Position, long Number)[old.Totals.Entities + 1];
        var resumedAt = target.Totals.LastPosition;
        foreach (var row in old.Events(null, resumedAt).Select(static found => found.Row).OfType<EventRow>())
        {
            var isInRange = row.Position > Math.Max(target.Totals.LastPosition, row.Previous)
                && row.Position <= old.Totals.LastPosition && row.Entity > 0 && row.Entity < newest.Length;
            Require(isInRange && Follows(row, newest[row.Entity]), "event", row.Position);
            newest[row.Entity] = (row.Position, row.Data.Number);
            target.Add(row);
            target.Totals = target.Totals with { LastPosition = row.Position };
            yield return EventRow.WeightOf(row.Data);
        }

        foreach (var head in old.Heads(0))
        {
            var last = newest[head.Id];
            Require(last == default || (last.Position == head.Last && last.Number <= head.Highest), "entity", head.Id);
        }

        bool Follows(EventRow row, (long Position, long Number) before) => before == default
            ? row.Previous <= resumedAt || old.HeadOf(row.Entity).DeletedTo > 0
            : row.Previous == before.Position && row.Data.Number > before.Number;
    }

    private void Require(bool isConsistent, string row, long key)
    {
        if (!isConsistent)
        {
            throw new StateDamagedException($"{_path} is damaged: {row} {key} contradicts the other rows.");
        }
    }

    private void Replace()
    {
        RemoveWal(NewPath);
        RemoveWal(_path);
        using (var file = File.OpenHandle(NewPath, FileMode.Open, FileAccess.ReadWrite))
        {
            DurableFile.Sync(file, NewPath);
        }

        // Fsync the directory first, so that a power failure cannot leave the old WAL next to the new file.
        DurableDirectory.Sync(directory);
        File.Move(NewPath, _path, overwrite: true);
        DurableDirectory.Sync(directory);
    }

    private void DeleteFolder()
    {
        if (Directory.Exists(_folder))
        {
            Directory.Delete(_folder, recursive: true);
        }
    }
}
