using Raft.Actors.Protocol.Payloads;
using Raft.Tables.Formats;

namespace Raft.Tables.Timers;

/// <summary>A timer of a typed state machine.</summary>
/// <param name="Id">Distinguishes the timer from earlier ones with the same name.</param>
/// <param name="Name">The application's name for it.</param>
/// <param name="Due">A timestamp if <paramref name="IsWallClock"/>, else a log time; in milliseconds.</param>
/// <param name="IsWallClock">Whether the time without a leader counts too.</param>
/// <param name="Command">The serialized command.</param>
internal sealed record PendingTimer(TimerId Id, string Name, long Due, bool IsWallClock, EncodedPayload Command)
{
    // This object, its entries in a table's collections, and the header of its row's array.
    private const int Overhead = 272;
    private const int RecurrenceOverhead = 40;

    /// <summary>The wall time for which it was scheduled. Failures postpone only <see cref="Due"/>.</summary>
    public long ScheduledAt { get; init; }

    /// <summary>Whether it was scheduled for a time of day, but now waits for a backoff in log time.</summary>
    public bool WasWallClock { get; init; }

    /// <summary>The ID of its command's schema.</summary>
    public ulong? SchemaId { get; init; }

    public AttemptRecord Record { get; init; } = AttemptRecord.None;

    /// <summary>The schedule of its later runs; null if it fires once.</summary>
    public Recurrence? Recurrence { get; init; }

    /// <summary>The W3C <c>traceparent</c> of the command that scheduled it; null if that was not traced.</summary>
    public string? TraceParent { get; init; }

    /// <summary>The stored name of its command's type.</summary>
    public string Type => TypedPayloads.TypeNameIn(Command);

    /// <summary>The memory that it takes in a <see cref="TimerTable"/>, beside its row, in bytes.</summary>
    public long MemoryBytes => Overhead + HeapSize.Of(Name) + HeapSize.Of(TraceParent) + HeapSize.Of(Record)
        + (Recurrence is { } rule ? RecurrenceOverhead + HeapSize.Of(rule.Cron) + HeapSize.Of(rule.TimeZone) : 0);

    public long DueInLogTime(long clockOffset) => IsWallClock ? Due - clockOffset : Due;

    public PendingTimer PostponeTo(long logTime) =>
        this with { Due = logTime, IsWallClock = false, WasWallClock = WasWallClock || IsWallClock };

    public PendingTimer ScheduleAt(long time) =>
        this with { Due = time, ScheduledAt = time, IsWallClock = true, WasWallClock = false };
}

/// <summary>
/// The timers among the applied rows, by their due time. Each fires in a transaction of its own, which deletes its row, so a
/// duplicate of that command has no effect.
/// </summary>
internal sealed class TimerTable : ITimerQueue
{
    private static readonly Comparer<PendingTimer> ByDueTime = Comparer<PendingTimer>.Create(static (left, right) =>
        (left.Due, left.Id.Number, left.Id.Position).CompareTo((right.Due, right.Id.Number, right.Id.Position)));

    private readonly Dictionary<string, PendingTimer> _byName = new(StringComparer.Ordinal);
    private readonly SortedSet<PendingTimer> _byLogTime = new(ByDueTime);
    private readonly SortedSet<PendingTimer> _byWallClock = new(ByDueTime);
    private readonly SortedSet<PendingTimer> _failing = new(ByDueTime);
    private readonly SortedSet<PendingTimer> _parked = new(ByDueTime);
    private readonly SortedSet<PendingTimer> _fatal = new(ByDueTime);

    public bool IsPaused { get; set; }

    /// <summary>The term in which this server took these timers over from a lost leader. It is not replicated.</summary>
    public long? InheritedInTerm { get; set; }

    public int Count => _byName.Count;

    /// <summary>The sum of <see cref="PendingTimer.MemoryBytes"/>.</summary>
    public long MemoryBytes { get; private set; }

    /// <summary>The number of timers that have failed, and are retried.</summary>
    public int FailingCount => _failing.Count;

    public int ParkedCount => _parked.Count;

    public PendingTimer? FirstFailed => _parked.Min ?? _failing.Min;

    /// <summary>The timers that were parked because leaders were lost.</summary>
    public IEnumerable<PendingTimer> Fatal => _fatal.Count == 0 ? [] : _fatal;

    /// <summary>Returns all timers, in an order that is the same on every replica.</summary>
    public PendingTimer[] ToArray() => [.. _byLogTime, .. _byWallClock, .. _parked];

    public PendingTimer? Find(string name) => _byName.GetValueOrDefault(name);

    /// <summary>Adds a timer, in place of any other with its name.</summary>
    public void Set(PendingTimer timer)
    {
        Remove(timer.Name);
        _byName.Add(timer.Name, timer);
        MemoryBytes += timer.MemoryBytes;
        QueueOf(timer).Add(timer);
        if (timer.Record.IsFatal)
        {
            _fatal.Add(timer);
        }
        else if (timer.Record is { IsParked: false, LastError: not null })
        {
            _failing.Add(timer);
        }
    }

    public void Remove(string name)
    {
        if (_byName.Remove(name, out var timer))
        {
            MemoryBytes -= timer.MemoryBytes;
            QueueOf(timer).Remove(timer);
            _failing.Remove(timer);
            _fatal.Remove(timer);
        }
    }

    public long? GetNextDue(long clockOffset) =>
        IsPaused ? null : Earlier(_byLogTime.Min, _byWallClock.Min, clockOffset)?.DueInLogTime(clockOffset);

    public IEnumerable<Apply> GetDue(long logTime, long clockOffset)
    {
        using IEnumerator<PendingTimer> delays = _byLogTime.GetEnumerator();
        using IEnumerator<PendingTimer> times = _byWallClock.GetEnumerator();
        var delay = Next(delays);
        var time = Next(times);
        while (!IsPaused && Earlier(delay, time, clockOffset) is { } timer && timer.DueInLogTime(clockOffset) <= logTime)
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

    private static PendingTimer? Earlier(PendingTimer? first, PendingTimer? second, long clockOffset) =>
        first is null || second?.DueInLogTime(clockOffset) < first.DueInLogTime(clockOffset) ? second : first;

    private SortedSet<PendingTimer> QueueOf(PendingTimer timer) => timer switch
    {
        { Record.IsParked: true } => _parked,
        { IsWallClock: true } => _byWallClock,
        _ => _byLogTime,
    };
}
