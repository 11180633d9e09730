using Akka.Event;
using Raft.Actors.Common.Logging;
using Raft.Actors.StateMachine.Replica;
using Raft.Tables.Formats;

namespace Raft.Tables.Outbox;

internal sealed record AttemptEnded(DeliveryAttempt Attempt, Exception? Failure) : RelayMessage;

internal sealed record AttemptTimedOut(DeliveryAttempt Attempt) : RelayMessage;

internal sealed record CoolDownEnded(Bulkhead Bulkhead) : RelayMessage;

/// <summary>Calls the application's handlers, times them, and decides what each outcome means for its message.</summary>
internal sealed class AttemptRunner(ReplicaContext replica, OutcomeLog outcomes, OutboxTarget target)
{
    private static readonly TimeSpan CoolDown = TimeSpan.FromMilliseconds(100);

    private readonly LogRateLimiter _logLimiter = new();

    /// <summary>The number of calls that have not returned.</summary>
    public int Running { get; private set; }

    /// <summary>
    /// Proposes a claim: a log record that an attempt has begun. A handler that crashes the process leaves no other trace.
    /// </summary>
    public void Claim(DeliveryAttempt attempt)
    {
        var before = attempt.Message.Record;
        outcomes.AddRecord(attempt, before with { Attempts = attempt.Number, Unfinished = before.Unfinished + 1 });
        if (attempt.IsSuspect)
        {
            replica.Log.Warning(
                "{Server} found that a leader was lost while it delivered outbox message {Id} ({Type}), and tries it once more",
                replica.Settings.PersistenceId, attempt.Name, attempt.Message.Type);
        }
    }

    /// <summary>
    /// Takes back the record that an attempt has begun. The attempt was interrupted for a harmless reason, such as a leadership
    /// transfer, so the next leader must not suspect the message of a crash.
    /// </summary>
    public void WithdrawClaim(DeliveryAttempt attempt)
    {
        var unfinished = attempt.Message.Record.Unfinished;
        if (attempt.Record.Unfinished > unfinished)
        {
            outcomes.AddRecord(attempt, attempt.Record with { Unfinished = unfinished });
        }
    }

    public void Start(DeliveryAttempt attempt, PendingMessage message, long term)
    {
        var clock = replica.Clock;
        attempt.Recalling = new CancellationTokenSource();
        var delivery = new OutboxDelivery(message.FormatId(), message.Payload, attempt.Number)
        {
            Schema = message.Schema,
            TraceParent = message.TraceParent,
            Timeout = attempt.Bulkhead.Policy.Timeout,
            Recalled = attempt.Recalling.Token,
            HasLease = () => replica.DeliveryLease.IsHeld(term, clock),
        };
        attempt.MoveTo(AttemptState.Running);
        Running++;
        attempt.Cancellation = new CancellationTokenSource();
        replica.Timers.StartSingleTimer(attempt, new AttemptTimedOut(attempt), delivery.Timeout);

        var self = replica.Self;
        _ = target.DeliverAsync(delivery, attempt.Cancellation.Token).ContinueWith(
            call => self.Tell(new AttemptEnded(attempt, FailureOf(call)), ActorRefs.NoSender),
            CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
    }

    /// <summary>
    /// Cancels an attempt. Its key still waits for it, because a handler that ignores its token may yet succeed.
    /// </summary>
    public void OnTimedOut(DeliveryAttempt attempt)
    {
        attempt.HasTimedOut = true;
        attempt.Cancel();
        var error = $"{DescribeTimeout(attempt)}, and has not returned since it was cancelled";
        outcomes.AddRecord(attempt, attempt.Record.WithError(error) with { Attempts = attempt.Number, Unfinished = 0 });
        CountFailure(attempt, DescribeTimeout(attempt), cause: null);
    }

    public void OnEnded(DeliveryAttempt attempt, Exception? failure)
    {
        Running--;
        if (failure is null)
        {
            attempt.Bulkhead.OnDelivered(attempt);
            outcomes.AddDelivery(attempt);
        }
        else if (failure is not DeliveryRecalledException
            && (attempt.HasTimedOut || !attempt.Cancellation!.IsCancellationRequested))
        {
            OnFailed(attempt, failure);
        }
    }

    public void Park(DeliveryAttempt attempt, AttemptRecord record)
    {
        outcomes.AddRecord(attempt, record with { IsParked = true });
        var kind = (attempt.Message.Type, attempt.Record.IsFatal);
        if (_logLimiter.ShouldLog(kind, replica.Clock.HighResMonotonicClock, out var suppressed))
        {
            replica.Log.Error(
                "{Server} parked outbox message {Id} ({Type}) until an operator retries or drops it: {Reason}{Suppressed}",
                replica.Settings.PersistenceId, attempt.Name, attempt.Message.Type, record.LastError,
                LogRateLimiter.FormatSuppressed(suppressed));
        }
    }

    private static Exception? FailureOf(Task attempt) =>
        attempt.IsCanceled ? new TaskCanceledException(attempt) : attempt.Exception?.InnerException;

    private static string DescribeTimeout(DeliveryAttempt attempt) =>
        $"the handler took more than {attempt.Bulkhead.Policy.Timeout.TotalSeconds} s (raft.outbox.timeout)";

    private void OnFailed(DeliveryAttempt attempt, Exception failure)
    {
        var permanent = (failure as PermanentDeliveryException)?.InnerException;
        var cause = Exceptions.MakeReadable(permanent ?? failure);
        var error = $"{cause.GetType().Name}: {cause.Message}";
        if (!attempt.HasTimedOut)
        {
            CountFailure(attempt, error, cause);
        }
        else if (cause is OperationCanceledException)
        {
            error = DescribeTimeout(attempt);
        }

        var record = AttemptRecord.None.WithError(error) with { Attempts = attempt.Number };
        if (permanent is not null || attempt.Number >= attempt.Bulkhead.Policy.MaxAttempts)
        {
            Park(attempt, record);
        }
        else
        {
            outcomes.AddRecord(attempt, record);
        }
    }

    private void CountFailure(DeliveryAttempt attempt, string error, Exception? cause)
    {
        var bulkhead = attempt.Bulkhead;
        bulkhead.OnFailed(attempt);
        if (!replica.Timers.IsTimerActive(bulkhead))
        {
            replica.Timers.StartSingleTimer(bulkhead, new CoolDownEnded(bulkhead), CoolDown);
        }

        var type = attempt.Message.Type;
        replica.Metrics.RecordOutboxFailure(type);
        if (_logLimiter.ShouldLog(type, replica.Clock.HighResMonotonicClock, out var suppressed))
        {
            replica.Log.Warning(
                cause, "{Server} failed to deliver outbox message {Id} ({Type}) in attempt {Attempt}: {Reason}{Suppressed}",
                replica.Settings.PersistenceId, attempt.Name, type, attempt.Number, error,
                LogRateLimiter.FormatSuppressed(suppressed));
        }
    }
}
