namespace Raft.Actors.StateMachine.Replica;

/// <summary>
/// Keeps a repair or a state transfer from filling the disk, which would stop every group on it. Like an early snapshot, a
/// transfer may borrow half of the reserve. A quarantined state may take none of it.
/// </summary>
/// <param name="configured">The value of <c>raft.admission.disk-reserve</c>.</param>
/// <param name="measure">Returns the disk's free and total bytes, or null if they are unknown.</param>
/// <param name="files">Holds the quarantine.</param>
internal sealed class RepairSpace(long configured, Func<(long Free, long Total)?>? measure, IReplicaFiles files)
{
    // Without more free space, another attempt can succeed only if the leader's state has shrunk.
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMinutes(10);

    private long _freeAtStart;
    private long _quarantineBytes;
    private (long NeededBytes, TimeSpan At)? _shortage;

    /// <summary>Returns the free space that a transfer must leave, given the free space at its start.</summary>
    public static long MarginOf(long reserve, long free) => Math.Min(reserve, free) / 2;

    public static string DescribeShortage(long needed, long free) =>
        $"the leader's state needs at least {needed} bytes of disk space, but {free} are free; enlarge the disk or delete data "
        + "(docs/operations/troubleshooting.md, Disk full)";

    /// <summary>Begins the transfer of an on-disk state, or returns why it would fail as the last one did.</summary>
    public string? TryBegin(TimeSpan now)
    {
        _freeAtStart = Measure()?.Free ?? 0;
        _quarantineBytes = files.MeasureQuarantine();
        if (_shortage is var (needed, at) && _freeAtStart < needed && now - at < RetryInterval)
        {
            return DescribeShortage(needed, _freeAtStart);
        }

        _shortage = null;
        return null;
    }

    /// <summary>Returns why the transfer must stop after it has received some bytes, or null if it may continue.</summary>
    public string? FindShortage(long received, TimeSpan now)
    {
        if (Measure() is not var (free, reserve))
        {
            return null;
        }

        // The quarantine can make room for the commit, but not earlier: until then it may be the best copy that is left.
        var margin = MarginOf(reserve, _freeAtStart);
        var required = margin + Math.Max(0, BytesOfCommit(received, free) - _quarantineBytes);
        if (free >= required)
        {
            return null;
        }

        var needed = BytesOfCommit(received, free) + required;
        _shortage = (needed + (margin / 4), now);
        return DescribeShortage(needed, _freeAtStart);
    }

    /// <summary>Returns why a restore's trial cannot write this many more bytes and leave the reserve, or null.</summary>
    public string? FindRestoreShortage(long bytes) => Measure() is var (free, reserve) && free - bytes < reserve
        ? $"the restored state does not fit on the disk: {free} bytes are free, but it needs at least {bytes} more beyond the "
            + $"reserve of {reserve}. Enlarge the disk, or restore into empty servers"
        : null;

    /// <summary>Returns whether the quarantine must be deleted, so that a complete transfer leaves the reserve free.</summary>
    public bool NeedsRoomOfQuarantine(long received) =>
        _quarantineBytes > 0 && Measure() is var (free, reserve) && free - BytesOfCommit(received, free) < reserve;

    /// <summary>Enumerates an in-memory state for the quarantine, as long as the leader's snapshot still fits too.</summary>
    /// <exception cref="IOException">The disk has no room for both.</exception>
    public IEnumerable<ReadOnlyMemory<byte>> Limit(IEnumerable<ReadOnlyMemory<byte>> content)
    {
        var written = 0L;
        foreach (var bytes in content)
        {
            written += bytes.Length;
            if (Measure() is var (free, reserve) && free - written < reserve)
            {
                throw new IOException($"only {free} bytes are free, which the repair and the reserve of {reserve} need");
            }

            yield return bytes;
        }
    }

    // A database writes a transaction twice: to its write-ahead log, and then to its file. The space that has disappeared since
    // the start shows its overhead, but also includes what other groups have written.
    private long BytesOfCommit(long received, long free) => Math.Clamp(_freeAtStart - free, received, 2 * received);

    private (long Free, long Reserve)? Measure() =>
        configured > 0 && measure?.Invoke() is var (free, total) ? (free, Math.Min(configured, total / 2)) : null;
}
