namespace Raft.Actors.Common.Logging;

/// <summary>
/// Rate-limits a log message that peers can trigger, so that they cannot flood the log, and counts the suppressed messages.
/// Not thread-safe.
/// </summary>
/// <param name="interval">The minimum time between two messages.</param>
internal sealed class LogRateLimiter(TimeSpan interval)
{
    private TimeSpan? _lastLoggedAt;
    private long _suppressed;

    /// <summary>
    /// Returns a suffix that reports the number of suppressed messages, or an empty string if there were none.
    /// </summary>
    public static string FormatSuppressed(long suppressed) =>
        suppressed == 0 ? string.Empty : $" ({suppressed} similar messages suppressed)";

    /// <summary>Returns whether to log the message now.</summary>
    /// <param name="now">The time on a monotonic clock.</param>
    /// <param name="suppressed">The number of messages suppressed since the last one that was logged.</param>
    public bool ShouldLog(TimeSpan now, out long suppressed)
    {
        suppressed = _suppressed;
        if (_lastLoggedAt is { } lastLoggedAt && now - lastLoggedAt < interval)
        {
            _suppressed++;
            return false;
        }

        _lastLoggedAt = now;
        _suppressed = 0;
        return true;
    }
}
