using System.Runtime.CompilerServices;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Serialization.Json;
using Raft.Actors.Serialization.Schemas;
using Raft.Tables.Formats;
using Raft.Tables.Outbox;
using Raft.Tables.Rows;
using Raft.Tables.Tables;
using Raft.Tables.Timers;
using Raft.Tables.Transactions;

namespace Raft;

/// <summary>
/// Gives a command's handler the time, and lets it schedule timers and send outbox messages. Those are part of its
/// transaction, so an exception discards them too. The context is valid only until the handler returns.
/// </summary>
/// <remarks>Values are serialized as JSON when they are passed, so they may be part of the state.</remarks>
public sealed class CommandContext
{
    private readonly Transaction _transaction;
    private readonly HandlerTable _handlers;
    private readonly TransactionInput _input;
    private readonly PendingTimer? _timer;
    private long? _number;
    private int _timers;
    private int _messages;

    internal CommandContext(Transaction transaction, HandlerTable handlers, TransactionInput input, PendingTimer? timer)
    {
        _transaction = transaction;
        _handlers = handlers;
        _input = input;
        _timer = timer;
    }

    /// <summary>
    /// A number above that of every committed command, also after a restore. Use it for IDs, versions and fencing tokens. It has
    /// gaps, and is not a revision for a watch.
    /// </summary>
    public long TransactionNumber => _number ??= TakeNumber();

    /// <summary>
    /// The wall time, in UTC, to the millisecond. It is the leader's, unless a majority of the servers contradicts that. It goes
    /// back when clocks are corrected, so order events by <see cref="TransactionNumber"/>.
    /// </summary>
    /// <remarks>
    /// If the leader's clock differs from most by more than <c>raft.health.max-clock-skew</c>, this is the latest time that a
    /// majority of the clocks has reached: with three servers, the middle clock.
    /// </remarks>
    public DateTimeOffset Timestamp => DateTimeOffset.FromUnixTimeMilliseconds(_input.Timestamp);

    /// <summary>
    /// The total time for which the group has had a leader. Changes of a wall clock do not affect it, so use it for durations.
    /// </summary>
    public TimeSpan LogTime => TimeSpan.FromMilliseconds(_input.LogTime);

    /// <summary>
    /// The time for which the running timer was scheduled, in UTC, however late it fires; null for a client's command. It is
    /// never after <see cref="Timestamp"/>. For a delay, it moves with clocks that are set back by more than a minute.
    /// </summary>
    public DateTimeOffset? ScheduledTime =>
        _timer is null ? null : DateTimeOffset.FromUnixTimeMilliseconds(Math.Min(_timer.ScheduledAt, _input.Timestamp));

    /// <summary>The <c>traceparent</c> that timers and messages continue; null if the command is not traced.</summary>
    internal string? TraceParent { get; set; }

    /// <summary>The refusal of the command, if it has sent a type of message of which the outbox is full.</summary>
    internal OutboxFull? FullOutbox { get; private set; }

    /// <summary>Schedules a command after a delay, in place of any timer with the same name.</summary>
    /// <param name="name">The timer's name, such as <c>hold/12</c>.</param>
    /// <param name="delay">
    /// The delay in <see cref="LogTime"/>, which pauses while the group has no leader. Zero or less means as soon as possible.
    /// That includes <see cref="Timeout.InfiniteTimeSpan"/>, which is also what a deadline 1 ms ago yields.
    /// </param>
    /// <param name="command">The command. It commits exactly once and never early; if it fails, it is retried.</param>
    /// <exception cref="InvalidOperationException">The state machine has no handler for the command.</exception>
    /// <exception cref="ArgumentException">The command would not be read back equal (docs/guide/serialization.md).</exception>
    /// <remarks>
    /// A change of leader does not pause the delay. If the clocks are set back meanwhile, the timer waits that much longer, so
    /// that its handler sees no <see cref="Timestamp"/> before the due time. A step of more than a minute is ignored, because it
    /// corrects a wrong clock. A restart of all servers can add up to two minutes (<c>raft.log-time-interval</c>).
    /// </remarks>
    public void Schedule(string name, TimeSpan delay, IRaftCommand command) =>
        Write(CreateTimer(name, Timestamp, command) with
        {
            Due = TimerRules.GetEndOfDelay(ToMilliseconds(delay), _input.ForTimers),
            IsWallClock = false,
            ScheduledAt = _input.Timestamp + ToMilliseconds(delay),
        });

    /// <summary>Schedules a command at a wall-clock time, in place of any timer with the same name.</summary>
    /// <param name="name">The timer's name, such as <c>nightly</c>.</param>
    /// <param name="time">
    /// The time, which a majority of the servers' clocks must have reached. If it has passed, also while the group was down, the
    /// timer fires as soon as possible.
    /// </param>
    /// <param name="command">The command. It commits exactly once and never early; if it fails, it is retried.</param>
    /// <exception cref="InvalidOperationException">The state machine has no handler for the command.</exception>
    /// <exception cref="ArgumentException">The command would not be read back equal (docs/guide/serialization.md).</exception>
    public void Schedule(string name, DateTimeOffset time, IRaftCommand command) => Write(CreateTimer(name, time, command));

    /// <summary>
    /// Schedules a command at a wall-clock time. A time of an unspecified kind is UTC, because the servers' zones may differ.
    /// </summary>
    /// <inheritdoc cref="Schedule(string, DateTimeOffset, IRaftCommand)" path="/param|/exception"/>
    public void Schedule(string name, DateTime time, IRaftCommand command)
    {
        var utc = time.Kind == DateTimeKind.Local ? time.ToUniversalTime() : time;
        Schedule(name, new DateTimeOffset(utc, TimeSpan.Zero), command);
    }

    /// <summary>
    /// Schedules a command for each time that matches a cron expression, until it is cancelled or replaced by name. Repeating the
    /// call with the same expression and zone keeps the next run, and retries a failing one at once, so an application may make
    /// it at every start.
    /// </summary>
    /// <param name="name">The timer's name, such as <c>nightly</c>.</param>
    /// <param name="cron">
    /// Minute, hour, day, month and weekday, as in <c>30 2 * * *</c>, optionally preceded by the second. The syntax is that of
    /// Cronos, which Hangfire uses too.
    /// </param>
    /// <param name="timeZone">
    /// The zone's IANA name, such as <c>Europe/Berlin</c> or <c>UTC</c>. A time of day that a change of the clocks skips runs at
    /// that change, and one that occurs twice runs the first time. An interval, such as <c>*/30</c>, runs in both hours.
    /// </param>
    /// <param name="command">
    /// The command. Each run commits once and never early. One that fails is retried, and after <c>raft.timers.max-attempts</c>
    /// gives way to the next, except with <see cref="MissedRuns.RunAll"/>. By default it is then parked as the timer
    /// <c>NAME@TIME</c>, which stays until an operator retries or drops it.
    /// </param>
    /// <param name="missed">What to do about the times that pass while the timer cannot fire.</param>
    /// <exception cref="InvalidOperationException">The state machine has no handler for the command.</exception>
    /// <exception cref="ArgumentException">
    /// The expression is malformed or never matches, the zone is unknown, or the command would not be read back equal.
    /// </exception>
    /// <remarks>
    /// An expression counts as an interval if its time has a <c>*</c>, a <c>-</c> or a <c>/</c>. If it gives both a day of the
    /// month and a weekday, both must match.
    /// </remarks>
    public void ScheduleRecurring(
        string name, string cron, string timeZone, IRaftCommand command, MissedRuns missed = MissedRuns.RunOnce)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(cron);
        ArgumentException.ThrowIfNullOrWhiteSpace(timeZone);
        ArgumentOutOfRangeException.ThrowIfGreaterThan((uint)missed, (uint)MissedRuns.Skip, nameof(missed));
        var recurrence = new Recurrence(cron, timeZone, missed);
        var next = recurrence.FindNext(_input.Timestamp)
            ?? throw new ArgumentException($"no future time matches '{cron}'; check its day and its month", nameof(cron));
        var timer = CreateTimer(name, DateTimeOffset.FromUnixTimeMilliseconds(next), command);
        if (_transaction.Seek(TimerRows.TimerKey(name), SeekMode.At) is { } row
            && TimerRows.ReadTimer(row) is { Recurrence: { } old } pending && old with { Missed = missed } == recurrence)
        {
            // The record stays, or a timer that kills its process would be released by each restart.
            var due = pending.IsWallClock ? pending.Due : Math.Min(pending.Due, _input.LogTime);
            timer = pending with { Due = due, Command = timer.Command, SchemaId = timer.SchemaId };
        }

        Write(timer with { Recurrence = recurrence });
    }

    /// <summary>Cancels a timer. Its command is then certainly not applied, even if it is already due.</summary>
    /// <param name="name">The timer's name.</param>
    /// <returns>Whether such a timer was pending.</returns>
    public bool Cancel(string name)
    {
        var key = TimerRows.TimerKey(RequireWellFormed(name));
        if (_transaction.Seek(key, SeekMode.At) is null)
        {
            return false;
        }

        _transaction.Delete(key);
        return true;
    }

    /// <summary>
    /// Adds a message to the outbox. After the commit, the leader delivers it to its <see cref="IOutboxHandler{T}"/> at least
    /// once, through crashes, leader changes and restores.
    /// </summary>
    /// <typeparam name="T">The message's type.</typeparam>
    /// <param name="message">The message.</param>
    /// <param name="orderingKey">
    /// Messages with the same key are delivered one at a time, in the order sent, so one that fails delays those behind it.
    /// By default all messages share one key. Pass a customer's ID, for example, to deliver those of others concurrently.
    /// </param>
    /// <exception cref="ArgumentException">The message would lose data in JSON (docs/guide/serialization.md).</exception>
    public void Send<T>(T message, string orderingKey = "")
        where T : notnull
    {
        ArgumentNullException.ThrowIfNull(message);
        var (payload, schemaId) = Store("message", message, TypedPayloads.EncodeWithSchema);
        var id = new OutboxId(TransactionNumber, _messages++, _input.Timestamp);
        var pending = new PendingMessage(id, _input.Outbox?.Group ?? string.Empty, RequireWellFormed(orderingKey), payload)
        {
            HadHandler = _input.Outbox?.FindRoute(payload) is not null,
            SchemaId = schemaId,
            TraceParent = TraceParent,
        };
        _transaction.Write(MessageRows.ToRow(pending));
        if (_input.FullTypes is { IsEmpty: false } types && types.TryGetValue(TypedPayloads.TypeNameIn(payload), out var full)
            && full.Bytes >= _input.MaxOutboxBytes)
        {
            FullOutbox = full;
        }
    }

    /// <summary>Schedules the next run of a recurring timer, which its handler may then cancel or replace.</summary>
    /// <param name="timer">The timer.</param>
    /// <param name="record">The attempts with which that run starts.</param>
    /// <returns>The time of that run; null if there is none.</returns>
    internal long? ScheduleSuccessor(PendingTimer timer, AttemptRecord record)
    {
        var next = timer.Recurrence?.FindSuccessor(timer.ScheduledAt, _input.ReachedTime ?? timer.ScheduledAt);
        if (next is not null)
        {
            Write(timer.ScheduleAt(next.Value) with { Id = TakeTimerId(), Record = record });
        }

        return next;
    }

    private static long ToMilliseconds(TimeSpan delay) => (long)Math.Ceiling(Math.Max(0, delay.TotalMilliseconds));

    private static string RequireWellFormed(string text, [CallerArgumentExpression(nameof(text))] string parameter = "")
    {
        ArgumentNullException.ThrowIfNull(text, parameter);
        return JsonContract.IsWellFormed(text)
            ? text
            : throw new ArgumentException("it contains half of a surrogate pair; cut strings only between characters", parameter);
    }

    private (EncodedPayload Payload, ulong? SchemaId) Store<T>(
        string kind, T value, Func<T, (EncodedPayload, TypeSchema?)> encode)
    {
        try
        {
            var (payload, schema) = encode(value);
            if (schema is not null)
            {
                StoredSchemas.Store(_transaction, schema);
            }

            return (payload, schema?.Id);
        }
        catch (PayloadException cause)
        {
            throw new ArgumentException($"the {kind} cannot be stored: {cause.Message}", cause);
        }
    }

    private PendingTimer CreateTimer(string name, DateTimeOffset time, IRaftCommand command)
    {
        ArgumentNullException.ThrowIfNull(command);
        var (payload, schemaId) = Store("timer's command", command, _handlers.EncodeTimerCommand);
        var scheduledAt = time.ToUnixTimeMilliseconds();
        var due = time.UtcTicks % TimeSpan.TicksPerMillisecond == 0 ? scheduledAt : scheduledAt + 1;

        // A timer that keeps scheduling itself for the past must not stay ahead of all others.
        due = Math.Max(due, _input.ReachedTime ?? due);
        return new PendingTimer(TakeTimerId(), RequireWellFormed(name), due, IsWallClock: true, payload)
        {
            ScheduledAt = scheduledAt,
            SchemaId = schemaId,
            TraceParent = TraceParent,
        };
    }

    private TimerId TakeTimerId() => new(TransactionNumber, _timers++);

    private void Write(PendingTimer timer) => _transaction.Write(TimerRows.ToRow(timer));

    private long TakeNumber()
    {
        var header = StateHeader.Read(_transaction);
        header = header with { LastNumber = header.LastNumber + 1 };
        _transaction.Write(header.ToRow());
        return header.LastNumber;
    }
}
