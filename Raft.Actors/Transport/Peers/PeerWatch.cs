using System.Collections.Concurrent;
using Akka.Event;

namespace Raft.Actors.Transport.Peers;

/// <summary>
/// A hint that a process is gone: its connection closed, and could not be reopened promptly. It may be false or missing, so
/// safety must never depend on it.
/// </summary>
/// <param name="Address">The address of the process's actor system.</param>
/// <param name="Attempt">Counts the attempts to reconnect, from 0. Each failure repeats the hint.</param>
internal sealed record PeerUnreachable(string Address, int Attempt) : IDeadLetterSuppression, INoSerializationVerificationNeeded;

/// <summary>
/// Sends <see cref="PeerUnreachable"/> to the followers and clients of a leader whose process seems to be gone.
/// </summary>
internal sealed class PeerWatch : IExtension
{
    public const int Attempts = 5;

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromMilliseconds(200);

    private readonly ConcurrentDictionary<IActorRef, (string? Address, long Order)> _watchers = new();
    private long _registrations;

    public static PeerWatch Of(ActorSystem system) => system.WithExtension<PeerWatch, Provider>();

    public static TimeSpan PauseAfter(int attempt) => TimeSpan.FromMilliseconds(20 << attempt);

    /// <summary>Sets the one address that an actor watches.</summary>
    public void Watch(IActorRef watcher, string? address) =>
        _watchers[watcher] = (address, Interlocked.Increment(ref _registrations));

    public void Unwatch(IActorRef watcher) => _watchers.TryRemove(watcher, out _);

    public List<IActorRef> WatchersOf(string address) =>
        [.. _watchers.Where(pair => pair.Value.Address == address).OrderBy(static pair => pair.Value.Order).Select(static pair =>
            pair.Key)];

    /// <summary>Finds out whether a watched process can be reached again, after its connection has closed.</summary>
    public async Task OnClosedAsync(string address, Func<Task<bool>> tryConnect)
    {
        var watchers = WatchersOf(address);
        for (var attempt = 0; attempt < Attempts && watchers.Count > 0; attempt++)
        {
            var connecting = tryConnect();
            var isPrompt = await Task.WhenAny(connecting, Task.Delay(ConnectTimeout)).ConfigureAwait(false) == connecting;
            if (!isPrompt || !await connecting.ConfigureAwait(false))
            {
                var hint = new PeerUnreachable(address, attempt);
                watchers.ForEach(watcher => watcher.Tell(hint, ActorRefs.NoSender));
            }
            else if (attempt > 0)
            {
                // The first success proves nothing: a dying process may close its listening socket last.
                return;
            }

            await Task.Delay(PauseAfter(attempt)).ConfigureAwait(false);
        }
    }

    private sealed class Provider : ExtensionIdProvider<PeerWatch>
    {
        public override PeerWatch CreateExtension(ExtendedActorSystem system) => new();
    }
}
