using Raft.Actors.Common.Telemetry;

namespace Raft.Actors.Node.Services.Disk;

/// <summary>
/// Tracks whether this server's disk is down to its reserve. It measures the file system, so the other groups and programs on
/// the same disk count too.
/// </summary>
/// <param name="configured">The value of <c>raft.admission.disk-reserve</c>.</param>
/// <param name="measure">Returns the disk's free and total bytes, or null if they are unknown.</param>
/// <param name="metrics">Receives each measurement.</param>
internal sealed class DiskReserve(long configured, Func<(long Free, long Total)?> measure, ServerMetrics metrics)
{
    // A fast disk loses a few megabytes between two measurements.
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(20);

    private TimeSpan _dueAt;
    private long _freeBeforeSnapshot;

    /// <summary>The last measurement; null if the space is unknown.</summary>
    public DiskSpace? Space { get; private set; }

    /// <summary>The last measurement if the disk is down to its reserve; otherwise null.</summary>
    public DiskSpace? Shortage => Space is { IsLow: true } ? Space : null;

    /// <summary>The reserve without the room for a snapshot.</summary>
    public long BaseBytes { get; private set; }

    /// <summary>
    /// Returns whether a server has used more than a quarter of its reserve. Equal disks reach their reserve at slightly
    /// different times, and must all get the deletions that follow. A snapshot needs half of the reserve as its margin.
    /// </summary>
    public bool IsBeingUsedUp(DiskSpace? space) =>
        space is not null && space.ReserveBytes - space.FreeBytes > Math.Min(configured, space.ReserveBytes) / 4;

    /// <summary>Returns whether the last measurement is outdated.</summary>
    public bool IsDue(TimeSpan now) => now >= _dueAt;

    /// <summary>Measures the disk.</summary>
    /// <param name="now">The current time.</param>
    /// <param name="snapshotBytes">The estimated size of the next snapshot, or of what a state on disk has yet to store.</param>
    /// <param name="isStoringSnapshot">Whether that snapshot is being written.</param>
    /// <param name="hasReserve">Whether the server keeps a reserve on this disk.</param>
    public void Measure(TimeSpan now, long snapshotBytes, bool isStoringSnapshot, bool hasReserve = true)
    {
        _dueAt = now + Interval;
        if (measure() is not var (free, total))
        {
            metrics.Disk = Space = null;
            return;
        }

        // A snapshot in progress has taken part of its room already, which must not count twice.
        _freeBeforeSnapshot = isStoringSnapshot ? _freeBeforeSnapshot : free;
        var room = Math.Clamp(snapshotBytes - (_freeBeforeSnapshot - free), 0, snapshotBytes);
        BaseBytes = hasReserve ? Math.Min(configured, total / 2) : 0;
        metrics.Disk = Space = new DiskSpace(free, BaseBytes == 0 ? 0 : BaseBytes + room);
    }
}
