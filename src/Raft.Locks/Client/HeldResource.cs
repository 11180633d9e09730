using Raft.Locks.Client;
using Raft.Locks.Messages;

namespace Raft.Locks;

/// <summary>An acquired lock or semaphore permit. It is held until it is disposed or lost. Thread-safe.</summary>
public sealed class HeldResource : IAsyncDisposable
{
    private readonly CoordinationClient _client;
    private readonly OwnerIncarnation _incarnation;
    private int _isReleased;

    internal HeldResource(CoordinationClient client, OwnerIncarnation incarnation, string name, LockClaim claim, long token)
    {
        _client = client;
        _incarnation = incarnation;
        Name = name;
        Claim = claim;
        Token = token;
    }

    /// <summary>The resource's name.</summary>
    public string Name { get; }

    /// <summary>
    /// The fencing token, which is higher than that of every previous holder. Include it in requests to the protected
    /// resource, which must reject any token lower than the highest it has seen. This is the only protection that still works
    /// if this process is paused, for example by garbage collection.
    /// </summary>
    public long Token { get; }

    /// <summary>
    /// Whether this process still holds the permit, according to its own clock. The value can be stale as soon as it is
    /// returned; use <see cref="Token"/> for fencing.
    /// </summary>
    public bool IsHeld => Volatile.Read(ref _isReleased) == 0 && !_incarnation.IsExpired;

    /// <summary>
    /// A token that is canceled when the permit is lost, because the group was unreachable or this process was paused for too
    /// long.
    /// </summary>
    public CancellationToken Lost => _incarnation.ExpiredToken;

    internal LockClaim Claim { get; }

    /// <summary>
    /// Publishes a value with this permit, such as the address of the elected leader. Any client that inspects the resource
    /// can read it.
    /// </summary>
    /// <param name="value">The value to publish.</param>
    /// <param name="cancellationToken">Cancels the wait. The value may still be published.</param>
    /// <exception cref="CoordinationException">
    /// The permit was lost, or the value is too long. Nothing was published.
    /// </exception>
    /// <exception cref="Raft.RaftRequestException">
    /// The group did not respond. The value may have been published.
    /// </exception>
    public Task ProclaimAsync(string value, CancellationToken cancellationToken = default) =>
        _client.SendAsync(new Proclaim(Name, Token, value), cancellationToken);

    /// <summary>
    /// Releases the permit to the next waiter. If the group is unreachable, the permit is freed when this process's time to
    /// live expires.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isReleased, 1) == 0)
        {
            // The caller may acquire the resource again without awaiting this call, and must not find its own old claim.
            var release = _client.ReleaseAsync(_incarnation, Name, Claim);
            _client.TrackRelease(Name, release);
            await release.ConfigureAwait(false);
        }
    }

    /// <summary>Starts the release without blocking or throwing, for a finalizer.</summary>
    internal void ReleaseInBackground() => _client.TrackRelease(Name, Task.Run(() => DisposeAsync().AsTask()));
}
