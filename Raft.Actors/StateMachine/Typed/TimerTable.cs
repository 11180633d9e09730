using Raft.Actors.Protocol.Serialization;

namespace Raft.Actors.StateMachine.Typed;

/// <summary>A timer of a typed state machine.</summary>
/// <param name="Id">Distinguishes the timer from earlier ones with the same name.</param>
/// <param name="Name">The application's name for it.</param>
/// <param name="Due">A timestamp if <paramref name="IsWallClock"/>, else a log time; in milliseconds.</param>
/// <param name="IsWallClock">Whether the time without a leader counts too.</param>
/// <param name="Command">The serialized command.</param>
internal sealed record PendingTimer(TimerId Id, string Name, long Due, bool IsWallClock, EncodedPayload Command)
{
    /// <summary>How often its command has failed. Each failure has postponed it.</summary>
    public int Failures { get; init; }

    public CommandFailed? LastFailure { get; init; }

    public long DueInLogTime(long clockOffset) => IsWallClock ? Due - clockOffset : Due;
}

/// <summary>
/// The timers among the applied rows, by their due time. Each fires in a transaction of its own, which deletes its row, so a
/// duplicate of that command has no effect.
/// </summary>
internal sealed class TimerTable : ITimerQueue
{
    private static readonly Comparer<PendingTimer> ByDueTime = Comparer<PendingTimer>.Create(static (one, other) =>
        (one.Due, one.Id.Number, one.Id.Position).CompareTo((other.Due, other.Id.Number, other.Id.Position)));

    private readonly Dictionary<string, PendingTimer> _byName = new(StringComparer.Ordinal);
    private readonly SortedSet<PendingTimer> _byLogTime = new(ByDueTime);
    private readonly SortedSet<PendingTimer> _byWallClock = new(ByDueTime);
    private readonly SortedSet<PendingTimer> _failing = new(ByDueTime);

    public string? Failure => _failing.Min is { LastFailure: { } failure } timer
        ? $"{_failing.Count} timers fail, and are retried; '{timer.Name}' has failed {timer.Failures} times, last with "
            + $"{failure.ExceptionType}: {failure.Reason}"
        : null;

    /// <summary>Returns all timers, in an order that is the same on every replica.</summary>
    public PendingTimer[] ToArray() => [.. _byLogTime, .. _byWallClock];

    /// <summary>Adds a timer, in place of any other with its name.</summary>
    public void Set(PendingTimer timer)
    {
        Remove(timer.Name);
        _byName.Add(timer.Name, timer);
        QueueOf(timer).Add(timer);
        if (timer.LastFailure is not null)
        {
            _failing.Add(timer);
        }
    }

    public void Remove(string name)
    {
        if (_byName.Remove(name, out var timer))
        {
            QueueOf(timer).Remove(timer);
            _failing.Remove(timer);
        }
    }

    public long? GetNextDue(long clockOffset) =>
        Earlier(_byLogTime.Min, _byWallClock.Min, clockOffset)?.DueInLogTime(clockOffset);

    public IEnumerable<Apply> GetDue(long logTime, long clockOffset)
    {
        using IEnumerator<PendingTimer> delays = _byLogTime.GetEnumerator();
        using IEnumerator<PendingTimer> times = _byWallClock.GetEnumerator();
        var delay = Next(delays);
        var time = Next(times);
        while (Earlier(delay, time, clockOffset) is { } timer && timer.DueInLogTime(clockOffset) <= logTime)
        {
            yield return new Apply(EffectFormat.WriteFireTimer(timer.Id, timer.Name));
            if (timer.IsWallClock)
            {
                time = Next(times);
            }
            else
            {
                delay = Next(delays);
            }
        }

        static PendingTimer? Next(IEnumerator<PendingTimer> timers) => timers.MoveNext() ? timers.Current : null;
    }

    private static PendingTimer? Earlier(PendingTimer? one, PendingTimer? other, long clockOffset) =>
        one is null || other?.DueInLogTime(clockOffset) < one.DueInLogTime(clockOffset) ? other : one;

    private SortedSet<PendingTimer> QueueOf(PendingTimer timer) => timer.IsWallClock ? _byWallClock : _byLogTime;
}
