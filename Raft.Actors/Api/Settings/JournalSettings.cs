namespace Raft;

/// <summary>Settings for persisting the Raft log (<c>raft.journal</c>; dissertation 3.8).</summary>
/// <remarks>Instances are immutable.</remarks>
[SettingsSection("raft.journal")]
internal sealed record JournalSettings
{
    /// <summary>Creates the settings with the defaults of reference.conf.</summary>
    public JournalSettings() => SettingsBinder.SetDefaults(this);

    /// <summary>
    /// The configuration path of the Akka.Persistence journal plugin (<c>plugin</c>). The default, an empty string, selects
    /// the plugin that <see cref="RaftStorage"/> set up for the group, or else
    /// <c>akka.persistence.journal.plugin</c>.
    /// </summary>
    /// <remarks>
    /// Akka's in-memory journal is rejected unless it is named here explicitly, because it loses votes and entries when the
    /// process exits.
    /// </remarks>
    [Setting]
    public string Plugin { get; init; } = null!;

    /// <summary>
    /// How many bytes of log entries all groups of the process together keep in memory (<c>cache-bytes</c>). Older entries are
    /// read from the journal when they are needed. Must be positive. The default is 64 MiB.
    /// </summary>
    [Setting(size: true, positive: true)]
    public long CacheBytes { get; init; }

    /// <summary>The maximum number of log entries in one journal event. Lower values cause more writes under load.</summary>
    internal int MaxEntriesPerEvent { get; init; } = 512;

    /// <summary>The maximum size of one journal event, in bytes. A larger entry is written as an event of its own.</summary>
    internal int MaxBytesPerEvent { get; init; } = 128 * 1024;

    /// <summary>
    /// How long a journal write may be pending before the journal counts as stalled (<c>stall-timeout</c>). A server with a
    /// stalled journal steps down as leader and does not start elections. Must be positive. The default is 3 seconds.
    /// </summary>
    /// <remarks>
    /// If the value is too low, a slow disk causes elections. If it is too high, a hung disk blocks the group for that long.
    /// </remarks>
    [Setting(positive: true)]
    public TimeSpan StallTimeout { get; init; }

    /// <summary>The duration of a write above which the disk is reported as slow.</summary>
    internal TimeSpan SlowWriteTime => StallTimeout / 4;
}
