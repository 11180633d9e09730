using System.Diagnostics.CodeAnalysis;
using Medallion.Threading;

namespace Raft.Locks;

/// <summary>
/// A held lock or permit of <see cref="RaftLockProvider"/>. Keep a reference until you dispose it: as with DistributedLock's own
/// providers, the lock of a handle that is garbage collected is released.
/// </summary>
public sealed class RaftLockHandle : IDistributedSynchronizationHandle
{
    private readonly HeldResource _held;
    private readonly CancellationTokenRegistration _lossRegistration;

    [SuppressMessage("Usage", "CA2213", Justification = "It has no timer, and a cancellation may race with the disposal.")]
    private readonly CancellationTokenSource _lost = new();
    private volatile bool _isDisposed;

    internal RaftLockHandle(HeldResource held)
    {
        _held = held;

        // The callback must not reference the handle, or it would never be collected.
        _lossRegistration = held.Lost.Register(static lost => ((CancellationTokenSource)lost!).Cancel(), _lost);
    }

    /// <summary>Cancels <see cref="HandleLostToken"/> and releases the lock of a handle that was never disposed.</summary>
    ~RaftLockHandle()
    {
        _lossRegistration.Unregister();
        _ = _lost.CancelAsync();
        _held.ReleaseInBackground();
    }

    /// <summary>The fencing token: see <see cref="HeldResource.Token"/>.</summary>
    public long Token => _held.Token;

    /// <summary>
    /// A token that is canceled when the lock is lost (<see cref="HeldResource.Lost"/>), or when the handle is garbage
    /// collected without having been disposed. Disposing the handle does not cancel it.
    /// </summary>
    /// <exception cref="ObjectDisposedException">The handle was disposed.</exception>
    public CancellationToken HandleLostToken
    {
        get
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            return _lost.Token;
        }
    }

    /// <summary>Releases the lock, and blocks until the group has acknowledged the release or the lock has expired.</summary>
    [SuppressMessage("Usage", "CA1816", Justification = "DisposeAsync suppresses the finalizer.")]
    [SuppressMessage("Design", "CA1063", Justification = "The finalizer shares no code with the disposal.")]
    public void Dispose() => Task.Run(() => DisposeAsync().AsTask()).GetAwaiter().GetResult();

    /// <summary>
    /// Releases the lock, and completes when the group has acknowledged the release or the lock has expired.
    /// </summary>
    public ValueTask DisposeAsync()
    {
        _isDisposed = true;
        GC.SuppressFinalize(this);
        _lossRegistration.Unregister();
        return _held.DisposeAsync();
    }
}
