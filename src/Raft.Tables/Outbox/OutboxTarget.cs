using Raft.Actors.Serialization.Schemas;

namespace Raft.Tables.Outbox;

/// <summary>One attempt to deliver a serialized outbox message.</summary>
internal sealed record OutboxDelivery(string Id, EncodedPayload Payload, int Attempt)
{
    /// <summary>The schema in which it was sent; null for bytes and primitive values.</summary>
    public TypeSchema? Schema { get; init; }

    /// <inheritdoc cref="PendingMessage.TraceParent"/>
    public string? TraceParent { get; init; }

    /// <summary>The time after which the attempt is cancelled.</summary>
    public TimeSpan Timeout { get; init; }

    /// <summary>
    /// Cancelled when this server must no longer call the handler for the message, for example before a leadership transfer or
    /// while the outbox is paused.
    /// </summary>
    public CancellationToken Recalled { get; init; }

    /// <summary>Returns whether the leader lease still lasts. Any thread may call it.</summary>
    public Func<bool> HasLease { get; init; } = static () => true;

    /// <summary>Called just before the handler, because an attempt may have waited for a thread or for an actor.</summary>
    /// <exception cref="DeliveryRecalledException">The message must no longer be begun here.</exception>
    public void ThrowIfRecalled()
    {
        if (Recalled.IsCancellationRequested || !HasLease())
        {
            throw new DeliveryRecalledException();
        }
    }
}

/// <summary>Ends an attempt that was recalled before its handler saw the message. That is no failure.</summary>
internal sealed class DeliveryRecalledException : Exception;

/// <summary>A handler as the leader sees it. All messages of one route share its limits.</summary>
internal sealed record OutboxRoute(string Name, OutboxHandlerOptions Options);

/// <summary>Where a server delivers its outbox messages.</summary>
/// <param name="Group">The group's name in message IDs.</param>
/// <param name="DeliverAsync">Starts an attempt, without blocking or throwing. The task's success confirms the message.</param>
internal sealed record OutboxTarget(string Group, Func<OutboxDelivery, CancellationToken, Task> DeliverAsync)
{
    /// <summary>Returns a message's handler; null if it has none, or cannot be read.</summary>
    public Func<EncodedPayload, OutboxRoute?> FindRoute { get; init; } = static _ => null;

    /// <summary>Returns why this release cannot pass a message to a handler; null if it can.</summary>
    public Func<EncodedPayload, string?> FindProblem { get; init; } = static _ => null;

    /// <summary>Returns why the handler would misread the messages of a schema; null if it would not.</summary>
    public Func<TypeSchema, string?> FindConflict { get; init; } = static _ => null;

    /// <summary>Returns whether the application has started, and is not stopping.</summary>
    public Func<bool> IsRunning { get; init; } = static () => true;
}

/// <summary>Wraps a handler's exception that <see cref="OutboxHandlerOptions.ShouldRetry"/> has declined to retry.</summary>
internal sealed class PermanentDeliveryException(Exception cause) : Exception("the message is not retried", cause);
