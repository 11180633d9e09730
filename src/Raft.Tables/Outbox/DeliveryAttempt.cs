using System.Diagnostics;
using Raft.Tables.Formats;

namespace Raft.Tables.Outbox;

/// <summary>The states of an attempt. <see cref="DeliveryAttempt.MoveTo"/> lists the transitions.</summary>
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

    /// <summary>
    /// It counts toward its handler's concurrency, and waits until its claim is applied, if it needs one. A claim is the log's
    /// record that the attempt has begun; see <see cref="OutboxRelay"/>.
    /// </summary>
    Claiming,

    /// <summary>Its handler has been called, and has not returned.</summary>
    Running,
}

/// <summary>The leader's next attempt for one ordering key, from its backoff to its end.</summary>
internal sealed class DeliveryAttempt(QueuedMessage message, Bulkhead bulkhead)
{
    /// <summary>The ordering key.</summary>
    public string Key => message.Key;

    /// <summary>The message, with its record from before this attempt.</summary>
    public QueuedMessage Message => message;

    public Bulkhead Bulkhead => bulkhead;

    public OutboxId Id => message.Id;

    public string Name => message.FormatId();

    public int Number => message.Record.Attempts + 1;

    /// <summary>Whether the previous attempt began but never ended, so that this message may have crashed a leader.</summary>
    public bool IsSuspect => message.Record.Unfinished > 0;

    public AttemptState State { get; private set; }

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

    /// <summary>
    /// Changes the state, and the bulkhead's counts with it. An attempt normally goes from idle through ready, claiming and
    /// running back to idle. It returns to idle early if its message changes, or if the leadership ends.
    /// </summary>
    public void MoveTo(AttemptState next)
    {
        switch (State, next)
        {
            case (AttemptState.Idle, AttemptState.Parked):
                bulkhead.Fatal += Record.IsFatal ? 1 : 0;
                break;
            case (AttemptState.Idle, AttemptState.BackingOff):
                break;
            case (AttemptState.Idle or AttemptState.BackingOff, AttemptState.Ready):
                bulkhead.Add(this);
                break;
            case (AttemptState.Ready, AttemptState.Claiming):
                // Bulkhead.TakeNext has chosen it, and already counts it as running.
                break;
            case (AttemptState.Claiming, AttemptState.Running):
                break;
            case (AttemptState.Claiming or AttemptState.Running, AttemptState.Idle):
                bulkhead.Release(this);
                break;
            case (AttemptState.Ready, AttemptState.Idle):
                bulkhead.Remove(this);
                break;
            case (AttemptState.Parked, AttemptState.Idle):
                bulkhead.Fatal -= Record.IsFatal ? 1 : 0;
                break;
            case (AttemptState.BackingOff, AttemptState.Idle):
                break;
            default:
                throw new UnreachableException($"the attempt for outbox message {Name} cannot go from {State} to {next}");
        }

        State = next;
    }

    /// <summary>Cancels the handler's token. Its callbacks do not run on this thread, which is the state machine's.</summary>
    public void Cancel() => _ = Cancellation?.CancelAsync();

    /// <summary>Ends the attempt if it still waits for its handler.</summary>
    public void Recall() => _ = Recalling?.CancelAsync();
}
