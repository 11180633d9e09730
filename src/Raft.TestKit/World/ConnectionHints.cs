using Raft.Actors.Transport.Peers;

namespace Raft.TestKit.World;

/// <summary>
/// Stands in for the transport's hints that a process is gone. Any broken link may cause one at any watcher of that server, so
/// many are false, and the seed decides how many are missing.
/// </summary>
internal sealed class ConnectionHints(SimulatedWorld world)
{
    private readonly SeededRandom _random = SeededRandom.Stream(world.Seed, "hints");
    private readonly double _rate = SeededRandom.Stream(world.Seed, "hint rate").Pick(0, 0.3, 0.7, 1);

    /// <summary>Tells all who send to a server that messages may have been lost, even if their own links were fine.</summary>
    public void OnReconnected(string address)
    {
        foreach (var watcher in PeerWatch.Of(world.System).ResetWatchersOf(address))
        {
            var process = world.IncarnationOf(watcher.Path);
            var delay = _random.Between(TimeSpan.Zero, TimeSpan.FromMilliseconds(30));
            if (process.IsAlive)
            {
                world.Schedule(delay, process, () => watcher.Tell(new ConnectionReset(address), ActorRefs.NoSender));
            }
        }
    }

    public void OnDisconnected(string address)
    {
        if (!_random.Chance(_rate))
        {
            return;
        }

        foreach (var watcher in PeerWatch.Of(world.System).WatchersOf(address))
        {
            var process = world.IncarnationOf(watcher.Path);
            var delay = _random.Between(TimeSpan.Zero, TimeSpan.FromMilliseconds(5));
            for (var attempt = 0; attempt < PeerWatch.Attempts && process.IsAlive && _random.Chance(0.8); attempt++)
            {
                var hint = new PeerUnreachable(address, attempt);
                world.Schedule(delay, process, () => watcher.Tell(hint, ActorRefs.NoSender));
                delay += PeerWatch.PauseAfter(attempt);
            }
        }
    }
}
