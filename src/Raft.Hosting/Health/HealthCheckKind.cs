namespace Raft.Hosting.Health;

/// <summary>The kinds of health check for a server.</summary>
internal enum HealthCheckKind
{
    /// <summary>
    /// Liveness: fails only if the process must be restarted. Quorum, disk space and load do not affect it.
    /// </summary>
    Live,

    /// <summary>Readiness: the server serves clients and knows a leader.</summary>
    Ready,

    /// <summary>The disk that holds the journal and snapshots has enough free space.</summary>
    Disk,

    /// <summary>The followers and the state machine keep up with the log.</summary>
    Replication,

    /// <summary>Snapshots are taken when they are due.</summary>
    Snapshots,

    /// <summary>The server's data is undamaged, and the replicas agreed in the last consistency check.</summary>
    Integrity,

    /// <summary>The group's rows, keys or locks are well below their quota. A group without a quota always passes.</summary>
    Quota,

    /// <summary>Outbox messages are delivered in time, and timers fire. A group with neither always passes.</summary>
    Outbox,

    /// <summary>No command's handler hangs on this server, and no backfill of an index or a migration fails.</summary>
    Handlers,

    /// <summary>The log archive keeps up, and can restore the group. A group that is not archived always passes.</summary>
    Archive,

    /// <summary>Every member of the group is reachable and keeps up.</summary>
    Members,
}

/// <summary>The thresholds at which health checks fail.</summary>
/// <param name="FreeBytes">The minimum free disk space, in bytes.</param>
/// <param name="SnapshotAge">The maximum age of the newest snapshot while another is overdue.</param>
internal sealed record HealthLimits(long FreeBytes, TimeSpan SnapshotAge)
{
    public static readonly HealthLimits Default = new(1L << 30, TimeSpan.FromMinutes(10));
}
