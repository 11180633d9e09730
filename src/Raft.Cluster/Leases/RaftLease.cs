using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using Akka.Coordination;
using Raft.Actors.Client;
using Raft.Coordination;
using Raft.Coordination.Client;

namespace Raft.Cluster.Leases;

/// <summary>
/// A lease for Akka.Cluster's split brain resolver, Cluster Singleton and Cluster Sharding, kept by a Raft group whose state
/// machine is a <see cref="Coordinator"/>. Name it as <c>lease-class</c>; docs/coordination.md has the settings.
/// </summary>
[SuppressMessage(
    "Design", "CA1001", Justification = "Akka disposes no lease; a semaphore and a source without a timer are only memory")]
public sealed class RaftLease : Lease
{
    private readonly Func<CoordinationClient> _client;
    private readonly TimeProvider _time;
    private readonly SemaphoreSlim _turn = new(1);
    private volatile HeldLease? _held;
    private CancellationTokenSource _released = new();
    private long _reliedOn;

    /// <summary>Made by Akka. It sends nothing before the first <see cref="Acquire()"/>: the group may not run yet.</summary>
    /// <param name="settings">The lease's name, and the section of its settings.</param>
    /// <param name="system">The system that wants the lease.</param>
    /// <exception cref="Actors.Settings.RaftConfigurationException">A setting is wrong.</exception>
    public RaftLease(LeaseSettings settings, ExtendedActorSystem system)
        : this(settings, LeaseClients.Get(system).ClientOf(settings), TimeProvider.System) => LeaseClients.Get(system).Add(this);

    internal RaftLease(LeaseSettings settings, Func<CoordinationClient> client, TimeProvider time)
        : base(settings) => (_client, _time) = (client, time);

    /// <summary>
    /// The fencing token of the grant, higher than that of every holder before; null if the lease is not held. Send it along to
    /// what the lease protects: see <see cref="HeldResource.Token"/>.
    /// </summary>
    public long? Token => _held is { IsHeld: true } held ? held.Token : null;

    /// <summary>Whether this process still holds it, by its own clock. It asks nobody.</summary>
    public override bool CheckLease()
    {
        if (_held is not { IsHeld: true })
        {
            return false;
        }

        Interlocked.Exchange(ref _reliedOn, _time.GetTimestamp());
        return true;
    }

    /// <inheritdoc cref="Acquire(Action{Exception})" />
    public override Task<bool> Acquire() => Acquire(null);

    /// <summary>
    /// Takes the lease. It tries until <c>lease-operation-timeout</c>, because the group may be electing a leader: Akka's split
    /// brain resolver takes an exception for a no, and downs its own side.
    /// </summary>
    /// <param name="leaseLostCallback">Told once when the lease is lost, and not when it is released; null: nobody is.</param>
    /// <returns>Whether this process has it.</returns>
    /// <exception cref="LeaseTimeoutException">The group did not answer in time. Nothing is held.</exception>
    /// <exception cref="LeaseException">The group refused, and would again.</exception>
    public override async Task<bool> Acquire(Action<Exception?>? leaseLostCallback)
    {
        var timeout = Settings.TimeoutSettings.OperationTimeout;
        using var late = new CancellationTokenSource(timeout, _time);
        using var over = CancellationTokenSource.CreateLinkedTokenSource(late.Token, Volatile.Read(ref _released).Token);
        try
        {
            await _turn.WaitAsync(over.Token).ConfigureAwait(false);
            try
            {
                return await TakeAsync(leaseLostCallback, over.Token).ConfigureAwait(false);
            }
            finally
            {
                _turn.Release();
            }
        }
        catch (OperationCanceledException) when (!late.IsCancellationRequested)
        {
            // Released before it was there.
            return false;
        }
        catch (Exception failure) when (failure is OperationCanceledException or RaftRequestException { IsPermanent: false })
        {
            throw new LeaseTimeoutException(
                $"Lease '{Settings.LeaseName}': the group did not answer within {timeout}. Nothing is held.", failure);
        }
        catch (Exception failure) when (failure is RaftRequestException or CoordinationException or ObjectDisposedException)
        {
            throw new LeaseException($"Lease '{Settings.LeaseName}': {failure.Message}", failure);
        }
    }

    /// <summary>Gives the lease back. A grant that comes later is not touched, even if the message is late.</summary>
    /// <returns>True: nothing is held any more, by this lease.</returns>
    /// <exception cref="LeaseTimeoutException">The group has not answered yet. It goes on trying, and others get the lease at the
    /// latest when its time is over.</exception>
    public override async Task<bool> Release()
    {
        // A caller that releases no longer wants a lease that is on its way.
        await Interlocked.Exchange(ref _released, new CancellationTokenSource()).CancelAsync().ConfigureAwait(false);
        await _turn.WaitAsync().ConfigureAwait(false);
        try
        {
            if (_held is { } held)
            {
                _held = null;
                await held.ReleaseAsync().WaitAsync(Settings.TimeoutSettings.OperationTimeout, _time).ConfigureAwait(false);
            }

            return true;
        }
        catch (TimeoutException late)
        {
            throw new LeaseTimeoutException(
                $"Lease '{Settings.LeaseName}' is given back here, but the group has not answered within "
                + $"{Settings.TimeoutSettings.OperationTimeout}; others may have to wait until its time is over.",
                late);
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <summary>
    /// Lets others have the lease as soon as some time has passed since somebody last relied on it here. This process need not
    /// live that long.
    /// </summary>
    internal async Task HandOnAsync(TimeSpan after)
    {
        if (_held is not { IsHeld: true })
        {
            return;
        }

        var left = after - _time.GetElapsedTime(Interlocked.Read(ref _reliedOn));
        if (left > TimeSpan.Zero)
        {
            await _client().LeaveBehindAsync(Settings.LeaseName, left).ConfigureAwait(false);
        }
        else
        {
            await Release().ConfigureAwait(false);
        }
    }

    private async Task<bool> TakeAsync(Action<Exception?>? lost, CancellationToken cancellation)
    {
        if (_held is { IsHeld: true } known)
        {
            known.OnLost(lost);
            return true;
        }

        _held = null;
        var resource = await _client().AcquireAsync(Settings.LeaseName, cancellation: cancellation).ConfigureAwait(false);
        if (resource is not { IsHeld: true })
        {
            return false;
        }

        _held = new HeldLease(resource, lost);
        Interlocked.Exchange(ref _reliedOn, _time.GetTimestamp());
        return true;
    }
}
