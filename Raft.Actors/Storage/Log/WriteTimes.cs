namespace Raft.Actors.Storage.Log;

/// <summary>Keeps the durations of a journal's latest writes.</summary>
internal sealed class WriteTimes
{
    private const int Samples = 3;

    // An idle group writes nothing, so it would otherwise report a disk as slow long after its repair.
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(30);

    private readonly long[] _ticks = new long[Samples];
    private int _next;
    private TimeSpan _recordedAt;

    /// <summary>The duration of the last write.</summary>
    public TimeSpan Last { get; private set; }

    public void Record(TimeSpan duration, TimeSpan now)
    {
        Last = duration;
        _ticks[_next] = Last.Ticks;
        _next = (_next + 1) % Samples;
        _recordedAt = now;
    }

    /// <summary>Returns the shortest of the latest durations, which ignores outliers; zero if none is recent.</summary>
    public TimeSpan GetSustained(TimeSpan now) => now - _recordedAt > MaxAge ? TimeSpan.Zero : new TimeSpan(_ticks.Min());
}
