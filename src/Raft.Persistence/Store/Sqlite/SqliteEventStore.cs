using Raft.Actors.Storage.Files;
using Raft.Persistence.Store.Sqlite.Checksums;

namespace Raft.Persistence.Store.Sqlite;

/// <summary>
/// An <see cref="IEventStore"/> in a single SQLite file, with one writing connection and a pool of read-only connections.
/// </summary>
internal sealed class SqliteEventStore(StoreLimits limits) : IEventStore
{
    // Caps the cleanup per commit. Cleanup is proportional to new events, and the commit of a state transfer can add
    // gigabytes.
    private const long MaxCleaning = 32 << 20;

    // The work of one step of ReleaseSpace. It bounds the WAL, which grows on a disk that is nearly full.
    private const int ReleaseStepBytes = 2 << 20;

    private SqliteRows _rows = null!;
    private WriteAheadLog _wal = null!;
    private ReaderPool _readers = null!;
    private Cleaner _cleaner = null!;
    private IDisposable[] _watches = [];
    private bool _isWriting;
    private long _addedWeight;

    public IEventRows Rows
    {
        get
        {
            _wal.ThrowIfDamaged();
            return _rows;
        }
    }

    public Totals Totals
    {
        get => _rows.Totals;
        set => _rows.State = _rows.State with { Totals = value };
    }

    public ReadOnlyMemory<byte> Open(string directory)
    {
        directory = Path.GetFullPath(directory);
        var path = Path.Combine(directory, Schema.FileName);
        Schema.ThrowIfTruncated(path);
        if (!File.Exists(path))
        {
            // SQLite would create a file that everybody can read. Its other files get this one's permissions.
            PrivateFiles.Create(path).Dispose();
        }

        var database = new Database(path, isReadOnly: false);
        _rows = new SqliteRows(database);
        database.Execute($"{Schema.SyncPragmas} PRAGMA cache_size = -32768; PRAGMA temp_store = MEMORY");
        database.Execute($"PRAGMA secure_delete = ON; PRAGMA max_page_count = {UnusedSpace.MaxPages}");
        Schema.Prepare(database);

        // The first read triggers WAL recovery. Verify the WAL before loading any rows, because a truncated WAL would yield
        // pages from different commits.
        var bookmark = StateRow.ReadBookmark(database);
        database.VerifyWal();
        _rows.Load();
        _wal = new WriteAheadLog(database, limits.WriteAheadLog);
        _readers = new ReaderPool(database.Path);
        _cleaner = new Cleaner(_rows);

        // The WAL file may be new, and an fsync of the file does not make its directory entry durable.
        DurableDirectory.Sync(directory);
        _watches = [FilesInUse.Add(path), FilesInUse.Add($"{path}-wal")];
        return bookmark;
    }

    public void Commit(ReadOnlyMemory<byte> bookmark)
    {
        var database = EnsureTransaction();
        _cleaner.Clean(Math.Min(MaxCleaning, limits.Cleaning + (limits.CleaningFactor * _addedWeight)));
        var state = _rows.State with { Backlog = _rows.State.Backlog + _addedWeight };
        if (state.Backlog > limits.Backlog || _rows.Recent.Bytes > limits.RecentHeads)
        {
            _rows.Recent.FlushTo(database);
        }

        _rows.State = _rows.Recent.Bytes == 0 ? state with { HeadsTo = Totals.LastPosition, Backlog = 0 } : state;
        _rows.State.Write(database, bookmark.Span);
        database.CommitWrite();
        _isWriting = false;
        _addedWeight = 0;
        _wal.CheckpointIfNeeded();
    }

    public void Rollback()
    {
        // After some errors, SQLite has already rolled back automatically.
        if (_rows.Database.IsInTransaction)
        {
            _rows.Database["ROLLBACK"].Run();
        }

        _isWriting = false;
        _addedWeight = 0;
        _rows.Load();
        _wal.CheckpointIfNeeded();
    }

    /// <summary>Leaves all commits in the WAL, because the files are about to be deleted.</summary>
    public void StopCheckpoints()
    {
        _wal.StopCheckpoints();
        _rows.Database.SkipCheckpointOnClose();
    }

    public void Sync() => _wal.Sync();

    public IEnumerable<long> Scrub() => Scrubber.Scrub(_rows.Database.Path);

    public bool ReleaseSpace()
    {
        if (_isWriting)
        {
            throw new InvalidOperationException("The entity store has uncommitted changes. Commit before releasing space.");
        }

        // The file shrinks only at a checkpoint. While a backup or a transfer blocks that, more steps would only grow the WAL.
        if (!_wal.TryTruncate())
        {
            return false;
        }

        // A file that was created without auto_vacuum cannot shrink.
        var hasFreePages = _rows.Database["PRAGMA freelist_count"].Scalar() > 0
            && _rows.Database["PRAGMA auto_vacuum"].Scalar() > 0;
        var hasGarbage = _cleaner.HasWork;
        if (!hasGarbage && !hasFreePages)
        {
            return false;
        }

        var database = EnsureTransaction();
        if (hasGarbage)
        {
            // Remove rows first, so that no page is moved only to be freed later.
            _cleaner.Clean(ReleaseStepBytes);
        }
        else
        {
            database.Execute($"PRAGMA incremental_vacuum({ReleaseStepBytes / Schema.PageBytes})");
        }

        Commit(StateRow.ReadBookmark(database));
        return true;
    }

    public bool EraseDeleted()
    {
        if (_cleaner.HasWork)
        {
            var database = EnsureTransaction();
            _cleaner.Clean(ReleaseStepBytes);
            Commit(StateRow.ReadBookmark(database));
        }

        if (_cleaner.HasWork || !_wal.TryTruncate())
        {
            return false;
        }

        // Cached pages still have what the checkpoint has cleared, and the next write would bring it back.
        _rows.Database.Execute("PRAGMA shrink_memory");
        _wal.Sync();
        return true;
    }

    public void Clear()
    {
        if (Totals.Entities > 0)
        {
            Schema.Retire(EnsureTransaction(), _rows.State.Generation);
        }

        _rows.State = new StateRow(default, _rows.State.Generation + 1, 0, 0, 0);
        _rows.Recent = new RecentHeads();
    }

    public void Put(EntityHead? before, EntityHead head)
    {
        const string Insert = "INSERT INTO entity VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)";
        const string Update = """
            UPDATE entity SET last = ?3, highest = ?4, stretch = ?5, deleted_to = ?6, changed = ?7, revision = ?8,
                last_change = ?9, unfinished = ?10, next_part = ?11, imported_to = ?12, has_written = ?13
            WHERE id = ?1
            """;
        EnsureTransaction()[before is null ? Insert : Update]
            .With(head.Id).With(head.Name).With(head.Last).With(head.Highest).With(head.Stretch).With(head.DeletedTo)
            .With(head.Changed).With(head.Revision).With(head.LastChange).With(head.Unfinished).With(head.NextPart)
            .With(head.ImportedTo).With(head.HasWritten).Run();
        _rows.Recent.Remove(head.Name);
        _rows.ChangeHash(RowHash.Of(head), before is null ? 0 : RowHash.Of(before));
        if (before is not null && head.DeletedTo > before.DeletedTo)
        {
            _cleaner.Schedule(before, head);
        }
    }

    public void Advance(EntityHead before, EntityHead head)
    {
        _rows.Recent.Put(head);
        _rows.ChangeHash(RowHash.OfProgress(head), RowHash.OfProgress(before));
    }

    public void Add(EventRow row)
    {
        var database = EnsureTransaction();
        var strings = _rows.Strings;
        var data = row.Data;
        using var insert = database["INSERT INTO event VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)"];
        insert.With(row.Position).With(row.Previous).With(row.Entity).With(data.Number).With(row.Stretch)
            .With(strings.Pack(data.Tags)).With(data.Timestamp);
        (AsGuid(row.Writer) is { } writer ? insert.With(writer) : insert.With(row.Writer))
            .With(data.Serializer).With(strings.FindOrAdd(data.SerializerManifest)).With(strings.FindOrAdd(data.AdapterManifest))
            .With(data.Payload.Span).Next();
        foreach (var tag in data.Tags)
        {
            database["INSERT OR IGNORE INTO tagged VALUES (?, ?)"].With(strings.FindOrAdd(tag)).With(row.Position).Run();
        }

        if (row.Stretch == 0)
        {
            database["INSERT INTO milestone VALUES (?, ?, ?)"].With(row.Entity).With(data.Number).With(row.Position).Run();
        }

        _addedWeight += EventRow.WeightOf(data);
        _rows.ChangeHash(added: RowHash.Of(row));
    }

    public void Add(SnapshotRow row)
    {
        using var insert = EnsureTransaction()["INSERT INTO snapshot VALUES (?, ?, ?, ?, ?, ?, ?)"];
        insert.With(row.Entity).With(row.Header.Number).With(row.Stamp).With(row.Header.Timestamp).With(row.Header.Serializer)
            .With(_rows.Strings.FindOrAdd(row.Header.Manifest)).With(row.Header.Parts).Next();
        _rows.ChangeHash(added: RowHash.Of(row));
    }

    public void Add(PartRow row)
    {
        EnsureTransaction()["INSERT INTO part VALUES (?, ?, ?, ?)"]
            .With(row.Stamp).With(row.Snapshot).With(row.Part).With(row.Bytes.Span).Run();
        _rows.ChangeHash(added: RowHash.Of(row));
    }

    public void Remove(SnapshotRow row)
    {
        EnsureTransaction()["DELETE FROM snapshot WHERE entity = ? AND number = ?"]
            .With(row.Entity)
            .With(row.Header.Number)
            .Run();
        _rows.ChangeHash(removed: RowHash.Of(row));
        RemoveParts(row.Stamp);
    }

    public void RemoveParts(long snapshot)
    {
        var database = EnsureTransaction();
        foreach (var part in _rows.PartsOf(snapshot))
        {
            _rows.ChangeHash(removed: RowHash.Of(part));
        }

        database["DELETE FROM part WHERE snapshot = ?"].With(snapshot).Run();
    }

    public EventView TakeView()
    {
        _wal.ThrowIfDamaged();
        return _isWriting
            ? throw new InvalidOperationException("The entity store has uncommitted changes. Commit before opening a view.")
            : _readers.TakeLong(_rows.Recent.Copy());
    }

    public Func<EventView> PrepareView(string? entity)
    {
        var head = entity is null ? null : _rows.Recent.Find(entity);
        var generation = _rows.State.Generation;
        return () => _readers.TakeShort(head, generation);
    }

    public void Dispose()
    {
        Array.ForEach(_watches, static watch => watch.Dispose());

        // These fields are null if Open failed before assigning them.
        _readers?.Dispose();
        _wal?.Dispose();
        _rows?.Dispose();
    }

    /// <summary>
    /// Parses a writer ID as a GUID, which takes 16 bytes instead of 36. Returns null unless the ID is in Akka's canonical
    /// form, so that any other ID is stored as a string.
    /// </summary>
    private static Guid? AsGuid(string writer)
    {
        Span<char> formatted = stackalloc char[36];
        return Guid.TryParseExact(writer, "D", out var id) && id.TryFormat(formatted, out _) && formatted.SequenceEqual(writer)
            ? id
            : null;
    }

    private Database EnsureTransaction()
    {
        _wal.ThrowIfDamaged();
        if (!_isWriting)
        {
            _rows.Database.BeginWrite();
            _isWriting = true;
        }
        else if (!_rows.Database.IsInTransaction)
        {
            throw new IOException($"{_rows.Database.Path}: SQLite rolled back the open transaction after an error.");
        }

        return _rows.Database;
    }
}
