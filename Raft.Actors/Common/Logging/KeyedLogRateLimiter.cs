namespace Raft.Actors.Common.Logging;

/// <summary>
/// Rate-limits log messages that peers can trigger to one per minute for each kind (<see cref="LogRateLimiter"/>).
/// Thread-safe.
/// </summary>
/// <typeparam name="TKind">
/// The key that identifies a kind of message. All keys are cleared once there are a thousand, because unknown senders can
/// create any number.
/// </typeparam>
/// <param name="time">The clock.</param>
internal sealed class KeyedLogRateLimiter<TKind>(TimeProvider time)
    where TKind : notnull
{
    /// <summary>The minimum time between two messages of the same kind.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    private const int MaxKinds = 1000;

    private readonly Lock _lock = new();
    private readonly Dictionary<TKind, LogRateLimiter> _kinds = [];
    private readonly long _start = time.GetTimestamp();

    /// <summary>
    /// Returns whether to log a message and, if so, how many of its kind were suppressed since the last one.
    /// </summary>
    public bool ShouldLog(TKind kind, out long suppressed)
    {
        lock (_lock)
        {
            if (!_kinds.TryGetValue(kind, out var limiter))
            {
                if (_kinds.Count >= MaxKinds)
                {
                    _kinds.Clear();
                }

                _kinds[kind] = limiter = new LogRateLimiter(Interval);
            }

            return limiter.ShouldLog(time.GetElapsedTime(_start), out suppressed);
        }
    }

    /// <summary>
    /// Resets the rate limit for the kinds of message whose cause has ended, so that their next message is logged
    /// immediately. Returns whether any was reset.
    /// </summary>
    public bool Reset(Func<TKind, bool> hasEnded)
    {
        lock (_lock)
        {
            var ended = _kinds.Keys.Where(hasEnded).ToList();
            ended.ForEach(kind => _kinds.Remove(kind));
            return ended.Count > 0;
        }
    }
}
