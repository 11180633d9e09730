using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using Akka.Coordination;
using Raft.AkkaCluster.Leases;

namespace Raft.Locks;

/// <summary>
/// An Akka lease for the split brain resolver, Cluster Singleton and Cluster Sharding, stored in a Raft group whose state
/// machine is a <see cref="Coordinator"/>.
/// </summary>
/// <remarks>
/// Specify this type as <c>lease-class</c>; docs/guide/akka-leases.md describes the settings. Instances are thread-safe, and
/// calls take effect in the order in which they are made, even if they are not awaited. A singleton or an entity gets its
/// lease's token from <see cref="FencingExtensions.GetFencingToken"/>. If you acquire a lease yourself, cast it to this type, and
/// read <see cref="Token"/>.
/// </remarks>
[SuppressMessage(
    "Design", "CA1001",
    Justification = "Akka never disposes a lease; a semaphore and a CancellationTokenSource without a timer hold only memory")]
public sealed class RaftLease : Lease
{
    private readonly Func<CoordinationClient> _client;
    private readonly TimeProvider _time;
    private readonly DowningArbiter? _arbiter;
    private readonly LeaseUsers? _users;

    // Lets one acquisition run at a time. A release does not wait for this mutex: it takes effect under _lock, before the call
    // returns.
    private readonly SemaphoreSlim _mutex = new(1);
    private readonly Lock _lock = new();
    private volatile HeldLease? _held;
    private CancellationTokenSource _released = new();
    private Task _lastRelease = Task.CompletedTask;

    /// <summary>
    /// Initializes a lease. Akka calls this constructor. Nothing is sent before the first <see cref="Acquire()"/>, so the
    /// group need not be running yet.
    /// </summary>
    /// <param name="settings">The lease's name and configuration section.</param>
    /// <param name="system">The actor system that uses the lease.</param>
    /// <exception cref="RaftConfigurationException">A setting is invalid.</exception>
    public RaftLease(LeaseSettings settings, ExtendedActorSystem system)
        : this(settings, LeaseClients.Get(system).ClientOf(settings), TimeProvider.System)
    {
        _arbiter = DowningArbiter.CreateFor(settings, system, _client);
        _users = LeaseUsers.Get(system);
    }

    internal RaftLease(LeaseSettings settings, Func<CoordinationClient> client, TimeProvider time)
        : base(settings)
    {
        _client = client;
        _time = time;
    }

    /// <summary>
    /// The fencing token of the current grant, or <see langword="null"/> if the lease is not held. It is higher than that of
    /// every previous holder. Pass it to the resource that the lease protects; see <see cref="HeldResource.Token"/>.
    /// </summary>
    public long? Token => _held is { IsHeld: true } held ? held.Token : null;

    /// <summary>The token of the last grant, even if the lease was lost since; null once it is released.</summary>
    internal long? LastToken => _held?.Token;

    /// <summary>
    /// Checks whether this process still holds the lease, using only the local clock and without contacting the group.
    /// </summary>
    /// <returns><see langword="true"/> if the lease is held.</returns>
    public override bool CheckLease()
    {
        _arbiter?.OnDecided();
        return _held is { IsHeld: true };
    }

    /// <inheritdoc cref="Acquire(Action{Exception})" />
    public override Task<bool> Acquire() => Acquire(null);

    /// <summary>Acquires the lease, retrying until <c>lease-operation-timeout</c> expires.</summary>
    /// <param name="leaseLostCallback">
    /// An optional callback, invoked once if the lease is lost. It is not invoked when the lease is released.
    /// </param>
    /// <returns>
    /// <see langword="true"/> if this process holds the lease; <see langword="false"/> if another process holds it, or if it
    /// was released during the call.
    /// </returns>
    /// <exception cref="LeaseTimeoutException">The group did not respond in time. The lease is not held.</exception>
    /// <exception cref="LeaseException">The group rejected the request, and a retry would fail too.</exception>
    /// <remarks>
    /// The retries cover a leader election. They matter because Akka's split brain resolver treats an exception as a denial
    /// and downs its own side.
    /// </remarks>
    public override async Task<bool> Acquire(Action<Exception?>? leaseLostCallback)
    {
        _users?.AddCurrentActor(this);
        var timeout = Settings.TimeoutSettings.OperationTimeout;
        using var timeoutSource = new CancellationTokenSource(timeout, _time);
        var released = Volatile.Read(ref _released).Token;
        using var linkedSource = CancellationTokenSource.CreateLinkedTokenSource(timeoutSource.Token, released);
        try
        {
            if (_arbiter is not null)
            {
                return await _arbiter.MaySurviveAsync().ConfigureAwait(false);
            }

            await _mutex.WaitAsync(linkedSource.Token).ConfigureAwait(false);
            try
            {
                return await AcquireCoreAsync(leaseLostCallback, released, linkedSource.Token).ConfigureAwait(false);
            }
            finally
            {
                _mutex.Release();
            }
        }
        catch (OperationCanceledException) when (!timeoutSource.IsCancellationRequested)
        {
            // Release was called before the lease was granted, or the actor system has begun to leave its cluster.
            return false;
        }
        catch (Exception failure) when (failure is OperationCanceledException or RaftRequestException { IsPermanent: false })
        {
            throw new LeaseTimeoutException(
                $"Lease '{Settings.LeaseName}': the group did not respond within {timeout}. The lease is not held.", failure);
        }
        catch (Exception failure) when (failure is RaftRequestException or CoordinationException or ObjectDisposedException)
        {
            throw new LeaseException($"Lease '{Settings.LeaseName}': {failure.Message}", failure);
        }
    }

    /// <summary>
    /// Releases the lease and cancels any pending acquisition. A delayed release never affects a later grant.
    /// </summary>
    /// <returns>Always <see langword="true"/>: this instance no longer holds the lease.</returns>
    /// <exception cref="LeaseTimeoutException">
    /// The group did not respond in time. The release is retried in the background, and the lease expires after its time to
    /// live at the latest.
    /// </exception>
    public override async Task<bool> Release()
    {
        _users?.Remove(this);
        Task release;
        lock (_lock)
        {
            // The token is cancelled at once, and its callbacks run later, outside the lock.
            var cancellation = Interlocked.Exchange(ref _released, new CancellationTokenSource()).CancelAsync();
            _lastRelease = _held?.ReleaseAsync() ?? _lastRelease;
            _held = null;
            release = Task.WhenAll(cancellation, _lastRelease);
        }

        try
        {
            await release.WaitAsync(Settings.TimeoutSettings.OperationTimeout, _time).ConfigureAwait(false);
            return true;
        }
        catch (TimeoutException failure)
        {
            throw new LeaseTimeoutException(
                $"Lease '{Settings.LeaseName}' was released locally, but the group did not respond within "
                + $"{Settings.TimeoutSettings.OperationTimeout}; other processes may have to wait until it expires.",
                failure);
        }
    }

    private async Task<bool> AcquireCoreAsync(
        Action<Exception?>? onLost, CancellationToken released, CancellationToken cancellationToken)
    {
        lock (_lock)
        {
            released.ThrowIfCancellationRequested();
            if (_held is { IsHeld: true } held)
            {
                held.SetLostCallback(onLost);
                return true;
            }
        }

        var resource = await _client().AcquireAsync(Settings.LeaseName, cancellationToken: cancellationToken)
            .ConfigureAwait(false);
        lock (_lock)
        {
            if (resource is { IsHeld: true } && !released.IsCancellationRequested)
            {
                _held = new HeldLease(resource, onLost);
                return true;
            }
        }

        _ = resource?.DisposeAsync().AsTask();
        return false;
    }
}
