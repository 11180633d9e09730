namespace Raft.Actors.StateMachine.Replica.Workers;

/// <summary>The time that one command takes in a stage of the state machine, without waiting.</summary>
/// <param name="Recent">The mean of the latest commands. It reacts at once, also to a pause of the process.</param>
/// <param name="Sustained">
/// The same without the slowest measurement, so that one pause does not count. It is zero while there are few others, because
/// the first commands of a process wait for the JIT compiler.
/// </param>
internal readonly record struct ServiceTime(TimeSpan Recent, TimeSpan Sustained);

/// <summary>
/// Measures the <see cref="ServiceTime"/> from which the leader predicts how long its backlog takes. Unlike
/// <see cref="CommandMeter"/>, it follows a change within a fraction of a second. The state machine records, and the node reads.
/// </summary>
internal sealed class ServiceTimeMeter
{
    private const int MaxWindows = 16;
    private const int CommandsPerWindow = 32;

    private static readonly TimeSpan TimePerWindow = TimeSpan.FromMilliseconds(25);

    // The mean covers this much work, or all windows. Slow commands thus soon outweigh a history of fast ones.
    private static readonly TimeSpan MeanSpan = TimeSpan.FromMilliseconds(200);

    // The next commands may be of another kind.
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(5);

    // The newest window is last.
    private readonly List<(TimeSpan Time, int Commands)> _windows = [];
    private (TimeSpan Time, int Commands) _open;
    private volatile Measurement _last = new(default, default);

    public void Record(TimeSpan elapsed, int commands, TimeSpan now)
    {
        if (commands == 0)
        {
            return;
        }

        _open = (_open.Time + elapsed, _open.Commands + commands);
        if (_open.Commands < CommandsPerWindow && _open.Time < TimePerWindow)
        {
            return;
        }

        var isOutdated = now - elapsed - _last.At > MaxAge;
        _windows.RemoveRange(0, isOutdated ? _windows.Count : Math.Max(0, _windows.Count + 1 - MaxWindows));
        _windows.Add(_open);
        _open = default;
        var (recent, rest) = (SumWithout(-1), SumWithout(FindSlowest()));
        var isSustained = rest.Time >= MeanSpan || rest.Commands >= CommandsPerWindow;
        var sustained = isSustained ? rest.Time / rest.Commands : TimeSpan.Zero;
        _last = new Measurement(new ServiceTime(recent.Time / recent.Commands, sustained), now);
    }

    /// <summary>Returns the time per command; zero if no measurement is recent.</summary>
    public ServiceTime Read(TimeSpan now)
    {
        var (time, at) = _last;
        return now - at - time.Recent > MaxAge ? default : time;
    }

    private int FindSlowest()
    {
        var slowest = 0;
        for (var i = 1; i < _windows.Count; i++)
        {
            slowest = _windows[i].Time > _windows[slowest].Time ? i : slowest;
        }

        return slowest;
    }

    private (TimeSpan Time, int Commands) SumWithout(int ignored)
    {
        var time = TimeSpan.Zero;
        var commands = 0;
        for (var i = _windows.Count - 1; i >= 0 && time < MeanSpan; i--)
        {
            if (i != ignored)
            {
                time += _windows[i].Time;
                commands += _windows[i].Commands;
            }
        }

        return (time, commands);
    }

    private sealed record Measurement(ServiceTime Time, TimeSpan At);
}
