using Akka;
using Raft.Actors.Client;
using Raft.Actors.Common.Dispatch;

namespace Raft;

/// <summary>
/// Sends typed commands and queries to <see cref="RaftClient.Actor"/>, so that an actor can match their results by type. As with
/// <c>PipeTo</c>, you name the recipient of the response, and the sender that it sees. A request joins the trace of the current
/// <c>Activity</c>.
/// </summary>
/// <example>
/// <code>
/// Receive&lt;Buy&gt;(buy => stock.TellApply(new Reserve(buy.Order, buy.Item), Self, Sender));
/// Receive&lt;Applied&lt;Verdict&gt;&gt;(applied => Sender.Tell(applied.Result));
/// Receive&lt;RequestFailed&gt;(failed => Sender.Tell(failed.Failure.Outcome));
/// </code>
/// </example>
public static class ClientActorExtensions
{
    /// <summary>
    /// Replicates a command. The recipient gets exactly one response: <see cref="Applied{TResult}"/> or
    /// <see cref="RequestFailed"/>. One actor's commands are applied in the order sent.
    /// </summary>
    /// <typeparam name="TResult">The result's type, as the command declares it.</typeparam>
    /// <param name="client">The actor of a client in this process.</param>
    /// <param name="command">The command. Like any message, it must not change after it was sent.</param>
    /// <param name="recipient">The actor that receives the response, usually <c>Self</c>.</param>
    /// <param name="sender">The response's sender, usually the current <c>Sender</c>. The default is the client's actor.</param>
    /// <param name="idempotencyKey">See <see cref="Apply.IdempotencyKey"/>. The default is none.</param>
    /// <param name="timeout">The time limit, including retries. The default is the client's timeout.</param>
    /// <exception cref="ArgumentException">The client's actor is in another process.</exception>
    public static void TellApply<TResult>(
        this IActorRef client,
        IRaftCommand<TResult> command,
        IActorRef recipient,
        IActorRef? sender = null,
        string? idempotencyKey = null,
        TimeSpan? timeout = null)
    {
        var replyTo = CreateResponseRef<Applied>(recipient, sender, command, applied =>
            new Applied<TResult>(command, TypedResults.Cast<TResult>(applied.Result, RaftOutcome.Done)));
        Send(client, new Apply(command) { IdempotencyKey = idempotencyKey }, timeout, replyTo);
    }

    /// <summary>
    /// Replicates a command that has no result. The recipient gets exactly one response: <c>Applied&lt;Done&gt;</c> or
    /// <see cref="RequestFailed"/>.
    /// </summary>
    /// <inheritdoc cref="TellApply{TResult}" path="/param|/exception"/>
    public static void TellApply(
        this IActorRef client,
        IRaftCommand command,
        IActorRef recipient,
        IActorRef? sender = null,
        string? idempotencyKey = null,
        TimeSpan? timeout = null)
    {
        var replyTo = CreateResponseRef<Applied>(recipient, sender, command, _ => new Applied<Done>(command, Done.Instance));
        Send(client, new Apply(command) { IdempotencyKey = idempotencyKey }, timeout, replyTo);
    }

    /// <summary>
    /// Runs a query. The recipient gets exactly one response: <see cref="ReadResult{TResult}"/> or <see cref="RequestFailed"/>.
    /// </summary>
    /// <typeparam name="TResult">The result's type, as the query declares it.</typeparam>
    /// <param name="client">The actor of a client in this process.</param>
    /// <param name="query">The query.</param>
    /// <param name="recipient">The actor that receives the response, usually <c>Self</c>.</param>
    /// <param name="sender">The response's sender, usually the current <c>Sender</c>. The default is the client's actor.</param>
    /// <param name="consistency">The required consistency. The default is linearizable.</param>
    /// <param name="timeout">The time limit, including retries. The default is the client's timeout.</param>
    /// <exception cref="ArgumentException">The client's actor is in another process.</exception>
    public static void TellRead<TResult>(
        this IActorRef client,
        IRaftQuery<TResult> query,
        IActorRef recipient,
        IActorRef? sender = null,
        ReadConsistency consistency = ReadConsistency.Linearizable,
        TimeSpan? timeout = null)
    {
        var replyTo = CreateResponseRef<ReadResult>(recipient, sender, query, read =>
            new ReadResult<TResult>(query, TypedResults.Cast<TResult>(read.Result, RaftOutcome.NotDone), read.Revision));
        Send(client, new Read(query, consistency), timeout, replyTo);
    }

    private static void Send(IActorRef client, IRaftRequest request, TimeSpan? timeout, IActorRef replyTo)
    {
        ArgumentNullException.ThrowIfNull(client);
        if (client is IActorRefScope { IsLocal: false })
        {
            throw new ArgumentException(
                $"{client.Path} is in another process, so its response would be lost; use a client of this process.",
                nameof(client));
        }

        // The mailbox of a client that is still starting would get the request on another thread.
        client.Tell(RequestTracing.CaptureParent(timeout is null ? request : new ClientRequest(request, timeout)), replyTo);
    }

    private static WrappingRef CreateResponseRef<TResponse>(
        IActorRef recipient, IActorRef? sender, object request, Func<TResponse, object> toTyped)
    {
        ArgumentNullException.ThrowIfNull(recipient);
        ArgumentNullException.ThrowIfNull(request);
        return new WrappingRef(recipient, "typed", Convert) { FixedSender = sender };

        object Convert(object response)
        {
            try
            {
                return response is RaftFailure failure ? new RequestFailed(request, failure) : toTyped((TResponse)response);
            }
            catch (RaftRequestException wrongType)
            {
                return new RequestFailed(request, wrongType.Failure);
            }
        }
    }
}
