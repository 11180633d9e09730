namespace Raft.Actors.Storage.Snapshots;

/// <summary>
/// Lets the groups of a process take their early snapshots one at a time. They reach the reserve of a shared disk together,
/// and each would count on the same free space.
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
