using Raft.Actors.Protocol.Stored;
using Raft.Persistence.Store.Sqlite.Checksums;

namespace Raft.Persistence.Store.Sqlite;

/// <summary>The SQLite schema of the entity store, and its format version.</summary>
internal static class Schema
{
    public const string FileName = "entities.db";
    public const int PageBytes = PageTrailer.PageBytes;

    /// <summary>The format version.</summary>
    public static int Format => StoredFormats.EntityDatabase.Written;

    /// <summary>Pragmas with which a checkpoint fsyncs the database and the WAL, and a commit fsyncs neither.</summary>
    public const string SyncPragmas = "PRAGMA synchronous = NORMAL; PRAGMA checkpoint_fullfsync = ON;";

    // "Raft" in ASCII.
    private const int ApplicationId = 0x52616674;

    // The "garbage" table lists the entities whose deleted events may still have rows. Manifests and tags are stored as IDs
    // into the "word" table.
    private const string RowTables = """
        CREATE TABLE event (position INTEGER PRIMARY KEY, previous, entity INTEGER, number, stretch, tags, time, writer,
            serializer, serializer_manifest, adapter_manifest, payload);
        CREATE TABLE entity (id INTEGER PRIMARY KEY, name TEXT UNIQUE, last, highest, stretch, deleted_to, changed, revision,
            last_change, unfinished, next_part, imported_to, has_written);
        CREATE TABLE milestone (entity, number, position, PRIMARY KEY (entity, number)) WITHOUT ROWID;
        CREATE TABLE tagged (tag, position INTEGER, PRIMARY KEY (tag, position)) WITHOUT ROWID;
        CREATE TABLE snapshot (entity, number, stamp, time, serializer, manifest, parts, PRIMARY KEY (entity, number))
            WITHOUT ROWID;
        CREATE TABLE part (stamp INTEGER PRIMARY KEY, snapshot, part, bytes, UNIQUE (snapshot, part));
        CREATE TABLE garbage (entity INTEGER PRIMARY KEY, deleted_to);
        """;

    public static readonly (string Name, string Key)[] Keys =
    [
        ("event", "position"), ("entity", "id"), ("milestone", "entity, number"), ("tagged", "tag, position"),
        ("snapshot", "entity, number"), ("part", "stamp"), ("garbage", "entity"),
    ];

    private static bool IsEmpty(Database database) => database["SELECT count(*) FROM sqlite_schema"].Scalar() == 0;

    /// <summary>
    /// Rejects a database file that was truncated to zero length. Call it before SQLite opens the file, because SQLite would
    /// treat an empty file as a new database and delete its WAL.
    /// </summary>
    /// <exception cref="StateDamagedException">The file was truncated.</exception>
    public static void ThrowIfTruncated(string path)
    {
        // SQLite also treats a one-byte file as empty. If the checkpoint progress file exists, the database was fsynced
        // earlier and cannot legitimately be empty.
        if (new FileInfo(path) is { Exists: true, Length: <= 1 } && File.Exists(path + CheckpointMark.Suffix))
        {
            throw new StateDamagedException($"{path} is damaged: it is empty, although a checkpoint has written to it.");
        }
    }

    /// <summary>Creates the tables in an empty database, verifies the format, and enables WAL mode.</summary>
    public static void Prepare(Database database)
    {
        if (IsEmpty(database))
        {
            // WAL mode is enabled afterwards, so that the database file's own header records the format from the start.
            database.Execute($"""
                PRAGMA page_size = {PageBytes};
                PRAGMA auto_vacuum = INCREMENTAL;
                BEGIN;
                PRAGMA application_id = {ApplicationId};
                PRAGMA user_version = {Format};
                {RowTables}
                CREATE TABLE word (id INTEGER PRIMARY KEY, text TEXT UNIQUE);
                CREATE TABLE retired (name TEXT, key TEXT);
                CREATE TABLE state (entities, last_position, changes, generation, heads_to, backlog, bookmark, hash, gaps);
                INSERT INTO state VALUES (0, 0, 0, 0, 0, 0, x'', 0, x'00000000');
                COMMIT;
                """);
        }

        Check(database);
        using var mode = database["PRAGMA journal_mode = WAL"];
        if (!mode.Next() || mode.Text(0) != "wal" || mode.Next())
        {
            throw new IOException($"{database.Path} does not support a write-ahead log. Put it on a local file system.");
        }
    }

    /// <summary>Verifies that the database belongs to Raft.Persistence and has a supported format.</summary>
    /// <exception cref="InvalidDataException">This version of the software cannot read the file.</exception>
    private static void Check(Database database)
    {
        if (database["PRAGMA application_id"].Scalar() != ApplicationId)
        {
            throw new InvalidDataException($"{database.Path} is not a Raft.Persistence database. Check the path.");
        }

        var format = database["PRAGMA user_version"].Scalar() ?? 0;
        if (format != Format)
        {
            throw new InvalidDataException(
                $"{database.Path} has format {format}, but this version reads only format {Format}. Run the version "
                    + "that wrote it.");
        }
    }

    /// <summary>
    /// Renames all row tables and creates empty ones. Dropping a table reads all of its pages, so the <see cref="Cleaner"/>
    /// drops the old tables incrementally.
    /// </summary>
    public static void Retire(Database database, long generation)
    {
        foreach (var (name, key) in Keys)
        {
            database.Execute($"""
                ALTER TABLE {name} RENAME TO {name}_{generation};
                INSERT INTO retired VALUES ('{name}_{generation}', '{key}');
                """);
        }

        database.Execute(RowTables);
    }
}
