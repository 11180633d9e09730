using Akka.Coordination;
using Raft.Locks;

namespace Raft.AkkaCluster.Leases;

/// <summary>One grant of an Akka lease, with the callback to invoke when it is lost.</summary>
internal sealed class HeldLease
{
    private readonly HeldResource _resource;
    private readonly CancellationTokenRegistration _registration;
    private Action<Exception?>? _onLost;

    public HeldLease(HeldResource resource, Action<Exception?>? onLost)
    {
        _resource = resource;
        _onLost = onLost;
        _registration = resource.Lost.Register(() => Interlocked.Exchange(ref _onLost, null)?.Invoke(
            new LeaseException(
                $"Lease '{resource.Name}' was lost: the group was unreachable for too long, or this process was paused")));
    }

    public bool IsHeld => _resource.IsHeld;

    public long Token => _resource.Token;

    /// <summary>Replaces the callback that is invoked when the lease is lost.</summary>
    public void SetLostCallback(Action<Exception?>? onLost) => Interlocked.Exchange(ref _onLost, onLost);

    public async Task ReleaseAsync()
    {
        // Unregister does not wait for a running callback, which may be trying to acquire the lease again.
        SetLostCallback(null);
        _registration.Unregister();
        await _resource.DisposeAsync().ConfigureAwait(false);
    }
}
