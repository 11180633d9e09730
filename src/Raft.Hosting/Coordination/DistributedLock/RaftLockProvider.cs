using Medallion.Threading;
using Raft.Coordination.Client;

namespace Raft.Coordination.DistributedLock;

/// <summary>
/// The locks and semaphores of a group for applications that use the package DistributedLock: they need not know where their
/// locks are kept.
/// </summary>
/// <param name="client">Holds what is acquired.</param>
public sealed class RaftLockProvider(CoordinationClient client) : IDistributedLockProvider, IDistributedSemaphoreProvider
{
    /// <summary>Creates a lock. Nothing is sent until it is acquired.</summary>
    /// <param name="name">Any string; case-sensitive. An empty name, or one above the group's
    /// <see cref="CoordinationLimits.NameLength"/>, is held under its SHA-256 hash.</param>
    /// <exception cref="ArgumentNullException">The name is null.</exception>
    public IDistributedLock CreateLock(string name) => Create(name, 1);

    /// <summary>Creates a semaphore. Nothing is sent until it is acquired.</summary>
    /// <param name="name">As for <see cref="CreateLock"/>.</param>
    /// <param name="maxCount">The number of permits, from 1 on; the same in all processes. Above the group's
    /// <see cref="CoordinationLimits.PermitsPerResource"/> they are spread over several resources, and waiters are not served in
    /// the order of their arrival.</param>
    /// <exception cref="ArgumentNullException">The name is null.</exception>
    /// <exception cref="ArgumentOutOfRangeException">The count is below 1.</exception>
    public IDistributedSemaphore CreateSemaphore(string name, int maxCount) => Create(name, maxCount);

    private RaftLock Create(string name, int maxCount)
    {
        ArgumentNullException.ThrowIfNull(name);
        ArgumentOutOfRangeException.ThrowIfLessThan(maxCount, 1);
        return new RaftLock(client, name, maxCount);
    }
}
