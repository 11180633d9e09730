using System.Diagnostics;

namespace Raft.Actors.Transport.Classic;

/// <summary>
/// Paces the attempts to connect to each peer: the first ones come at once, and further ones ever more slowly. It replaces
/// Akka.Remote's gate, which is as long after a reset as for a peer that is down, and drops messages meanwhile. Akka.Remote
/// buffers them while an attempt waits here. Thread-safe.
/// </summary>
internal sealed class ReconnectBackoff
{
    private const int FreeAttempts = 2;
    private const int MaxPeers = 10_000;

    private static readonly TimeSpan MinDelay = TimeSpan.FromMilliseconds(25);
    private static readonly TimeSpan MaxDelay = TimeSpan.FromMilliseconds(400);

    // Attempts count whether or not they succeed, because a proxy accepts connections to a peer that is down.
    private static readonly TimeSpan ForgetAfter = TimeSpan.FromSeconds(1);

    private readonly Dictionary<Address, (int Count, TimeSpan LastAt)> _attempts = [];
    private readonly long _startedAt = Stopwatch.GetTimestamp();

    /// <summary>Records an attempt, and returns how long it must wait.</summary>
    public TimeSpan NextDelay(Address peer) => NextDelay(peer, Stopwatch.GetElapsedTime(_startedAt));

    internal TimeSpan NextDelay(Address peer, TimeSpan now)
    {
        lock (_attempts)
        {
            if (_attempts.Count >= MaxPeers)
            {
                _attempts.Clear();
            }

            var earlier = _attempts.TryGetValue(peer, out var known) && now - known.LastAt < ForgetAfter ? known.Count : 0;
            var delay = earlier < FreeAttempts ? TimeSpan.Zero : MinDelay * (1 << (earlier - FreeAttempts));
            _attempts[peer] = (delay < MaxDelay ? earlier + 1 : earlier, now + delay);
            return delay;
        }
    }
}
