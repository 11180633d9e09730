using Raft.Actors.Protocol.Serialization;
using Raft.Actors.StateMachine.Outbox;

namespace Raft;

/// <summary>One attempt to deliver a message that a command has sent with <see cref="CommandContext.Send"/>.</summary>
/// <typeparam name="T">The message's type.</typeparam>
/// <param name="Id">
/// Identifies the message for deduplication, for example as an idempotency key. It is the same in every attempt, on every server
/// and after a restore, and no other message has it. It consists of at most 128 characters from A-Z a-z 0-9 . _ -
/// </param>
/// <param name="Body">The message.</param>
/// <param name="Attempt">
/// The number of this attempt, from 1. Each new leader counts anew, so even the first may be a repeat.
/// </param>
public sealed record OutboxMessage<T>(string Id, T Body, int Attempt);

/// <summary>A service that carries out the messages of one type, for example by sending mail.</summary>
/// <typeparam name="T">The type of the messages.</typeparam>
public interface IOutboxHandler<T>
{
    /// <summary>Carries out a message. It runs in the leader's process, after the command that sent it is committed.</summary>
    /// <param name="message">The message. It arrives at least once, so deduplicate by its ID if a repeat would do harm.</param>
    /// <param name="cancellationToken">Signals that <c>raft.outbox.timeout</c> has passed, or that leadership has ended.</param>
    /// <returns>A task whose success confirms the message. After an exception, the message is retried with backoff.</returns>
    Task HandleAsync(OutboxMessage<T> message, CancellationToken cancellationToken);
}

/// <summary>
/// The handlers of outbox messages, by message type, for a server that is started without the builder. Instances are immutable.
/// </summary>
/// <example>
/// <code>
/// system.StartRaft(() => new BoxOffice(), outbox: new OutboxHandlers().Add&lt;Confirmation&gt;(mailer));
/// </code>
/// </example>
public sealed class OutboxHandlers
{
    private readonly ImmutableArray<Handler> _handlers;

    /// <summary>Creates an empty set of handlers.</summary>
    public OutboxHandlers()
        : this([])
    {
    }

    private OutboxHandlers(ImmutableArray<Handler> handlers) => _handlers = handlers;

    private PayloadCodec Codec => field ??= TypedPayloads.CodecOf(_handlers.Select(static handler => handler.Type));

    /// <summary>Returns these handlers and a delegate, which has the contract of <see cref="IOutboxHandler{T}"/>.</summary>
    /// <typeparam name="T">The type of the messages. An abstract type covers the types that derive from it.</typeparam>
    /// <param name="handler">Carries out a message. It is called on the thread pool.</param>
    /// <exception cref="ArgumentException">Another handler already covers such messages.</exception>
    /// <exception cref="RaftConfigurationException">The type cannot be serialized.</exception>
    public OutboxHandlers Add<T>(Func<OutboxMessage<T>, CancellationToken, Task> handler)
        where T : notnull
    {
        ArgumentNullException.ThrowIfNull(handler);
        if (_handlers.FirstOrDefault(static one => one.Type.IsAssignableTo(typeof(T)) || one.Type.IsAssignableFrom(typeof(T)))
            is { } other)
        {
            throw new ArgumentException(
                $"Messages of type {typeof(T)} would also match the handler of {other.Type}; each message needs exactly one "
                + "handler, so send two messages instead.");
        }

        var all = new OutboxHandlers(_handlers.Add(new Handler(typeof(T), (delivery, body, cancellationToken) =>
            handler(new OutboxMessage<T>(delivery.Id, (T)body, delivery.Attempt), cancellationToken))));

        // Refuse an unsupported type now, and not at its first message.
        _ = all.Codec;
        return all;
    }

    /// <summary>Returns these handlers and an actor.</summary>
    /// <typeparam name="T">The type of the messages. An abstract type covers the types that derive from it.</typeparam>
    /// <param name="actor">
    /// Receives each <see cref="OutboxMessage{T}"/>, and confirms it by responding with <see cref="Status.Success"/>. After any
    /// other response, such as <see cref="Status.Failure"/>, or after a timeout, the message is retried with backoff.
    /// </param>
    /// <inheritdoc cref="Add{T}(Func{OutboxMessage{T}, CancellationToken, Task})" path="/exception"/>
    public OutboxHandlers Add<T>(IActorRef actor)
        where T : notnull
    {
        ArgumentNullException.ThrowIfNull(actor);
        return Add<T>((message, cancellationToken) => AskAsync(actor, message, cancellationToken));
    }

    internal static async Task AskAsync(IActorRef actor, object message, CancellationToken cancellationToken)
    {
        var response = await actor.Ask<object>(message, cancellationToken).ConfigureAwait(false);
        if (response is not Status.Success)
        {
            throw (response as Status.Failure)?.Cause ?? new InvalidOperationException(
                $"{actor.Path} responded with a {response?.GetType().Name}; respond with Status.Success to confirm a message");
        }
    }

    internal static OutboxTarget NoneFor(string group) => new OutboxHandlers().ForGroup(group);

    internal OutboxTarget ForGroup(string group) => new(group, DeliverAsync);

    private object Decode(EncodedPayload payload)
    {
        try
        {
            // A message with a property that this release lacks must wait for a leader that has it.
            return Codec.Decode(payload)!;
        }
        catch (PayloadException unlisted) when (unlisted.UnlistedName is not null)
        {
            // A collection is stored as its own class, while its handler may declare an interface.
            return Codec.DecodeResult(payload)!;
        }
    }

    private async Task DeliverAsync(OutboxDelivery delivery, CancellationToken cancellationToken)
    {
        // The caller is the state machine's thread, which a handler must not block.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        const string Remedy = "add one with AddOutboxHandler, or with OutboxHandlers.Add, on every server";
        object decoded;
        try
        {
            decoded = Decode(delivery.Payload);
        }
        catch (PayloadException unreadable)
        {
            var problem = unreadable.UnlistedName is { } name
                ? $"a message of type {name} has no handler; {Remedy}"
                : $"the message cannot be read: {unreadable.Message}";
            throw new InvalidOperationException(problem, unreadable);
        }

        foreach (var handler in _handlers)
        {
            if (TypedPayloads.AsDeclared(decoded, handler.Type) is { } body && handler.Type.IsInstanceOfType(body))
            {
                await handler.RunAsync(delivery, body, cancellationToken).ConfigureAwait(false);
                return;
            }
        }

        throw new InvalidOperationException($"a message of type {decoded.GetType()} has no handler; {Remedy}");
    }

    private sealed record Handler(Type Type, Func<OutboxDelivery, object, CancellationToken, Task> RunAsync);
}
