using System.Collections.Concurrent;
using System.Diagnostics;
using Raft.Actors.Common;
using Raft.Actors.Common.Telemetry;
using Raft.Actors.Protocol.Payloads;
using Raft.Tables.Outbox;
using Raft.Tables.Schemas;

namespace Raft;

/// <summary>One attempt to deliver a message that a command has sent with <see cref="CommandContext.Send"/>.</summary>
/// <typeparam name="T">The message's type.</typeparam>
/// <param name="Id">
/// Identifies the message for deduplication, for example as an idempotency key. It is the same in every attempt, on every server
/// and after a restore, and no other message has it. It consists of at most 128 characters from A-Z a-z 0-9 . _ -
/// </param>
/// <param name="Body">The message.</param>
/// <param name="Attempt">
/// The number of this attempt, from 1. An operator's retry counts anew, and a crash may leave an attempt uncounted, so even the
/// first may be a repeat.
/// </param>
public sealed record OutboxMessage<T>(string Id, T Body, int Attempt);

/// <summary>A service that carries out the messages of one type, for example by sending mail.</summary>
/// <typeparam name="T">The type of the messages.</typeparam>
/// <remarks>It runs on the thread pool. Unlike a command's handler, it may send commands to the group.</remarks>
public interface IOutboxHandler<T>
{
    /// <summary>Carries out a message. It runs in the leader's process, after the command that sent it is committed.</summary>
    /// <param name="message">The message. It arrives at least once, so deduplicate by its ID if a repeat would do harm.</param>
    /// <param name="cancellationToken">Signals that the handler's timeout has passed, or that leadership has ended.</param>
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
    private readonly ConcurrentDictionary<string, OutboxRoute?> _routes = new(StringComparer.Ordinal);

    /// <summary>Creates an empty set of handlers.</summary>
    public OutboxHandlers()
        : this([])
    {
    }

    private OutboxHandlers(ImmutableArray<Handler> handlers) => _handlers = handlers;

    internal HandlerGate Gate { get; private init; } = new(static () => true);

    private PayloadCodec Codec => field ??= TypedPayloads.CodecOf(_handlers.Select(static handler => handler.Type));

    /// <summary>Returns these handlers and a delegate, which has the contract of <see cref="IOutboxHandler{T}"/>.</summary>
    /// <typeparam name="T">The type of the messages. An abstract type covers the types that derive from it.</typeparam>
    /// <param name="handler">Carries out a message. It is called on the thread pool.</param>
    /// <param name="options">The timeout, concurrency and retry policy; by default those of <c>raft.outbox</c>.</param>
    /// <exception cref="ArgumentException">Another handler already covers such messages.</exception>
    /// <exception cref="RaftConfigurationException">The type cannot be serialized, or an option is out of range.</exception>
    public OutboxHandlers Add<T>(Func<OutboxMessage<T>, CancellationToken, Task> handler, OutboxHandlerOptions? options = null)
        where T : notnull
    {
        ArgumentNullException.ThrowIfNull(handler);
        return AddHandler<T>((message, _, cancellationToken) => handler(message, cancellationToken), options);
    }

    /// <summary>Returns these handlers and an actor.</summary>
    /// <typeparam name="T">The type of the messages. An abstract type covers the types that derive from it.</typeparam>
    /// <param name="actor">
    /// Receives each <see cref="OutboxMessage{T}"/>, and confirms it by responding with <see cref="Status.Success"/>. After any
    /// other response, or none in time, the message is retried with backoff, but never while it still waits in the mailbox.
    /// </param>
    /// <param name="options">The timeout, concurrency and retry policy; by default those of <c>raft.outbox</c>.</param>
    /// <inheritdoc cref="Add{T}(Func{OutboxMessage{T}, CancellationToken, Task}, OutboxHandlerOptions)" path="/exception"/>
    /// <remarks>
    /// An actor that fails should respond with <see cref="Status.Failure"/>. If it throws instead, the message is retried only
    /// after the timeout.
    /// </remarks>
    public OutboxHandlers Add<T>(IActorRef actor, OutboxHandlerOptions? options = null)
        where T : notnull
    {
        ArgumentNullException.ThrowIfNull(actor);
        return AddActor<T>(_ => Task.FromResult(actor), options);
    }

    internal static OutboxTarget NoneFor(string group) => new OutboxHandlers().ForGroup(group);

    internal OutboxHandlers AddActor<T>(Func<CancellationToken, Task<IActorRef>> resolveAsync, OutboxHandlerOptions? options) =>
        AddHandler<T>(new ActorHandler(resolveAsync).AskAsync, options);

    /// <summary>Returns these handlers, which are called only while a condition holds.</summary>
    internal OutboxHandlers While(Func<bool> isRunning) => new(_handlers) { Gate = new HandlerGate(isRunning) };

    internal OutboxTarget ForGroup(string group) => new(group, DeliverOnThreadPoolAsync)
    {
        FindRoute = FindRoute,
        FindProblem = FindProblem,
        FindConflict = schema => EffectSchemas.FindConflict(Codec, schema),
        IsRunning = () => Gate.IsOpen,
    };

    /// <summary>Calls a message's handler, beginning on this thread.</summary>
    internal async Task DeliverAsync(OutboxDelivery delivery, CancellationToken cancellationToken)
    {
        if (delivery.Schema is { } schema && EffectSchemas.FindConflict(Codec, schema) is { } conflict)
        {
            throw new InvalidOperationException(conflict);
        }

        var (handler, body) = Resolve(delivery.Payload);
        delivery.ThrowIfRecalled();
        OutboxScope.Enter();
        using var span = Traces.Continue("raft.deliver", delivery.TraceParent);
        span?.SetTag("raft.message.type", TypedPayloads.TypeNameIn(delivery.Payload))
            .SetTag("messaging.message.id", delivery.Id)
            .SetTag("raft.attempt", delivery.Attempt);
        try
        {
            await handler.RunAsync(delivery, body, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is not DeliveryRecalledException)
        {
            span?.SetStatus(ActivityStatusCode.Error).SetTag("error.type", failure.GetType().FullName);
            var isCancelled = failure is OperationCanceledException && cancellationToken.IsCancellationRequested;
            if (!isCancelled && handler.Route.Options.ShouldRetry?.Invoke(failure) == false)
            {
                throw new PermanentDeliveryException(failure);
            }

            throw;
        }
    }

    private static void Validate(OutboxHandlerOptions? options, Type type)
    {
        try
        {
            if (options is not null)
            {
                SettingsBinder.Validate(options.ApplyTo(new OutboxSettings()));
            }
        }
        catch (RaftConfigurationException cause)
        {
            throw new RaftConfigurationException($"The handler of {type.Name} has an invalid option for {cause.Message}", cause);
        }
    }

    private OutboxHandlers AddHandler<T>(
        Func<OutboxMessage<T>, OutboxDelivery, CancellationToken, Task> runAsync, OutboxHandlerOptions? options)
    {
        if (_handlers.FirstOrDefault(
            static handler => handler.Type.IsAssignableTo(typeof(T)) || handler.Type.IsAssignableFrom(typeof(T)))
            is { } other)
        {
            throw new ArgumentException(
                $"Messages of type {typeof(T)} would also match the handler of {other.Type}; each message needs exactly one "
                + "handler, so send two messages instead.");
        }

        Validate(options, typeof(T));
        var route = new OutboxRoute(typeof(T).ToString(), options ?? new OutboxHandlerOptions());
        var all = new OutboxHandlers(_handlers.Add(new Handler(typeof(T), route, (delivery, body, cancellationToken) =>
            runAsync(new OutboxMessage<T>(delivery.Id, (T)body, delivery.Attempt), delivery, cancellationToken))));

        // Refuse an unsupported type now, and not at its first message.
        _ = all.Codec;
        return all;
    }

    private OutboxRoute? FindRoute(EncodedPayload payload)
    {
        // Only JSON names its type.
        var type = payload.Format == PayloadFormat.Json ? TypedPayloads.TypeNameIn(payload) : null;
        if (type is not null && _routes.TryGetValue(type, out var known))
        {
            return known;
        }

        OutboxRoute? route = null;
        try
        {
            route = Resolve(payload).Handler.Route;
        }
        catch (InvalidOperationException failure)
        {
            // The attempt reports the failure. If the type has a handler, its next message may be readable.
            if (failure.InnerException is PayloadException { UnlistedName: null })
            {
                return null;
            }
        }

        return type is null ? route : _routes.GetOrAdd(type, route);
    }

    private string? FindProblem(EncodedPayload payload)
    {
        try
        {
            _ = Resolve(payload);
            return null;
        }
        catch (InvalidOperationException failure)
        {
            return failure.Message;
        }
    }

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

    private async Task DeliverOnThreadPoolAsync(OutboxDelivery delivery, CancellationToken cancellationToken)
    {
        Gate.Enter();
        try
        {
            // The caller is the state machine's thread, which a handler must not block.
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            await DeliverAsync(delivery, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            Gate.Exit();
        }
    }

    /// <exception cref="InvalidOperationException">The message cannot be read, or has no handler.</exception>
    private (Handler Handler, object Body) Resolve(EncodedPayload payload)
    {
        const string Remedy = "add one with AddOutboxHandler, or with OutboxHandlers.Add, on every server";
        object decoded;
        try
        {
            decoded = Decode(payload);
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
                return (handler, body);
            }
        }

        throw new InvalidOperationException($"a message of type {decoded.GetType()} has no handler; {Remedy}");
    }

    private sealed record Handler(Type Type, OutboxRoute Route, Func<OutboxDelivery, object, CancellationToken, Task> RunAsync);
}
