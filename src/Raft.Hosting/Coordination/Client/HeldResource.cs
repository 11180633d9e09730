using Raft.Coordination.Messages;

namespace Raft.Coordination.Client;

/// <summary>A permit of a resource, until it is disposed or lost.</summary>
public sealed class HeldResource : IAsyncDisposable
{
    private readonly CoordinationClient _client;
    private readonly OwnerLife _life;
    private readonly Claim _claim;
    private int _isReleased;

    internal HeldResource(CoordinationClient client, OwnerLife life, string name, Claim claim, long token) =>
        (_client, _life, Name, _claim, Token) = (client, life, name, claim, token);

    /// <summary>The resource's name.</summary>
    public string Name { get; }

    /// <summary>
    /// The fencing token, higher than that of every holder before. Send it along to what the resource protects, and have that
    /// refuse a lower one than it has seen. It is the only protection that also holds when this process stands still at the wrong
    /// moment.
    /// </summary>
    public long Token { get; }

    /// <summary>
    /// Whether this process still has it, by its own clock. True says so for this moment, not for the next: see
    /// <see cref="Token"/>.
    /// </summary>
    public bool IsHeld => Volatile.Read(ref _isReleased) == 0 && !_life.IsOver;

    /// <summary>Fires when it is lost: the group was out of reach for too long, or this process stood still.</summary>
    public CancellationToken Lost => _life.Over;

    /// <summary>Tells everybody who asks a text, such as this process's address.</summary>
    /// <exception cref="CoordinationException">It is lost, or the text is too long.</exception>
    /// <exception cref="Raft.Actors.Client.RaftRequestException">The group did not answer.</exception>
    public Task ProclaimAsync(string value, CancellationToken cancellation = default) =>
        _client.SendAsync(new Proclaim(Name, Token, value), cancellation);

    /// <summary>Gives it to the next in line. If the group is out of reach, it gets it when this process's time is
    /// over.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isReleased, 1) == 0)
        {
            await _client.ReleaseAsync(_life, Name, _claim).ConfigureAwait(false);
        }
    }

    /// <summary>Starts the release without blocking or throwing, for a finalizer.</summary>
    internal void ReleaseInBackground() => _client.TrackRelease(Name, Task.Run(() => DisposeAsync().AsTask()));
}
