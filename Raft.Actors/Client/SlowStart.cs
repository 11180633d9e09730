namespace Raft.Actors.Client;

/// <summary>
/// Limits a session's commands in flight by how many have recently completed, like TCP's slow start. The leader knows what
/// commands cost only after it has run some, and cannot take back those that it has logged meanwhile.
/// </summary>
internal sealed class SlowStart
{
    private const int InitialWindow = 64;
    private const int GrowthPerCompletion = 3;

    private static readonly TimeSpan Period = TimeSpan.FromSeconds(1);

    private TimeSpan _periodStart;
    private int _current;
    private int _previous;

    /// <summary>The number of commands that may be in flight.</summary>
    public long Window => InitialWindow + ((long)GrowthPerCompletion * (_current + _previous));

    public void OnCompleted(TimeSpan now)
    {
        if (now - _periodStart >= Period)
        {
            _periodStart = now;
            _previous = _current;
            _current = 0;
        }

        _current++;
    }

    /// <summary>Forgets old completions. Called when no command is in flight, so that a slow group keeps its window.</summary>
    public void OnIdle(TimeSpan now)
    {
        if (now - _periodStart >= 2 * Period)
        {
            _previous = 0;
            _current = 0;
        }
    }
}
