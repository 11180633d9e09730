using System.Text;
using Raft.Actors.Api.Json;
using Raft.Actors.Protocol.Serialization;
using Raft.Actors.StateMachine.Typed;

namespace Raft;

/// <summary>
/// What a command's handler may know and cause besides its state: time, timers, changes for watchers, and outbox messages. All
/// of it is the same on every replica and in every replay. The context is valid only until the handler returns.
/// </summary>
/// <remarks>
/// Values are serialized as JSON when they are passed, so they may be part of the state. One that would not read back equal
/// throws, which stops the group like any exception from a handler (docs/guide/serialization.md).
/// </remarks>
public sealed class CommandContext
{
    private readonly TypedStateMachine _machine;
    private readonly Command _command;
    private List<KeyChange>? _changes;
    private int _timers;
    private int _messages;
    private bool _hasEnded;

    internal CommandContext(TypedStateMachine machine, in Command command)
    {
        _machine = machine;
        _command = command;
    }

    /// <summary>
    /// A number that increases with every command and is never used again, also after a restore. Use it for IDs, versions and
    /// fencing tokens. In a partitioned group, each hash slot counts on its own.
    /// </summary>
    public long Revision => _command.Revision;

    /// <summary>
    /// The leader's wall clock when it accepted the command, in UTC, to the millisecond. It goes back only if a slot moves to a
    /// partition whose leader's clock is behind.
    /// </summary>
    public DateTimeOffset Timestamp => DateTimeOffset.FromUnixTimeMilliseconds(_command.Timestamp);

    /// <summary>
    /// The total time for which the group has had a leader. Changes of a wall clock do not affect it, so use it for durations.
    /// </summary>
    public TimeSpan LogTime => TimeSpan.FromMilliseconds(_command.LogTime);

    /// <summary>The group's version at this command; see <see cref="TypedStateMachine.SupportedVersion"/>.</summary>
    public int Version => _command.Version;

    /// <summary>Schedules a command after a delay, in place of any timer with the same name.</summary>
    /// <param name="name">The timer's name, such as <c>hold/12</c>.</param>
    /// <param name="delay">
    /// The delay in <see cref="LogTime"/>, which pauses while the group has no leader. Zero or less means as soon as possible.
    /// That includes <see cref="Timeout.InfiniteTimeSpan"/>, which is also what a deadline 1 ms ago yields.
    /// </param>
    /// <param name="command">The command. It is applied exactly once and never early, and its result is discarded.</param>
    /// <exception cref="InvalidOperationException">The state machine has no handler for the command.</exception>
    /// <exception cref="ArgumentException">The command would not be read back equal (docs/guide/serialization.md).</exception>
    public void Schedule(string name, TimeSpan delay, ICommand command) =>
        Schedule(name, _command.LogTime + ToMilliseconds(delay), isWallClock: false, command);

    /// <summary>Schedules a command at a wall-clock time, in place of any timer with the same name.</summary>
    /// <param name="name">The timer's name, such as <c>nightly</c>.</param>
    /// <param name="time">
    /// The time, by the leader's clock. If it has passed, also while the group was down, the timer fires as soon as possible.
    /// </param>
    /// <param name="command">The command. It is applied exactly once and never early, and its result is discarded.</param>
    /// <exception cref="InvalidOperationException">The state machine has no handler for the command.</exception>
    /// <exception cref="ArgumentException">The command would not be read back equal (docs/guide/serialization.md).</exception>
    public void Schedule(string name, DateTimeOffset time, ICommand command) =>
        Schedule(name, _command.Timestamp + ToMilliseconds(time - Timestamp), isWallClock: true, command);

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
    public bool Cancel(string name) => Machine.Timers.Remove(name);

    /// <summary>Publishes a key's new value to watchers (<see cref="IRaftGroup.WatchAsync"/>).</summary>
    /// <typeparam name="T">The value's type. Watchers name it, or an abstract type that it derives from.</typeparam>
    /// <param name="key">The key, such as <c>seat/12</c>. Watchers select keys by their prefix.</param>
    /// <param name="value">The new value. Null is the same as <see cref="PublishRemoval"/>.</param>
    /// <exception cref="ArgumentException">
    /// The key or the value would lose data (docs/guide/serialization.md). Unless it is caught, that stops the group.
    /// </exception>
    public void Publish<T>(string key, T value)
    {
        if (value is null)
        {
            PublishRemoval(key);
            return;
        }

        var payload = Store("value", value, TypedPayloads.Encode);
        byte[] bytes = [(byte)payload.Format, .. payload.Bytes.Span];
        AddChange(key, bytes);
    }

    /// <summary>Tells watchers that a key was removed.</summary>
    /// <param name="key">The key.</param>
    /// <exception cref="ArgumentException">The key contains half of a surrogate pair.</exception>
    public void PublishRemoval(string key) => AddChange(key, value: null);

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
    /// <exception cref="ArgumentException">
    /// The message would lose data in JSON (docs/guide/serialization.md). Unless it is caught, that stops the group.
    /// </exception>
    public void Send<T>(T message, string orderingKey = "")
        where T : notnull
    {
        ArgumentNullException.ThrowIfNull(message);
        ArgumentNullException.ThrowIfNull(orderingKey);
        var id = new OutboxId(Revision, _messages++, _command.Timestamp);
        Machine.Outbox.Add(new PendingMessage(id, orderingKey, Store("message", message, TypedPayloads.Encode)));
    }

    internal bool HasSent => _messages > 0;

    private TypedStateMachine Machine => _hasEnded
        ? throw new InvalidOperationException("The handler of this context has returned; use the context of the current command.")
        : _machine;

    /// <summary>Invalidates the context, and returns the published changes.</summary>
    internal List<KeyChange>? End()
    {
        _hasEnded = true;
        return _changes;
    }

    private static long ToMilliseconds(TimeSpan delay) => (long)Math.Ceiling(Math.Max(0, delay.TotalMilliseconds));

    private static EncodedPayload Store<T>(string kind, T value, Func<T, EncodedPayload> encode)
    {
        try
        {
            return encode(value);
        }
        catch (PayloadException cause)
        {
            // A PayloadException would tell the operator that this release cannot read the log, and to roll back.
            throw new ArgumentException($"the {kind} cannot be stored: {cause.Message}", cause);
        }
    }

    private void Schedule(string name, long due, bool isWallClock, ICommand command)
    {
        ArgumentNullException.ThrowIfNull(name);
        ArgumentNullException.ThrowIfNull(command);
        var id = new TimerId(Revision, _timers++);
        var payload = Store("timer's command", command, Machine.Handlers.EncodeTimerCommand);
        Machine.Timers.Set(new PendingTimer(id, name, due, isWallClock, payload));
    }

    private void AddChange(string key, ReadOnlyMemory<byte>? value)
    {
        _ = Machine;
        ArgumentNullException.ThrowIfNull(key);
        if (!JsonContract.IsWellFormed(key))
        {
            throw new ArgumentException(
                "the key contains half of a surrogate pair, so watchers would get another; cut strings only between characters",
                nameof(key));
        }

        (_changes ??= []).Add(new KeyChange(Revision, Encoding.UTF8.GetBytes(key), value));
    }
}
