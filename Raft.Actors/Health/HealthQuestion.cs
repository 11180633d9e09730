namespace Raft.Actors.Health;

/// <summary>The questions about a server's health.</summary>
internal enum HealthQuestion
{
    /// <summary>Should the process go on? Not if only a restart can help. Quorum, disk and load do not matter.</summary>
    Live,

    /// <summary>Does the server serve clients, and know a leader?</summary>
    Ready,

    /// <summary>Has the disk of its journal and snapshots room?</summary>
    Disk,

    /// <summary>Does the log reach the followers, and the state machine, in time?</summary>
    Replication,

    /// <summary>Are snapshots taken when they are due?</summary>
    Snapshots,

    /// <summary>Is the server's data undamaged, and did the replicas agree in the last consistency check?</summary>
    Integrity,
}

/// <summary>From where on something is wrong with a server.</summary>
/// <param name="FreeBytes">The disk has less room than this.</param>
/// <param name="Lag">A follower, or the state machine, is more than so many entries behind.</param>
/// <param name="SnapshotAge">Snapshots are due, and the newest is older than this.</param>
internal sealed record HealthLimits(long FreeBytes, long Lag, TimeSpan SnapshotAge)
{
    public static readonly HealthLimits Default = new(1L << 30, 10_000, TimeSpan.FromMinutes(10));
}
