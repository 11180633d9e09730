using System.Runtime.CompilerServices;
using Raft.Actors.Api.Json;
using Raft.Actors.Protocol.Serialization;
using Raft.Actors.StateMachine.Rows;
using Raft.Actors.StateMachine.Tables;
using Raft.Actors.StateMachine.Typed;

namespace Raft;

/// <summary>
/// What a command's handler may know and cause besides its state: time, timers and outbox messages. They are part of its
/// transaction, so an exception discards them too. The context is valid only until the handler returns.
/// </summary>
/// <remarks>Values are serialized as JSON when they are passed, so they may be part of the state.</remarks>
public sealed class CommandContext
{
    private readonly Transaction _transaction;
    private readonly HandlerTable _handlers;
    private readonly long _timestamp;
    private readonly long _logTime;
    private long? _number;
    private int _timers;
    private int _messages;

    internal CommandContext(Transaction transaction, HandlerTable handlers, long timestamp, long logTime)
    {
        _transaction = transaction;
        _handlers = handlers;
        _timestamp = timestamp;
        _logTime = logTime;
    }

    /// <summary>
    /// A number above that of every committed command, also after a restore. Use it for IDs, versions and fencing tokens. It has
    /// gaps, and is not a revision for a watch. In a partitioned group, each hash slot counts on its own.
    /// </summary>
    public long TransactionNumber => _number ??= TakeNumber();

    /// <summary>
    /// The leader's wall clock when it accepted the command, in UTC, to the millisecond. It goes back only if a slot moves to a
    /// partition whose leader's clock is behind.
    /// </summary>
    public DateTimeOffset Timestamp => DateTimeOffset.FromUnixTimeMilliseconds(_timestamp);

    /// <summary>
    /// The total time for which the group has had a leader. Changes of a wall clock do not affect it, so use it for durations.
    /// </summary>
    public TimeSpan LogTime => TimeSpan.FromMilliseconds(_logTime);

    /// <summary>Schedules a command after a delay, in place of any timer with the same name.</summary>
    /// <param name="name">The timer's name, such as <c>hold/12</c>.</param>
    /// <param name="delay">
    /// The delay in <see cref="LogTime"/>, which pauses while the group has no leader. Zero or less means as soon as possible.
    /// That includes <see cref="Timeout.InfiniteTimeSpan"/>, which is also what a deadline 1 ms ago yields.
    /// </param>
    /// <param name="command">The command. It commits exactly once and never early; if it fails, it is retried.</param>
    /// <exception cref="InvalidOperationException">The state machine has no handler for the command.</exception>
    /// <exception cref="ArgumentException">The command would not be read back equal (docs/guide/serialization.md).</exception>
    public void Schedule(string name, TimeSpan delay, ICommand command) =>
        Schedule(name, _logTime + ToMilliseconds(delay), isWallClock: false, command);

    /// <summary>Schedules a command at a wall-clock time, in place of any timer with the same name.</summary>
    /// <param name="name">The timer's name, such as <c>nightly</c>.</param>
    /// <param name="time">
    /// The time, by the leader's clock. If it has passed, also while the group was down, the timer fires as soon as possible.
    /// </param>
    /// <param name="command">The command. It commits exactly once and never early; if it fails, it is retried.</param>
    /// <exception cref="InvalidOperationException">The state machine has no handler for the command.</exception>
    /// <exception cref="ArgumentException">The command would not be read back equal (docs/guide/serialization.md).</exception>
    public void Schedule(string name, DateTimeOffset time, ICommand command) =>
        Schedule(name, _timestamp + ToMilliseconds(time - Timestamp), isWallClock: true, command);

    /// <summary>
    /// Schedules a command at a wall-clock time. A time of an unspecified kind is UTC, because the servers' zones may differ.
    /// </summary>
    /// <inheritdoc cref="Schedule(string, DateTimeOffset, ICommand)" path="/param|/exception"/>
    public void Schedule(string name, DateTime time, ICommand command)
    {
        var utc = time.Kind == DateTimeKind.Local ? time.ToUniversalTime() : time;
        Schedule(name, new DateTimeOffset(utc, TimeSpan.Zero), command);
    }

    /// <summary>Cancels a timer. Its command is then certainly not applied, even if it is already due.</summary>
    /// <param name="name">The timer's name.</param>
    /// <returns>Whether such a timer was pending.</returns>
    public bool Cancel(string name)
    {
        var key = EffectRows.TimerKey(RequireWellFormed(name));
        if (_transaction.Seek(key, SeekMode.At) is null)
        {
            return false;
        }

        _transaction.Delete(key);
        return true;
    }

    /// <summary>
    /// Adds a message to the outbox. After the commit, the leader delivers it to its <see cref="IOutboxHandler{T}"/> at least
    /// once, through crashes, leader changes, restores and slot moves.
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
        var payload = Store("message", message, TypedPayloads.Encode);
        var id = new OutboxId(TransactionNumber, _messages++, _timestamp);
        _transaction.Write(EffectRows.ToRow(new PendingMessage(id, RequireWellFormed(orderingKey), payload)));
    }

    internal bool HasSent => _messages > 0;

    private static long ToMilliseconds(TimeSpan delay) => (long)Math.Ceiling(Math.Max(0, delay.TotalMilliseconds));

    private static string RequireWellFormed(string text, [CallerArgumentExpression(nameof(text))] string parameter = "")
    {
        ArgumentNullException.ThrowIfNull(text, parameter);
        return JsonContract.IsWellFormed(text)
            ? text
            : throw new ArgumentException("it contains half of a surrogate pair; cut strings only between characters", parameter);
    }

    private static EncodedPayload Store<T>(string kind, T value, Func<T, EncodedPayload> encode)
    {
        try
        {
            return encode(value);
        }
        catch (PayloadException cause)
        {
            throw new ArgumentException($"the {kind} cannot be stored: {cause.Message}", cause);
        }
    }

    private void Schedule(string name, long due, bool isWallClock, ICommand command)
    {
        ArgumentNullException.ThrowIfNull(command);
        var payload = Store("timer's command", command, _handlers.EncodeTimerCommand);
        var id = new TimerId(TransactionNumber, _timers++);
        _transaction.Write(EffectRows.ToRow(new PendingTimer(id, RequireWellFormed(name), due, isWallClock, payload)));
    }

    private long TakeNumber()
    {
        var header = StateHeader.Read(_transaction);
        header = header with { LastNumber = header.LastNumber + 1 };
        _transaction.Write(header.ToRow());
        return header.LastNumber;
    }
}
