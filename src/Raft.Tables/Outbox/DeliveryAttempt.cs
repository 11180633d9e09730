using Raft.Tables.Formats;

namespace Raft.Tables.Outbox;

internal enum AttemptState
{
    /// <summary>It has ended, or has not begun.</summary>
    Idle,

    /// <summary>It waits for an operator.</summary>
    Parked,

    /// <summary>It waits for the pause after a failure to end.</summary>
    BackingOff,

    /// <summary>It waits in a queue of its bulkhead.</summary>
    Ready,

    /// <summary>It has its share of the concurrency, and waits until its start is in the log.</summary>
    Claiming,

    /// <summary>Its handler has been called, and has not returned.</summary>
    Running,
}

/// <summary>An ordering key. Each hash slot has its own.</summary>
internal readonly record struct OrderingKey(int Slot, string Name);

/// <summary>The leader's next attempt for one ordering key, from its backoff to its end.</summary>
internal sealed class DeliveryAttempt(OrderingKey key, QueuedMessage message, Bulkhead bulkhead)
{
    public OrderingKey Key => key;

    /// <summary>The message, with its record from before this attempt.</summary>
    public QueuedMessage Message => message;

    public Bulkhead Bulkhead => bulkhead;

    public OutboxId Id => message.Id with { Slot = key.Slot };

    public string Name => message.FormatId(key.Slot);

    public int Number => message.Record.Attempts + 1;

    /// <summary>Whether a leader was lost during the last attempt.</summary>
    public bool IsSuspect => message.Record.Unfinished > 0;

    public AttemptState State { get; set; }

    /// <summary>The newest record, which may not be applied yet.</summary>
    public AttemptRecord Record { get; set; } = message.Record;

    /// <summary>The queue in which it waits, or from which it was taken.</summary>
    public QueueKind Queue { get; set; }

    /// <summary>Its position among the arrivals at its bulkhead.</summary>
    public long Arrival { get; set; }

    public CancellationTokenSource? Cancellation { get; set; }

    /// <summary>The source of <see cref="OutboxDelivery.Recalled"/>.</summary>
    public CancellationTokenSource? Recalling { get; set; }

    public bool HasTimedOut { get; set; }

    /// <summary>Cancels the handler's token. Its callbacks do not run on this thread, which is the state machine's.</summary>
    public void Cancel() => _ = Cancellation?.CancelAsync();

    /// <summary>Ends the attempt if it still waits for its handler.</summary>
    public void Recall() => _ = Recalling?.CancelAsync();
}
