using Raft.Actors.Client;
using Raft.TestKit.World;

namespace Raft.Simulation.Liveness;

/// <summary>
/// A simulated application that only watches for changes. It resumes a watch that has ended, and sometimes cancels one.
/// </summary>
internal sealed class WatchingClient
{
    private readonly LivenessWorld _world;
    private readonly int _number;
    private readonly SeededRandom _random;
    private readonly IActorRef _client;
    private long _next = 1;
    private long _lastSeen;

    public WatchingClient(LivenessWorld world, int number)
    {
        (_world, _number, _random) = (world, number, SeededRandom.Stream(world.World.Seed, $"watcher {number}"));
        _client = world.StartClient(_random);
        Watch();
    }

    /// <summary>Describes the stall if the watch has delivered no write after an index, or returns null otherwise.</summary>
    public string? FindStalled(long index) =>
        _lastSeen > index ? null : $"watcher {_number} has seen no write after index {index}; its last one was {_lastSeen}";

    private void Watch()
    {
        var isCancelled = false;
        _world.Ask(_client, subscriber => new Watch(subscriber, _next), (message, watch) =>
        {
            switch (message)
            {
                case var _ when isCancelled:
                    break;
                case KeysChanged changed:
                    Check(changed);
                    isCancelled = _random.Chance(0.02);
                    watch!.Tell(isCancelled ? new StopWatching() : new ContinueWatch());
                    if (isCancelled)
                    {
                        Watch();
                    }

                    break;
                case WatchEnded { End: WatchEnd.Compacted or WatchEnd.TimedOut } ended:
                    _next = ended.End == WatchEnd.Compacted ? ended.CompactedIndex + 1 : ended.Next;
                    Watch();
                    break;
                case WatchEnded ended:
                    _world.ReportViolation($"the watch of watcher {_number} ended: {ended.Reason}");
                    break;
            }
        });
    }

    private void Check(KeysChanged changed)
    {
        var delivered = changed.Changes.Select(static change => change.Index).ToList();
        var written = _world.Writes.GetViewBetween(_next, Math.Max(_next, changed.Next - 1));
        if (!delivered.SequenceEqual(written))
        {
            _world.ReportViolation(
                $"watcher {_number} received [{string.Join(", ", delivered)}] starting at index {_next}, but the writes are "
                + $"[{string.Join(", ", written)}]");
        }

        (_next, _lastSeen) = (changed.Next, delivered[^1]);
    }
}
