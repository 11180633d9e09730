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
        var isSharded = false;
        HeldResource? held;
        try
        {
            held = await client.AcquireAsync(resource, timeout, permits, cancellationToken).ConfigureAwait(false);
        }
        catch (CoordinationException failure) when (failure.Refusal?.MaxPermits is { } shardSize)
        {
            isSharded = true;
            held = await AcquireShardedAsync(shardSize, Remaining, cancellationToken).ConfigureAwait(false);
        }
        catch (CoordinationException failure) when (failure.Refusal?.MaxNameLength is not null)
        {
            held = await client.AcquireAsync(HashedName(), Remaining(), permits, cancellationToken).ConfigureAwait(false);
        }

        if (held is not null && isSemaphore)
        {
            await RequireOneSizeAsync(held, isSharded, Remaining, cancellationToken).ConfigureAwait(false);
            if (!held.IsHeld)
            {
                await held.DisposeAsync().ConfigureAwait(false);
                return await TryAcquireCoreAsync(timeout == Timeout.InfiniteTimeSpan ? timeout : Remaining(), cancellationToken)
                    .ConfigureAwait(false);
            }
        }

        return held is null ? null : new RaftLockHandle(held);

        TimeSpan Remaining() => timeout == Timeout.InfiniteTimeSpan
            ? TimeSpan.MaxValue
            : TimeSpan.FromTicks(Math.Max(0, (timeout - client.Time.GetElapsedTime(started)).Ticks));
    }

    /// <summary>
    /// Releases a permit if the semaphore is also held with a size on the other side of the limit, and so under other names. Each
    /// side looks after it has acquired, so one of two that acquire together sees the other.
    /// </summary>
    private async Task RequireOneSizeAsync(
        HeldResource held, bool isSharded, Func<TimeSpan> remaining, CancellationToken cancellationToken)
    {
        try
        {
            if (await IsHeldWithOtherSizeAsync(isSharded, remaining, cancellationToken).ConfigureAwait(false))
            {
                var other = isSharded ? "smaller" : "larger";
                throw new CoordinationException($"maxCount = {permits}: '{name}' has a {other} one, as long as anybody holds it");
            }
        }
        catch
        {
            await held.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    private async Task<bool> IsHeldWithOtherSizeAsync(bool isSharded, Func<TimeSpan> remaining, CancellationToken token)
    {
        var unsharded = name.Length > 0 && name.Length <= new CoordinationLimits().NameLength ? name : HashedName();
        while (true)
        {
            try
            {
                return isSharded
                    ? (await client.InspectAsync(unsharded, token).ConfigureAwait(false)).Holders.Count > 0
                    : await client.IsAnyHeldAsync($"{HashedName()}/", token).ConfigureAwait(false);
            }
            catch (RaftRequestException failure) when (!failure.IsPermanent && remaining() > TimeSpan.Zero)
            {
                // The read has taken its whole timeout, and the caller waits out the outage.
            }
        }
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
