namespace Raft.Actors.Protocol.Serialization;

/// <summary>Serializes the reloadable settings, for both the request and its reply.</summary>
internal static class SettingsFormat
{
    public static ReloadSettings Reload(ref Fields f, ReloadSettings? m) => new()
    {
        HeartbeatTimeout = f.OptionalTime(m?.HeartbeatTimeout),
        ElectionTimeout = f.OptionalTime(m?.ElectionTimeout),
        LeaderLeaseTimeout = f.OptionalTime(m?.LeaderLeaseTimeout),
        SnapshotInterval = f.OptionalTime(m?.SnapshotInterval),
        SnapshotThresholdEntries = f.OptionalSigned(m?.SnapshotThresholdEntries),
        SnapshotThresholdBytes = f.OptionalSigned(m?.SnapshotThresholdBytes),
        TrailingEntries = f.OptionalSigned(m?.TrailingEntries),
        TrailingBytes = f.OptionalSigned(m?.TrailingBytes),
    };
}
