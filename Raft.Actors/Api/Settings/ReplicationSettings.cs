namespace Raft;

/// <summary>
/// Settings for replicating log entries from the leader to its followers (<c>raft.replication</c>; dissertation 3.5).
/// </summary>
/// <remarks>Instances are immutable.</remarks>
[SettingsSection("raft.replication")]
internal sealed record ReplicationSettings
{
    /// <summary>Creates the settings with the defaults of reference.conf.</summary>
    public ReplicationSettings() => SettingsBinder.SetDefaults(this);

    /// <summary>
    /// The maximum number of entries in one AppendEntries request (<c>max-entries-per-message</c>). Must be positive. The
    /// default is 512.
    /// </summary>
    /// <remarks>Lower values reduce throughput. With higher values, a large message delays the messages behind it.</remarks>
    [Setting(positive: true)]
    public int MaxEntriesPerMessage { get; init; }

    /// <summary>
    /// The maximum size of the entries in one AppendEntries request, and of the data in one InstallSnapshot request, in bytes
    /// (<c>max-bytes-per-message</c>). A larger entry is sent in a message of its own. Must be positive. The default is 64
    /// KiB.
    /// </summary>
    /// <remarks>Akka.Remote's <c>maximum-frame-size</c> must be at least 4 KiB larger.</remarks>
    [Setting(size: true, positive: true)]
    public int MaxBytesPerMessage { get; init; }

    /// <summary>The maximum number of unacknowledged AppendEntries requests per follower (the pipeline depth).</summary>
    internal int MaxMessagesInFlight { get; init; } = 128;

    /// <summary>The lowest limit of the bytes in flight to a follower. The limit itself follows the link.</summary>
    internal int MinBytesInFlight { get; init; } = 64 * 1024;

    /// <summary>
    /// How long the leader waits for a follower's response, beyond the time that the link and the follower's disk need, before
    /// it probes whether the messages in flight were lost.
    /// </summary>
    /// <remarks>
    /// The leader also resends the commit index to an idle follower at this interval, and a follower abandons a stalled
    /// snapshot transfer after ten times this value.
    /// </remarks>
    internal TimeSpan ResponseTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The initial delay between probes of an unresponsive follower. The delay grows with each probe.</summary>
    internal TimeSpan MinBackoff { get; init; } = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// The maximum delay between probes of an unresponsive follower. A higher value reduces traffic to servers that are down.
    /// </summary>
    internal TimeSpan MaxBackoff { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>How long a follower waits for the next chunk of a snapshot before it discards the partial snapshot.</summary>
    internal TimeSpan SnapshotIdleTimeout => 10 * ResponseTimeout;
}
