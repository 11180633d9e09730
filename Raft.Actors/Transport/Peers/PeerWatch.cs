using System.Collections.Concurrent;

namespace Raft.Actors.Transport.Peers;

/// <summary>
/// Sends <see cref="PeerUnreachable"/> to the followers and clients of a leader whose process seems to be gone, and
/// <see cref="ConnectionReset"/> to them and to the replicators.
/// </summary>
internal sealed class PeerWatch : IExtension
{
    public const int Attempts = 5;

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromMilliseconds(250);

    private readonly ConcurrentDictionary<IActorRef, Registration> _watchers = new();
    private long _registrations;

    public static PeerWatch Of(ActorSystem system) => system.WithExtension<PeerWatch, Provider>();

    public static TimeSpan PauseAfter(int attempt) => TimeSpan.FromMilliseconds(20 << attempt);

    /// <inheritdoc cref="IRemoting.Watch"/>
    public void Watch(IActorRef watcher, string? address, bool onlyResets = false)
    {
        var order = Interlocked.Increment(ref _registrations);
        _watchers[watcher] = new Registration(watcher, address, order, onlyResets);
    }

    public void Unwatch(IActorRef watcher) => _watchers.TryRemove(watcher, out _);

    public List<IActorRef> WatchersOf(string address) =>
        Find(registration => registration.Address == address && !registration.OnlyResets);

    public List<IActorRef> ResetWatchersOf(string address) => Find(registration => registration.Address == address);

    public void Notify(ConnectionReset reset) =>
        ResetWatchersOf(reset.Address).ForEach(watcher => watcher.Tell(reset, ActorRefs.NoSender));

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

    private List<IActorRef> Find(Func<Registration, bool> matches)
    {
        // LINQ over the dictionary's pairs would be JIT-compiled while the group has no leader.
        var found = _watchers.Values.Where(matches).ToList();
        found.Sort(static (left, right) => left.Order.CompareTo(right.Order));
        return found.ConvertAll(static registration => registration.Watcher);
    }

    private sealed record Registration(IActorRef Watcher, string? Address, long Order, bool OnlyResets);

    private sealed class Provider : ExtensionIdProvider<PeerWatch>
    {
        public override PeerWatch CreateExtension(ExtendedActorSystem system) => new();
    }
}
