using Medallion.Threading;
using Raft.Coordination.Client;

namespace Raft.Coordination.DistributedLock;

/// <summary>The handle that <see cref="RaftLockProvider"/>'s locks and semaphores give to a holder.</summary>
public sealed class RaftLockHandle : IDistributedSynchronizationHandle
{
    private readonly HeldResource _held;

    internal RaftLockHandle(HeldResource held) => _held = held;

    /// <summary>The fencing token: see <see cref="HeldResource.Token"/>.</summary>
    public long Token => _held.Token;

    /// <inheritdoc />
    public CancellationToken HandleLostToken => _held.Lost;

    /// <summary>Gives it back, and waits until the group knows.</summary>
    public void Dispose() => Task.Run(() => DisposeAsync().AsTask()).GetAwaiter().GetResult();

    /// <summary>Gives it back.</summary>
    public ValueTask DisposeAsync() => _held.DisposeAsync();
}
