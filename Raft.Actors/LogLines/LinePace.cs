namespace Raft.Actors.LogLines;

/// <summary>
/// Rate-limits a log message that peers can trigger, so that they cannot flood the log, and counts the suppressed messages.
/// Not thread-safe.
/// </summary>
/// <param name="interval">The minimum time between two messages.</param>
internal sealed class LinePace(TimeSpan interval)
{
    private TimeSpan? _toldAt;
    private long _inSilence;

    /// <summary>
    /// Returns a suffix that reports the number of suppressed messages, or an empty string if there were none.
    /// </summary>
    public static string Others(long inSilence) =>
        inSilence == 0 ? string.Empty : $" ({inSilence} similar messages suppressed)";

    /// <summary>Returns whether to log the message now.</summary>
    /// <param name="now">The time on a monotonic clock.</param>
    /// <param name="inSilence">The number of messages suppressed since the last one that was logged.</param>
    public bool IsTold(TimeSpan now, out long inSilence)
    {
        inSilence = _inSilence;
        if (_toldAt is { } before && now - before < interval)
        {
            _inSilence++;
            return false;
        }

        (_toldAt, _inSilence) = (now, 0);
        return true;
    }
}
