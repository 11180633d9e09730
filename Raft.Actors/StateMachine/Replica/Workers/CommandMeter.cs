namespace Raft.Actors.StateMachine.Replica.Workers;

/// <summary>
/// Measures the time to apply a command. The state machine records, and the node reads. All replicas apply the same entries, so
/// their times can be compared; that of a handler which only the leader runs cannot.
/// </summary>
internal sealed class CommandMeter
{
    private const int MinCommands = 5;

    private static readonly TimeSpan MinWindow = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan MaxAge = TimeSpan.FromMinutes(10);

    private volatile Window _last = new(TimeSpan.Zero, TimeSpan.Zero, TimeSpan.Zero);
    private TimeSpan _total;
    private int _commands;

    /// <summary>When the current measurement ended.</summary>
    public TimeSpan MeasuredAt => _last.End;

    public void Record(TimeSpan elapsed, int commands, TimeSpan now)
    {
        _total += elapsed;
        _commands += commands;
        if (_commands >= MinCommands && now - _last.End >= MinWindow)
        {
            _last = new Window(now, _total / _commands, _last.Mean);
            _total = TimeSpan.Zero;
            _commands = 0;
        }
    }

    /// <summary>Returns the lower mean of the last two windows, which ignores an outlier; zero if none is recent.</summary>
    public TimeSpan GetSustained(TimeSpan now)
    {
        var (end, mean, previousMean) = _last;
        return now - end > MaxAge ? TimeSpan.Zero : new TimeSpan(Math.Min(mean.Ticks, previousMean.Ticks));
    }

    private sealed record Window(TimeSpan End, TimeSpan Mean, TimeSpan PreviousMean);
}
