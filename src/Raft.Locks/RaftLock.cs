using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Medallion.Threading;
using Raft.Locks.Messages;

namespace Raft.Locks;

/// <summary>
/// Implements DistributedLock's lock and semaphore; a lock is a semaphore with one permit. It first requests the name and the
/// permit count unchanged, and hashes the name or shards the permits only if the group rejects them. All servers have the
/// same <see cref="CoordinationLimits"/>, so all processes adapt in the same way, and locks that an older release could
/// acquire keep their resource names.
/// </summary>
/// <remarks>
/// The group refuses a second size only for one resource, and the first shards of two large sizes are equal. So the holder of a
/// shard's permit also holds a <i>size marker</i>: a permit of a resource whose name contains the size.
/// </remarks>
internal sealed class RaftLock(CoordinationClient client, string name, int permits, bool isSemaphore)
    : IDistributedLock, IDistributedSemaphore
{
    // How long a caller waits in the first shard's queue before it tries the other shards again.
    private static readonly TimeSpan ShardRetryInterval = TimeSpan.FromSeconds(1);

    public string Name => name;

    public int MaxCount => permits;

    public ValueTask<IDistributedSynchronizationHandle?> TryAcquireAsync(
        TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        new(TryAcquireCoreAsync(Validate(timeout), cancellationToken));

    public ValueTask<IDistributedSynchronizationHandle> AcquireAsync(
        TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        new(AcquireCoreAsync(Validate(timeout), cancellationToken));

    // Run on the thread pool, because blocking on the caller's synchronization context could deadlock.
    public IDistributedSynchronizationHandle? TryAcquire(
        TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        Task.Run(() => TryAcquireAsync(timeout, cancellationToken).AsTask(), CancellationToken.None).GetAwaiter().GetResult();

    public IDistributedSynchronizationHandle Acquire(
        TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        Task.Run(() => AcquireAsync(timeout, cancellationToken).AsTask(), CancellationToken.None).GetAwaiter().GetResult();

    /// <summary>
    /// Validates a timeout as the DistributedLock package does: whole milliseconds from -1 (infinite) to
    /// <see cref="int.MaxValue"/>.
    /// </summary>
    private static TimeSpan Validate(TimeSpan? timeout) =>
        (long)(timeout ?? Timeout.InfiniteTimeSpan).TotalMilliseconds is >= Timeout.Infinite and <= int.MaxValue and var millis
            ? TimeSpan.FromMilliseconds(millis)
            : throw new ArgumentOutOfRangeException(
                nameof(timeout), timeout, $"Use 0 to {int.MaxValue} ms, or Timeout.InfiniteTimeSpan to wait without a limit.");

    // Never change this hash: two releases would then look for one lock under two names. The input is the name's UTF-16 code
    // units.
    private string HashedName() => $"sha256:{Convert.ToHexStringLower(SHA256.HashData(MemoryMarshal.AsBytes(name.AsSpan())))}";

    private async Task<IDistributedSynchronizationHandle> AcquireCoreAsync(
        TimeSpan timeout, CancellationToken cancellationToken) =>
        await TryAcquireCoreAsync(timeout, cancellationToken).ConfigureAwait(false)
        ?? throw new TimeoutException($"Failed to acquire '{name}' within {timeout}");

    private async Task<IDistributedSynchronizationHandle?> TryAcquireCoreAsync(
        TimeSpan timeout, CancellationToken cancellationToken)
    {
        var started = client.Time.GetTimestamp();
        var resource = name.Length > 0 ? name : HashedName();
        int? shardedBy = null;
        HeldResource? held;
        try
        {
            held = await client.AcquireAsync(resource, timeout, permits, cancellationToken).ConfigureAwait(false);
        }
        catch (CoordinationException failure) when (failure.Refusal?.MaxPermits is { } shardSize)
        {
            shardedBy = shardSize;
            held = await AcquireShardedAsync(shardSize, Remaining, cancellationToken).ConfigureAwait(false);
        }
        catch (CoordinationException failure) when (failure.Refusal?.MaxNameLength is not null)
        {
            held = await client.AcquireAsync(HashedName(), Remaining(), permits, cancellationToken).ConfigureAwait(false);
        }

        if (held is null)
        {
            return null;
        }

        return !isSemaphore
            ? new RaftLockHandle(held)
            : await RequireOneSizeAsync(held, shardedBy, Remaining, cancellationToken).ConfigureAwait(false)
                ?? await TryAcquireCoreAsync(timeout == Timeout.InfiniteTimeSpan ? timeout : Remaining(), cancellationToken)
                    .ConfigureAwait(false);

        TimeSpan Remaining() => timeout == Timeout.InfiniteTimeSpan
            ? TimeSpan.MaxValue
            : TimeSpan.FromTicks(Math.Max(0, (timeout - client.Time.GetElapsedTime(started)).Ticks));
    }

    /// <summary>
    /// Releases a permit and throws if the semaphore is also held with another size, and so under other names. Each caller looks
    /// after it has acquired, so one of two that acquire together sees the other.
    /// </summary>
    /// <returns>The permit's handle; null if the permit was lost meanwhile.</returns>
    private async Task<RaftLockHandle?> RequireOneSizeAsync(
        HeldResource held, int? shardSize, Func<TimeSpan> remaining, CancellationToken cancellationToken)
    {
        var handle = new RaftLockHandle(held);
        var isAccepted = false;
        try
        {
            if (shardSize is { } size)
            {
                // Each shard has its own marker, which its holders release first, so the marker has a free permit.
                var marker = OwnMarkers() + held.Name[(held.Name.LastIndexOf('/') + 1)..];
                handle.SizeMarker = await client.AcquireAsync(marker, remaining(), size, cancellationToken).ConfigureAwait(false);
                if (handle.SizeMarker is null)
                {
                    return null;
                }
            }

            if (await IsHeldWithOtherSizeAsync(shardSize is not null, remaining, cancellationToken).ConfigureAwait(false))
            {
                throw new CoordinationException($"maxCount = {permits}: '{name}' has another one, as long as anybody holds it");
            }

            isAccepted = held.IsHeld;
            return isAccepted ? handle : null;
        }
        finally
        {
            if (!isAccepted)
            {
                await handle.DisposeAsync().ConfigureAwait(false);
            }
        }
    }

    private string OwnMarkers() => $"{HashedName()}#{permits}/";

    private async Task<bool> IsHeldWithOtherSizeAsync(bool isSharded, Func<TimeSpan> remaining, CancellationToken token)
    {
        while (true)
        {
            try
            {
                return isSharded
                    ? await IsHeldUnshardedAsync(token).ConfigureAwait(false)
                        || await IsOtherMarkerHeldAsync(token).ConfigureAwait(false)
                    : await client.FindHeldAsync($"{HashedName()}/", after: null, token).ConfigureAwait(false) is not null;
            }
            catch (RaftRequestException failure) when (!failure.IsPermanent && remaining() > TimeSpan.Zero)
            {
                // The read has taken its whole timeout, and the caller waits out the outage.
            }
        }
    }

    private async Task<bool> IsHeldUnshardedAsync(CancellationToken token)
    {
        var resource = name.Length > 0 && name.Length <= new CoordinationLimits().NameLength ? name : HashedName();
        return (await client.InspectAsync(resource, token).ConfigureAwait(false)).Holders.Count > 0;
    }

    /// <summary>Looks before and after the markers of this size, whose names end in digits.</summary>
    private async Task<bool> IsOtherMarkerHeldAsync(CancellationToken token)
    {
        var (all, own) = ($"{HashedName()}#", OwnMarkers());
        var first = await client.FindHeldAsync(all, after: null, token).ConfigureAwait(false);
        return (first is not null && !first.StartsWith(own, StringComparison.Ordinal))
            || await client.FindHeldAsync(all, after: $"{own}~", token).ConfigureAwait(false) is not null;
    }

    /// <summary>
    /// Acquires a permit of a semaphore that is sharded over several resources, from the first shard that has one free.
    /// </summary>
    private async Task<HeldResource?> AcquireShardedAsync(
        int shardSize, Func<TimeSpan> remaining, CancellationToken cancellationToken)
    {
        var prefix = HashedName();
        var wait = TimeSpan.Zero;
        do
        {
            try
            {
                for (var first = 0L; first < permits; first += shardSize)
                {
                    var size = (int)Math.Min(shardSize, permits - first);
                    var acquiring = client.AcquireAsync($"{prefix}/{first}", first == 0 ? wait : null, size, cancellationToken);
                    if (await acquiring.ConfigureAwait(false) is { } held)
                    {
                        return held;
                    }
                }
            }
            catch (RaftRequestException failure) when (!failure.IsPermanent && remaining() > TimeSpan.Zero)
            {
                // Retry transient failures until the timeout, as CoordinationClient.AcquireAsync does.
            }

            wait = TimeSpan.FromTicks(Math.Min(remaining().Ticks, ShardRetryInterval.Ticks));
        }
        while (wait > TimeSpan.Zero);

        return null;
    }
}
