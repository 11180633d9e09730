using Akka.Configuration;

namespace Raft;

/// <summary>Specifies where journals and snapshots are stored.</summary>
internal enum StorageProvider : byte
{
    /// <summary>The library's append-only segment files and snapshot files, in the server's directory.</summary>
    Files = 0,

    /// <summary>SQLite databases in the server's directory. Requires the Raft.Sql package.</summary>
    Sqlite = 1,

    /// <summary>Tables in a PostgreSQL database. Requires the Raft.Sql package.</summary>
    Postgres = 2,
}

/// <summary>Settings for storing a process's journals and snapshots (<c>raft.storage</c>).</summary>
/// <remarks>Instances are immutable.</remarks>
[SettingsSection("raft.storage")]
internal sealed record RaftStorageSettings
{
    /// <summary>Creates the settings with the defaults of reference.conf.</summary>
    public RaftStorageSettings() => SettingsBinder.SetDefaults(this);

    /// <summary>
    /// The storage provider (<c>raft.storage.provider</c>). The default is <see cref="StorageProvider.Files"/>.
    /// </summary>
    [Setting]
    public StorageProvider Provider { get; init; }

    /// <summary>
    /// The size at which the journal starts a new segment file, in bytes (<c>raft.storage.segment-size</c>). Must be between
    /// 64 KiB and 1 GiB. The default is 16 MiB.
    /// </summary>
    [Setting(size: true, min: "64KiB", max: "1GiB")]
    public long SegmentSize { get; init; }

    /// <summary>
    /// The root data directory (<c>raft.storage.directory</c>). A server's journal and snapshots are stored in
    /// <c>{directory}/{group}/{server}</c>, which is created if necessary. The default is <c>./data</c>.
    /// </summary>
    /// <remarks>
    /// The directory must be on a local disk. Neither SQLite's write-ahead log nor the lock against a second process works on
    /// a network file system. With PostgreSQL, it records which database holds them.
    /// </remarks>
    [Setting]
    public string Directory { get; init; } = null!;

    /// <summary>
    /// The Npgsql connection string (<c>raft.storage.connection-string</c>), such as
    /// <c>Host=db;Database=raft;Username=raft;Password=…</c>. Required for <see cref="StorageProvider.Postgres"/>.
    /// </summary>
    [Setting]
    public string ConnectionString { get; init; } = null!;

    /// <summary>
    /// Reads and validates the <c>raft.storage</c> section of a configuration. If <c>raft.groups</c> defines several groups,
    /// reads the settings of the one named by <c>raft.group</c>.
    /// </summary>
    /// <param name="config">The configuration. The library's reference.conf is used as its fallback.</param>
    /// <returns>The validated settings.</returns>
    /// <exception cref="RaftConfigurationException">
    /// A value is invalid, or a setting that the provider requires is missing.
    /// </exception>
    public static RaftStorageSettings Create(Config config)
    {
        ArgumentNullException.ThrowIfNull(config);
        return GroupSections.Read(config, GroupSections.Main(config), Read);
    }

    internal static RaftStorageSettings Read(Config config) =>
        SettingsBinder.Bind(new RaftStorageSettings(), config.WithFallback(RaftSettings.DefaultConfig())).Validate();

    internal RaftStorageSettings Validate()
    {
        SettingsBinder.Validate(this);
        RaftSettings.Check(
            !string.IsNullOrWhiteSpace(Directory), "raft.storage.directory", Directory,
            "specify a directory on a local disk that this process can write to");
        DirectorySetting.Check("raft.storage.directory", Directory);
        RaftSettings.Check(
            Provider != StorageProvider.Postgres || !string.IsNullOrWhiteSpace(ConnectionString),
            "raft.storage.connection-string", string.Empty,
            "the postgres provider requires a connection string, such as Host=db;Database=raft;Username=raft;Password=secret");
        return this;
    }
}
