using Akka.Coordination;
using Raft.Coordination.Client;

namespace Raft.Cluster.Leases;

/// <summary>One grant of an Akka lease, with the callback to invoke when it is lost.</summary>
internal sealed class HeldLease
{
    private readonly HeldResource _resource;
    private readonly CancellationTokenRegistration _registration;
    private Action<Exception?>? _lost;

    public HeldLease(HeldResource resource, Action<Exception?>? lost)
    {
        (_resource, _lost) = (resource, lost);
        _registration = resource.Lost.Register(() => Interlocked.Exchange(ref _lost, null)?.Invoke(
            new LeaseException(
                $"Lease '{resource.Name}' was lost: the group was unreachable for too long, or this process was paused")));
    }

    public bool IsHeld => _resource.IsHeld;

    public long Token => _resource.Token;

    /// <summary>Replaces the callback that is invoked when the lease is lost.</summary>
    public void OnLost(Action<Exception?>? lost) => Interlocked.Exchange(ref _lost, lost);

    public async Task ReleaseAsync()
    {
        // Unregister does not wait for a running callback, which may be trying to acquire the lease again.
        OnLost(null);
        _registration.Unregister();
        await _resource.DisposeAsync().ConfigureAwait(false);
    }
}
