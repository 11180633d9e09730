using Raft.Hosting.Health;

namespace Raft.Hosting;

/// <summary>
/// The thresholds of a server's health checks. Each group adds checks, named <c>raft-{group}-{tag}</c>. Select them by
/// tag:
/// <list type="bullet">
/// <item><c>live</c> is unhealthy if only a restart of the process can help. It does not depend on a quorum.</item>
/// <item><c>ready</c> is unhealthy while the server cannot serve requests or has no known leader.</item>
/// <item><c>disk</c>, <c>replication</c>, <c>snapshots</c>, <c>integrity</c>, <c>quota</c>, <c>outbox</c>,
/// <c>handlers</c>, <c>backup</c>, <c>archive</c> and <c>members</c> are degraded when a problem needs an operator's
/// attention.</item>
/// </list>
/// </summary>
/// <remarks>The servers themselves decide whether a replica lags or is blocked, by the settings in <c>raft.health</c>.</remarks>
public sealed record RaftHealthOptions
{
    /// <summary>The free disk space, in bytes, below which the disk check is degraded; 1 GiB by default.</summary>
    public long MinFreeBytes { get; init; } = HealthLimits.Default.FreeBytes;

    /// <summary>
    /// The age of the newest snapshot above which the snapshots check is degraded, if another snapshot is due; 10 minutes by
    /// default.
    /// </summary>
    public TimeSpan MaxSnapshotAge { get; init; } = HealthLimits.Default.SnapshotAge;

    /// <summary>How long a health check waits for the server's response; 2 seconds by default.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(2);
}
