using Akka.Configuration;
using Raft.Actors.Settings;

namespace Raft.Actors.Storage;

/// <summary>Where the journals and snapshots of a process are kept.</summary>
public enum StorageProvider : byte
{
    /// <summary>
    /// Files in a directory of the server's own. Data that such a directory already holds in SQLite stay there.
    /// </summary>
    Files = 0,

    /// <summary>The same, with the snapshots in SQLite. Needs the package Raft.Sql.</summary>
    Sqlite = 1,

    /// <summary>Tables of a PostgreSQL database. Needs the package Raft.Sql.</summary>
    Postgres = 2,
}

/// <summary>The kind of journal.</summary>
public enum JournalKind : byte
{
    /// <summary>
    /// The kind that the server has already. A server that has nothing yet begins with <see cref="Segments"/>, and with
    /// <see cref="Sql"/> if its provider is PostgreSQL.
    /// </summary>
    Auto = 0,

    /// <summary>
    /// Akka.Persistence.Sql: in PostgreSQL if that is the provider, and otherwise in SQLite, which then has the snapshots too.
    /// Needs the package Raft.Sql.
    /// </summary>
    Sql = 1,

    /// <summary>Append-only files of the library's own, about as fast as the disk.</summary>
    Segments = 2,
}

/// <summary><c>raft.storage</c>: where the journals and snapshots of a process are kept.</summary>
public sealed record RaftStorageSettings
{
    /// <summary><c>raft.storage.provider</c>.</summary>
    public StorageProvider Provider { get; init; }

    /// <summary><c>raft.storage.journal</c>; <see cref="JournalKind.Auto"/> by default.</summary>
    public JournalKind Journal { get; init; }

    /// <summary><c>raft.storage.segment-size</c>, in bytes: 64 KiB to 1 GiB.</summary>
    public long SegmentSize { get; init; } = 16 * 1024 * 1024;

    /// <summary>
    /// <c>raft.storage.directory</c>: a server's journal and snapshots are in <c>{directory}/{group}/{server}</c>. Missing
    /// directories are made. It must be on a local disk: neither SQLite's write-ahead log nor the lock that keeps a second
    /// process out works on a network file system.
    /// </summary>
    public string Directory { get; init; } = "./data";

    /// <summary>
    /// <c>raft.storage.connection-string</c>, in Npgsql's form, as in <c>Host=db;Database=raft;Username=raft;Password=…</c>.
    /// </summary>
    public string ConnectionString { get; init; } = string.Empty;

    /// <summary>
    /// Reads the section <c>raft.storage</c> of a configuration, with reference.conf as its fallback. Of several groups
    /// (<c>raft.groups</c>), it reads the settings of the one that <c>raft.group</c> names.
    /// </summary>
    /// <exception cref="RaftConfigurationException">The provider is unknown, or what it needs is missing.</exception>
    public static RaftStorageSettings Create(Config config)
    {
        ArgumentNullException.ThrowIfNull(config);
        return GroupSections.Read(config, GroupSections.Main(config), Read);
    }

    internal static RaftStorageSettings Read(Config config)
    {
        var storage = config.WithFallback(RaftSettings.DefaultConfig()).GetConfig("raft.storage");
        return new RaftStorageSettings
        {
            Provider = storage.GetString("provider") switch
            {
                "files" => StorageProvider.Files,
                "sqlite" => StorageProvider.Sqlite,
                "postgres" => StorageProvider.Postgres,
                var other => throw new RaftConfigurationException(
                    $"raft.storage.provider = '{other}': use files, sqlite or postgres"),
            },
            Journal = storage.GetString("journal") switch
            {
                "auto" => JournalKind.Auto,
                "sql" => JournalKind.Sql,
                "segments" => JournalKind.Segments,
                var other => throw new RaftConfigurationException(
                    $"raft.storage.journal = '{other}': use auto, sql or segments"),
            },
            SegmentSize = storage.GetByteSize("segment-size") ?? 0,
            Directory = storage.GetString("directory") ?? string.Empty,
            ConnectionString = storage.GetString("connection-string") ?? string.Empty,
        }.Validate();
    }

    internal RaftStorageSettings Validate()
    {
        RaftSettings.Check(
            Provider is StorageProvider.Files or StorageProvider.Sqlite or StorageProvider.Postgres,
            "raft.storage.provider", Provider, "use files, sqlite or postgres");
        RaftSettings.Check(
            Journal is JournalKind.Auto or JournalKind.Sql or JournalKind.Segments,
            "raft.storage.journal", Journal, "use auto, sql or segments");
        RaftSettings.Check(
            Journal != JournalKind.Segments || Provider != StorageProvider.Postgres, "raft.storage.journal", "segments",
            "they are files, and not in PostgreSQL; use them with raft.storage.provider = files");
        RaftSettings.Check(
            SegmentSize is >= 64 * 1024 and <= 1024 * 1024 * 1024, "raft.storage.segment-size", SegmentSize, "use 64KiB to 1GiB");
        RaftSettings.Check(
            Provider == StorageProvider.Postgres || !string.IsNullOrWhiteSpace(Directory), "raft.storage.directory", Directory,
            "name a directory of a local disk that this process may write to");
        RaftSettings.Check(
            Provider != StorageProvider.Postgres || !string.IsNullOrWhiteSpace(ConnectionString),
            "raft.storage.connection-string", string.Empty,
            "the provider postgres needs one, such as Host=db;Database=raft;Username=raft;Password=secret");
        return this;
    }
}
