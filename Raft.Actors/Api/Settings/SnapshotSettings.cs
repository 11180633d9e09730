namespace Raft;

/// <summary>Settings for snapshots and log compaction (<c>raft.snapshots</c>; dissertation 5).</summary>
/// <remarks>Instances are immutable.</remarks>
[SettingsSection("raft.snapshots")]
internal sealed record SnapshotSettings
{
    /// <summary>The value of <see cref="Plugin"/> that disables snapshots.</summary>
    public const string NoPlugin = "none";

    /// <summary>Creates the settings with the defaults of reference.conf.</summary>
    public SnapshotSettings() => SettingsBinder.SetDefaults(this);

    /// <summary>
    /// The configuration path of the Akka.Persistence snapshot store plugin (<c>plugin</c>). <see cref="NoPlugin"/> disables
    /// snapshots, so that the log grows without bound.
    /// </summary>
    /// <remarks>
    /// The default, an empty string, selects the plugin that <see cref="RaftStorage"/> set up for the group, or else
    /// <c>akka.persistence.snapshot-store.plugin</c>. It never selects Akka's default store, which writes to the working
    /// directory. If the value is still empty when it reaches the node, the node takes no snapshots.
    /// </remarks>
    [Setting]
    public string Plugin { get; init; } = null!;

    /// <summary>
    /// The number of entries applied since the last snapshot that triggers a new one (<c>threshold-entries</c>). Checked
    /// every <see cref="Interval"/>. Must be positive. The default is 8192.
    /// </summary>
    /// <remarks>Lower values cause more snapshots. Higher values leave a longer log to replay at startup.</remarks>
    [Setting(positive: true)]
    public long ThresholdEntries { get; init; }

    /// <summary>
    /// The interval at which <see cref="ThresholdEntries"/> is checked (<c>interval</c>). Must be positive and at most 30
    /// days. The default is 120 seconds.
    /// </summary>
    [Setting(positive: true, max: "30d")]
    public TimeSpan Interval { get; init; }

    /// <summary>
    /// The total size of the entries since the last snapshot that triggers a new one immediately, in bytes
    /// (<c>threshold-bytes</c>). These entries occupy both memory and the journal. Must be positive. The default is 64 MiB.
    /// </summary>
    [Setting(size: true, positive: true)]
    public long ThresholdBytes { get; init; }

    /// <summary>
    /// The time spent applying the commands since the last snapshot that triggers a new one (<c>threshold-apply-time</c>),
    /// because a restart would spend it again. A large state waits for as long as its snapshot takes to load. Must not be
    /// negative; zero disables this trigger. The default is 2 seconds.
    /// </summary>
    [Setting(min: "0")]
    public TimeSpan ThresholdApplyTime { get; init; }

    /// <summary>
    /// The age of the last snapshot that triggers a new one, provided that entries were applied since (<c>max-age</c>). Must
    /// not be negative. The default, zero, disables this trigger.
    /// </summary>
    [Setting(min: "0")]
    public TimeSpan MaxAge { get; init; }

    /// <summary>
    /// The number of snapshots to retain (<c>retain</c>). If the newest snapshot is unreadable, an older one is used,
    /// provided that the log still has the entries after it. Must be positive. The default is 2.
    /// </summary>
    [Setting(positive: true)]
    public int Retain { get; init; }

    /// <summary>
    /// The maximum number of entries that stay in the log although a snapshot covers them, so that slightly lagging followers
    /// can catch up from the log (<c>trailing-entries</c>). Must not be negative. The default is 10240.
    /// </summary>
    /// <remarks>With lower values, followers need a full snapshot more often.</remarks>
    [Setting(min: "0")]
    public long TrailingEntries { get; init; }

    /// <summary>
    /// The maximum total size, in bytes, of the entries that stay in the in-memory log although a snapshot covers them
    /// (<c>trailing-bytes</c>). Must not be negative. The default is 64 MiB.
    /// </summary>
    [Setting(size: true, min: "0")]
    public long TrailingBytes { get; init; }

    /// <summary>
    /// The maximum rate at which a leader sends a snapshot or its state to one follower, in bytes per second
    /// (<c>max-transfer-rate</c>). The default, 0, sets no limit.
    /// </summary>
    [Setting(size: true, min: "0")]
    public long MaxTransferRate { get; init; }

    /// <summary>
    /// The size of a stored snapshot chunk, in bytes. Each is one row or file, and costs a sync. With its header, it fits into a
    /// pooled <c>ChunkBuffer</c>.
    /// </summary>
    internal int ChunkBytes { get; init; } = 960 * 1024;

    /// <summary>
    /// The maximum number of unacknowledged InstallSnapshot requests per follower. Each carries up to
    /// <see cref="ReplicationSettings.MaxBytesPerMessage"/> bytes.
    /// </summary>
    internal int MaxMessagesInFlight { get; init; } = 128;

    /// <summary>
    /// The number of journal events that log compaction deletes per request. If a sixteenth of the deletable events is more than
    /// this, compaction deletes that many instead.
    /// </summary>
    internal int MaxEventsPerDelete { get; init; } = 64;

    /// <summary>
    /// The maximum size of the in-memory log while the snapshot store is failing or too slow, in bytes
    /// (<c>max-log-bytes</c>). Must be positive. The default is 1 GiB.
    /// </summary>
    /// <remarks>
    /// At the limit, a leader responds with <see cref="Overloaded"/> and a follower accepts no entries until a
    /// snapshot is stored. The effective limit is at least twice the sum of <see cref="ThresholdBytes"/> and
    /// <see cref="TrailingBytes"/>. The upload of a manual restore does not count, up to <see cref="MaxRestoreBytes"/>.
    /// </remarks>
    [Setting(size: true, positive: true)]
    public long MaxLogBytes { get; init; }

    /// <summary>
    /// The room in the log for the uploads of manual restores, in bytes (<c>max-restore-bytes</c>). A larger state gets as much
    /// as it needs. Must be positive. The default is 4 GiB.
    /// </summary>
    [Setting(size: true, positive: true)]
    public long MaxRestoreBytes { get; init; }

    /// <summary>
    /// Whether the node restores the newest snapshot into the state machine at startup (<c>restore-on-start</c>). The default
    /// is <see langword="true"/>.
    /// </summary>
    /// <remarks>
    /// Disable this only for a state machine that persists its own state and is at least as recent as the newest snapshot;
    /// otherwise the state misses the compacted entries. An <c>IDurableStateMachine</c> persists its state safely and ignores
    /// this setting.
    /// </remarks>
    [Setting]
    public bool RestoreOnStart { get; init; }

    /// <summary>Whether taking and installing snapshots is enabled.</summary>
    internal bool IsEnabled => Plugin.Length > 0 && Plugin != NoPlugin;

    /// <summary>
    /// The effective size limit of the in-memory log while snapshots are enabled, in bytes. It always leaves room for normal
    /// operation: the trailing entries, the entries retained for a snapshot transfer, and those appended until the next
    /// snapshot is stored.
    /// </summary>
    internal long EffectiveMaxLogBytes => Math.Max(MaxLogBytes, ThresholdBytes > long.MaxValue / 4
        ? long.MaxValue
        : 2 * (ThresholdBytes + Math.Min(TrailingBytes, long.MaxValue / 4)));
}
