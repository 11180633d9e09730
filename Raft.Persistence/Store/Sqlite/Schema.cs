namespace Raft.Persistence.Store.Sqlite;

/// <summary>The tables, and the version of their format.</summary>
internal static class Schema
{
    public const string FileName = "entities.db";
    public const int PageBytes = 8192;

    /// <summary>With these settings a checkpoint syncs both files, and a commit syncs none.</summary>
    public const string Syncing = "PRAGMA synchronous = NORMAL; PRAGMA checkpoint_fullfsync = ON;";

    private const int Format = 1;
    private const int ApplicationId = 0x52616674; // "Raft"

    // "garbage" names the entities whose deleted events may still have rows. Manifests and tags are ids of "word".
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

    private static readonly (string Name, string Key)[] Keys =
    [
        ("event", "position"), ("entity", "id"), ("milestone", "entity, number"), ("tagged", "tag, position"),
        ("snapshot", "entity, number"), ("part", "stamp"), ("garbage", "entity"),
    ];

    /// <summary>Makes the tables in an empty database, and checks any other.</summary>
    public static void Prepare(Database database)
    {
        if (database["SELECT count(*) FROM sqlite_schema"].Number() == 0)
        {
            database.Execute($"""
                PRAGMA page_size = {PageBytes};
                PRAGMA journal_mode = WAL;
                BEGIN;
                PRAGMA application_id = {ApplicationId};
                PRAGMA user_version = {Format};
                {RowTables}
                CREATE TABLE word (id INTEGER PRIMARY KEY, text TEXT UNIQUE);
                CREATE TABLE retired (name TEXT, key TEXT);
                CREATE TABLE state (entities, last_position, changes, backup, restored_items, is_restoring, generation, heads_to,
                    backlog, bookmark);
                INSERT INTO state VALUES (0, 0, 0, x'', 0, 0, 0, 0, 0, x'');
                COMMIT;
                """);
        }

        Check(database);
        using var mode = database["PRAGMA journal_mode = WAL"];
        if (!mode.Next() || mode.Text(0) != "wal")
        {
            throw new IOException($"{database.Path} cannot have a write-ahead log. Put it on a local file system.");
        }
    }

    /// <exception cref="InvalidDataException">This software cannot read the file.</exception>
    public static void Check(Database database)
    {
        if (database["PRAGMA application_id"].Number() != ApplicationId)
        {
            throw new InvalidDataException($"{database.Path} is no database of Raft.Persistence. Check the path.");
        }

        if (database["PRAGMA user_version"].Number() is not Format and var format)
        {
            throw new InvalidDataException(
                $"{database.Path} has format {format}, and this software reads {Format}. Run the version that wrote it.");
        }
    }

    /// <summary>Puts empty tables in the place of all. Dropping a table reads all its pages, so the cleaner does that.</summary>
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
