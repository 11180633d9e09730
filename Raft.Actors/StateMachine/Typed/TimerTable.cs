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
    public long DueInLogTime(long clockOffset) => IsWallClock ? Due - clockOffset : Due;
}

/// <summary>
/// The replicated timers of a typed state machine. Each fires in a log entry of its own, so that its command has its own
/// revision. The entry names the timer, so a duplicate of it has no effect.
/// </summary>
internal sealed class TimerTable : ITimerQueue
{
    private static readonly Comparer<PendingTimer> ByDueTime = Comparer<PendingTimer>.Create(static (one, other) =>
        (one.Due, one.Id.Revision, one.Id.Position).CompareTo((other.Due, other.Id.Revision, other.Id.Position)));

    private readonly Dictionary<string, PendingTimer> _byName = new(StringComparer.Ordinal);
    private readonly SortedSet<PendingTimer> _byLogTime = new(ByDueTime);
    private readonly SortedSet<PendingTimer> _byWallClock = new(ByDueTime);

    /// <summary>Returns all timers, in an order that is the same on every replica.</summary>
    public PendingTimer[] ToArray() => [.. _byLogTime, .. _byWallClock];

    /// <summary>Adds a timer, in place of any other with its name.</summary>
    public void Set(PendingTimer timer)
    {
        Remove(timer.Name);
        _byName.Add(timer.Name, timer);
        QueueOf(timer).Add(timer);
    }

    public bool Remove(string name) => _byName.Remove(name, out var timer) && QueueOf(timer).Remove(timer);

    /// <summary>Removes and returns a timer if it is the next to fire and is due; otherwise returns null.</summary>
    public PendingTimer? TakeIfDue(TimerId id, long logTime, long clockOffset)
    {
        if (FindNext(id) is not { } timer || timer.DueInLogTime(clockOffset) > logTime)
        {
            return null;
        }

        Remove(timer.Name);
        return timer;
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
            yield return new Apply(EffectFormat.WriteFireTimer(timer.Id));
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

    public void OnSkipped(ReadOnlyMemory<byte> command, ReadOnlyMemory<byte> extensions)
    {
        if (EffectFormat.ReadFireTimer(command) is { } id && FindNext(id) is { } timer)
        {
            Remove(timer.Name);
        }
    }

    private static PendingTimer? Earlier(PendingTimer? one, PendingTimer? other, long clockOffset) =>
        one is null || other?.DueInLogTime(clockOffset) < one.DueInLogTime(clockOffset) ? other : one;

    private SortedSet<PendingTimer> QueueOf(PendingTimer timer) => timer.IsWallClock ? _byWallClock : _byLogTime;

    private PendingTimer? FindNext(TimerId id)
    {
        if (_byLogTime.Min?.Id == id)
        {
            return _byLogTime.Min;
        }

        return _byWallClock.Min?.Id == id ? _byWallClock.Min : null;
    }
}
