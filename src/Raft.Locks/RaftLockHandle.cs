using Medallion.Threading;

namespace Raft.Locks;

/// <summary>
/// A held lock or permit of <see cref="RaftLockProvider"/>. It is held until it is disposed or lost, even if nothing references
/// it any more.
/// </summary>
public sealed class RaftLockHandle : IDistributedSynchronizationHandle
{
    private readonly HeldResource _held;
    private volatile bool _isDisposed;

    internal RaftLockHandle(HeldResource held) => _held = held;

    /// <summary>The fencing token: see <see cref="HeldResource.Token"/>.</summary>
    public long Token => _held.Token;

    /// <summary>A token that is canceled when the lock is lost: see <see cref="HeldResource.Lost"/>.</summary>
    /// <exception cref="ObjectDisposedException">The handle was disposed.</exception>
    public CancellationToken HandleLostToken
    {
        get
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            return _held.Lost;
        }
    }

    /// <summary>The permit that shows other callers the size of a sharded semaphore; null for any other.</summary>
    internal HeldResource? SizeMarker { get; set; }

    /// <summary>Releases the lock, and blocks until the group has acknowledged the release or the lock has expired.</summary>
    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();

    /// <summary>
    /// Releases the lock, and completes when the group has acknowledged the release or the lock has expired.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        _isDisposed = true;
        if (SizeMarker is { } marker)
        {
            await marker.DisposeAsync().ConfigureAwait(false);
        }

        await _held.DisposeAsync().ConfigureAwait(false);
    }
}
