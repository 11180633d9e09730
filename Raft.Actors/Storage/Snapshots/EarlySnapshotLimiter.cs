namespace Raft.Actors.Storage.Snapshots;

/// <summary>
/// Lets only one group of a process at a time take an early snapshot because disk space is low. Groups that share a disk run low
/// together, and each would otherwise count on the same free space. A group's permission to take its snapshot is its <i>turn</i>.
/// </summary>
internal sealed class EarlySnapshotLimiter
{
    /// <summary>The time after which a turn expires, so that a node that stops or hangs cannot block the others.</summary>
    public static readonly TimeSpan MaxTurn = TimeSpan.FromMinutes(1);

    private long _busyUntil;

    /// <summary>Starts a turn and returns its token, or returns null during another turn.</summary>
    public long? TryAcquire(TimeSpan now)
    {
        var current = Volatile.Read(ref _busyUntil);
        var next = (now + MaxTurn).Ticks;
        return now.Ticks >= current && Interlocked.CompareExchange(ref _busyUntil, next, current) == current ? next : null;
    }

    /// <summary>Ends a turn, unless another one has replaced it.</summary>
    public void Release(long token) => Interlocked.CompareExchange(ref _busyUntil, 0, token);
}
