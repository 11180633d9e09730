using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using Raft.Locks.Client;
using Raft.Locks.Messages;

namespace Raft.Locks;

/// <summary>An acquired lock or semaphore permit. It is held until it is disposed or lost. Thread-safe.</summary>
public sealed class HeldResource : IAsyncDisposable
{
    private readonly Action<LockEvent> _post;
    private readonly Claim _claim;
    private readonly Ownership _owner;

    [SuppressMessage("Usage", "CA2213", Justification = "It has no timer, and its token stays readable after the release.")]
    private readonly CancellationTokenSource _lost = new();
    private bool _hasEnded;
    private bool _isDisposed;

    internal HeldResource(Claim claim, long token, Action<LockEvent> post)
    {
        _post = post;
        _claim = claim;
        _owner = claim.Owner!;
        Name = claim.Name;
        Claim = new LockClaim(_owner.Name, claim.Ticket);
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
    public bool IsHeld => !Volatile.Read(ref _hasEnded) && _owner.IsValid;

    /// <summary>
    /// A token that is canceled when the permit is lost, because the group was unreachable or this process was paused for too
    /// long, or when the client stops. It is not canceled once the permit is disposed. Its callbacks delay no other permit's.
    /// </summary>
    public CancellationToken Lost => _lost.Token;

    internal LockClaim Claim { get; }

    /// <summary>The client, which sets this before its caller gets the permit.</summary>
    internal CoordinationClient Client { get; set; } = null!;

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
        Client.SendAsync(new Proclaim(Name, Token, value), cancellationToken);

    /// <summary>
    /// Releases the permit to the next waiter. If the group is unreachable, the permit is freed when this process's time to
    /// live expires.
    /// </summary>
    public ValueTask DisposeAsync()
    {
        Volatile.Write(ref _hasEnded, true);
        return Interlocked.Exchange(ref _isDisposed, true)
            ? default
            : new(Client.AskAsync(released => new LockEvent.GivenUp(_claim, released, Activity.Current)));
    }

    /// <summary>Cancels <see cref="Lost"/> unless the permit was released, and runs its callbacks on this thread.</summary>
    /// <param name="onCancelled">Runs before the application's callbacks.</param>
    internal void Lose(Action onCancelled)
    {
        if (Interlocked.Exchange(ref _hasEnded, true))
        {
            onCancelled();
            return;
        }

        try
        {
            // The last callback to be registered runs first.
            using var first = _lost.Token.Register(onCancelled);
            _lost.Cancel();
        }
        catch (AggregateException failure)
        {
            _post(new LockEvent.CallbackFailed(Name, failure));
        }
    }
}
