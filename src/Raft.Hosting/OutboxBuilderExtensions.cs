using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Raft.Hosting;

// These are not members of the builder, because loading a class also loads the constraints of its methods, and so Raft.Tables.

/// <summary>Adds the handlers of outbox messages to a <see cref="RaftBuilder"/>.</summary>
public static class OutboxBuilderExtensions
{
    /// <summary>
    /// Adds the service that carries out the outbox messages of one type, from any group (<see cref="CommandContext.Send"/>).
    /// </summary>
    /// <typeparam name="TMessage">The type of the messages. An abstract type covers the types that derive from it.</typeparam>
    /// <typeparam name="THandler">
    /// The service. Each attempt resolves it in a new scope. It is registered as scoped, unless you have registered it.
    /// </typeparam>
    /// <param name="raft">The builder.</param>
    /// <param name="options">The timeout, concurrency and retry policy; by default those of <c>raft.outbox</c>.</param>
    /// <exception cref="InvalidOperationException">The builder was not created by <c>AddRaft</c>.</exception>
    public static RaftBuilder AddOutboxHandler<TMessage, THandler>(
        this RaftBuilder raft, OutboxHandlerOptions? options = null)
        where TMessage : notnull
        where THandler : class, IOutboxHandler<TMessage>
    {
        raft.RequireServices("AddOutboxHandler with a service").TryAddScoped<THandler>();
        return raft.Add((all, services) => all.Add<TMessage>((message, token) => RunAsync(services, message, token), options));

        static async Task RunAsync(IServiceProvider services, OutboxMessage<TMessage> message, CancellationToken token)
        {
            await using var scope = services.CreateAsyncScope();
            await scope.ServiceProvider.GetRequiredService<THandler>().HandleAsync(message, token);
        }
    }

    /// <summary>Adds a delegate that carries out the outbox messages of one type, from any group.</summary>
    /// <typeparam name="TMessage">The type of the messages. An abstract type covers the types that derive from it.</typeparam>
    /// <param name="raft">The builder.</param>
    /// <param name="handler">The delegate, which has the contract of <see cref="IOutboxHandler{T}"/>.</param>
    /// <param name="options">The timeout, concurrency and retry policy; by default those of <c>raft.outbox</c>.</param>
    public static RaftBuilder AddOutboxHandler<TMessage>(
        this RaftBuilder raft,
        Func<OutboxMessage<TMessage>, CancellationToken, Task> handler,
        OutboxHandlerOptions? options = null)
        where TMessage : notnull
    {
        ArgumentNullException.ThrowIfNull(handler);
        return raft.Add((all, _) => all.Add(handler, options));
    }

    /// <summary>
    /// Adds the actor that carries out the outbox messages of one type, from any group. It receives each
    /// <see cref="OutboxMessage{T}"/>, and confirms it by responding with <see cref="Status.Success"/>. After any other response,
    /// or none in time, the message is retried with backoff, but never while it still waits in the mailbox.
    /// </summary>
    /// <typeparam name="TMessage">The type of the messages. An abstract type covers the types that derive from it.</typeparam>
    /// <typeparam name="TActorKey">The actor's key in the registry of Akka.Hosting.</typeparam>
    /// <param name="raft">The builder.</param>
    /// <param name="options">The timeout, concurrency and retry policy; by default those of <c>raft.outbox</c>.</param>
    public static RaftBuilder AddOutboxActor<TMessage, TActorKey>(
        this RaftBuilder raft, OutboxHandlerOptions? options = null)
        where TMessage : notnull
    {
        return raft.Add((all, services) => all.AddActor<TMessage>(
            token => services.GetRequiredService<IReadOnlyActorRegistry>().GetAsync<TActorKey>(token), options));
    }

    private static RaftBuilder Add(this RaftBuilder raft, Func<OutboxHandlers, IServiceProvider, OutboxHandlers> addHandler)
    {
        raft.OutboxHandlers.Add(typed => typed.AddOutboxHandler(addHandler));
        return raft;
    }
}
