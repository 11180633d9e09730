using Medallion.Threading;

namespace Raft.Locks;

/// <summary>
/// Implements the lock and semaphore providers of the DistributedLock package on a Raft group, so that code written against
/// those interfaces runs unchanged. Thread-safe.
/// </summary>
/// <param name="client">The client that acquires and renews the locks.</param>
public sealed class RaftLockProvider(CoordinationClient client) : IDistributedLockProvider, IDistributedSemaphoreProvider
{
    /// <summary>Creates a lock. Nothing is sent until it is acquired.</summary>
    /// <param name="name">Any string; case-sensitive. An empty name, or one above 256 characters, is held
    /// under its SHA-256 hash.</param>
    /// <exception cref="ArgumentNullException">The name is null.</exception>
    public IDistributedLock CreateLock(string name) => Create(name, 1, isSemaphore: false);

    /// <summary>Creates a semaphore. Nothing is sent until it is acquired.</summary>
    /// <param name="name">The semaphore's name, with the same rules as for <see cref="CreateLock"/>.</param>
    /// <param name="maxCount">
    /// The number of permits: at least 1. Another number is refused while anybody holds the semaphore. Above 1,000, the
    /// permits are sharded over several resources, and waiters are no longer served in FIFO order.
    /// </param>
    /// <exception cref="ArgumentNullException">The name is null.</exception>
    /// <exception cref="ArgumentOutOfRangeException">The count is below 1.</exception>
    public IDistributedSemaphore CreateSemaphore(string name, int maxCount) => Create(name, maxCount, isSemaphore: true);

    private RaftLock Create(string name, int maxCount, bool isSemaphore)
    {
        ArgumentNullException.ThrowIfNull(name);
        ArgumentOutOfRangeException.ThrowIfLessThan(maxCount, 1);
        return new RaftLock(client, name, maxCount, isSemaphore);
    }
}
