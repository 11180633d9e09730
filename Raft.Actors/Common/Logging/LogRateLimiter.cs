namespace Raft.Actors.Common.Logging;

/// <summary>
/// Rate-limits log messages that peers can trigger to one of each kind per <see cref="Interval"/>, and counts the suppressed
/// ones. Thread-safe.
/// </summary>
/// <param name="maxKinds">
/// The number of kinds that are tracked. Further ones count as one kind, because a spoofing sender can create any number.
/// </param>
internal sealed class LogRateLimiter(int maxKinds = 64)
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(30);

    private readonly Lock _lock = new();
    private readonly Dictionary<object, Window> _kinds = [];
    private readonly Window _overflow = new();

    /// <summary>The time on a monotonic clock, for callers outside an actor.</summary>
    public static TimeSpan SystemTime => TimeProvider.System.GetElapsedTime(0);

    /// <summary>Returns a suffix that reports the number of suppressed messages, or an empty string if there were none.</summary>
    public static string FormatSuppressed(long suppressed) =>
        suppressed == 0 ? string.Empty : $" ({suppressed} similar messages suppressed)";

    /// <summary>Returns whether to log a message now, for a limiter with only one kind.</summary>
    public bool ShouldLog(TimeSpan now, out long suppressed) => ShouldLog(string.Empty, now, out suppressed);

    /// <summary>Returns whether to log a message now.</summary>
    /// <param name="kind">A key that is equal for similar messages.</param>
    /// <param name="now">The time on a monotonic clock.</param>
    /// <param name="suppressed">The number of such messages suppressed since the last one that was logged.</param>
    public bool ShouldLog(object kind, TimeSpan now, out long suppressed)
    {
        lock (_lock)
        {
            var window = _kinds.GetValueOrDefault(kind) ?? Add(kind, now);
            suppressed = window.Suppressed;
            if (now < window.End)
            {
                window.Suppressed++;
                return false;
            }

            window.End = now + Interval;
            window.Suppressed = 0;
            return true;
        }
    }

    /// <summary>Forgets the kinds whose cause has ended, so that they are logged again. Returns whether there were any.</summary>
    public bool Reset(Func<object, bool> hasEnded)
    {
        lock (_lock)
        {
            var ended = _kinds.Keys.Where(hasEnded).ToList();
            ended.ForEach(kind => _kinds.Remove(kind));
            return ended.Count > 0;
        }
    }

    private Window Add(object kind, TimeSpan now)
    {
        if (_kinds.Count >= maxKinds && !Reset(known => _kinds[known].End <= now))
        {
            return _overflow;
        }

        var window = new Window();
        _kinds.Add(kind, window);
        return window;
    }

    private sealed class Window
    {
        public TimeSpan End { get; set; } = TimeSpan.MinValue;

        public long Suppressed { get; set; }
    }
}
