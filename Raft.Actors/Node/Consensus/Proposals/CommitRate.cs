namespace Raft.Actors.Node.Consensus.Proposals;

/// <summary>Measures how fast the disks and links of a majority store entries, to predict how long a backlog takes.</summary>
internal sealed class CommitRate
{
    // The time of a smaller amount is mostly latency, which does not grow with the backlog.
    private const long MinBytes = 1024 * 1024;

    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(10);

    private long _bytes;
    private TimeSpan _busyTime;
    private TimeSpan _committedAt;
    private TimeSpan _measuredAt;
    private double _lastTicksPerByte;
    private double _previousTicksPerByte;

    /// <summary>Records a commit of entries, of which the first was admitted at a given time.</summary>
    public void Record(long bytes, TimeSpan admittedAt, TimeSpan now)
    {
        var wasIdle = admittedAt > _committedAt;
        _bytes = bytes + (wasIdle ? 0 : _bytes);
        _busyTime = wasIdle ? now - admittedAt : _busyTime + (now - _committedAt);
        _committedAt = now;
        if (_bytes >= MinBytes)
        {
            _previousTicksPerByte = _lastTicksPerByte;
            _lastTicksPerByte = (double)_busyTime.Ticks / _bytes;
            _measuredAt = now;
            _bytes = 0;
            _busyTime = TimeSpan.Zero;
        }
    }

    /// <summary>Returns the time to commit some bytes, by the faster of two measurements; zero if none is recent.</summary>
    public TimeSpan Predict(long bytes, TimeSpan now) => now - _measuredAt > MaxAge
        ? TimeSpan.Zero
        : new TimeSpan((long)(bytes * Math.Min(_lastTicksPerByte, _previousTicksPerByte)));
}
