using MessagePack;

namespace Raft.Messages;

/// <summary>
/// Changes settings of a running server (hashicorp/raft's <c>ReloadConfig</c>). A <see langword="null"/> property leaves that
/// setting unchanged.
/// </summary>
/// <remarks>
/// The new values are validated together with the unchanged ones, and are applied either all or not at all. Any node responds
/// immediately with <see cref="SettingsReloaded"/> or <see cref="InvalidRequest"/>, and only that node is affected. The
/// changes last until the process exits; to make them permanent, also change its configuration.
/// </remarks>
public sealed record ReloadSettings : IRaftRequest
{
    /// <summary>
    /// The new <see cref="RaftSettings.HeartbeatTimeout"/>. It immediately affects a leader's heartbeat interval and a
    /// follower's timeout.
    /// </summary>
    [Key(0)] public TimeSpan? HeartbeatTimeout { get; init; }

    /// <summary>The new <see cref="RaftSettings.ElectionTimeout"/>.</summary>
    [Key(1)] public TimeSpan? ElectionTimeout { get; init; }

    /// <summary>The new <see cref="RaftSettings.LeaderLeaseTimeout"/>.</summary>
    [Key(2)] public TimeSpan? LeaderLeaseTimeout { get; init; }

    /// <summary>The new <see cref="SnapshotSettings.Interval"/>.</summary>
    [Key(3)] public TimeSpan? SnapshotInterval { get; init; }

    /// <summary>The new <see cref="SnapshotSettings.ThresholdEntries"/>.</summary>
    [Key(4), Signed] public long? SnapshotThresholdEntries { get; init; }

    /// <summary>The new <see cref="SnapshotSettings.ThresholdBytes"/>, in bytes.</summary>
    [Key(5), Signed] public long? SnapshotThresholdBytes { get; init; }

    /// <summary>
    /// The new <see cref="SnapshotSettings.TrailingEntries"/>. Raising it does not restore entries that were already
    /// compacted.
    /// </summary>
    [Key(6), Signed] public long? TrailingEntries { get; init; }

    /// <summary>The new <see cref="SnapshotSettings.TrailingBytes"/>, in bytes.</summary>
    [Key(7), Signed] public long? TrailingBytes { get; init; }

    /// <summary>Returns the current values of all reloadable settings.</summary>
    internal static ReloadSettings Of(RaftSettings settings) => new()
    {
        HeartbeatTimeout = settings.HeartbeatTimeout,
        ElectionTimeout = settings.ElectionTimeout,
        LeaderLeaseTimeout = settings.LeaderLeaseTimeout,
        SnapshotInterval = settings.Snapshots.Interval,
        SnapshotThresholdEntries = settings.Snapshots.ThresholdEntries,
        SnapshotThresholdBytes = settings.Snapshots.ThresholdBytes,
        TrailingEntries = settings.Snapshots.TrailingEntries,
        TrailingBytes = settings.Snapshots.TrailingBytes,
    };

    /// <summary>Returns the given settings with these changes applied.</summary>
    /// <exception cref="RaftConfigurationException">
    /// The resulting settings are invalid; the message names the setting.
    /// </exception>
    internal RaftSettings ApplyTo(RaftSettings settings)
    {
        // Leader leases depend on the heartbeat timeout: by responding to a heartbeat, a server promises not to vote for that
        // long.
        RaftSettings.Check(
            !settings.Reads.Lease || (HeartbeatTimeout ?? settings.HeartbeatTimeout) == settings.HeartbeatTimeout,
            "raft.heartbeat-timeout", HeartbeatTimeout ?? settings.HeartbeatTimeout,
            "cannot be changed while raft.reads.lease is on; stop the whole group to change it");
        return Merge(settings).Validate();
    }

    private RaftSettings Merge(RaftSettings settings) => settings with
    {
        HeartbeatTimeout = HeartbeatTimeout ?? settings.HeartbeatTimeout,
        ElectionTimeout = ElectionTimeout ?? settings.ElectionTimeout,
        LeaderLeaseTimeout = LeaderLeaseTimeout ?? settings.LeaderLeaseTimeout,
        Snapshots = settings.Snapshots with
        {
            Interval = SnapshotInterval ?? settings.Snapshots.Interval,
            ThresholdEntries = SnapshotThresholdEntries ?? settings.Snapshots.ThresholdEntries,
            ThresholdBytes = SnapshotThresholdBytes ?? settings.Snapshots.ThresholdBytes,
            TrailingEntries = TrailingEntries ?? settings.Snapshots.TrailingEntries,
            TrailingBytes = TrailingBytes ?? settings.Snapshots.TrailingBytes,
        },
    };
}

/// <summary>
/// The response to a successful <see cref="ReloadSettings"/>. The settings are now in effect on this server.
/// </summary>
/// <param name="InForce">The current values of all reloadable settings.</param>
public sealed record SettingsReloaded(ReloadSettings InForce) : IRaftReply;
