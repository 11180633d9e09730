using Akka.Event;
using Raft.Actors.Common.Logging;
using Raft.Actors.StateMachine.Outbox;
using Raft.Actors.StateMachine.Replica;

namespace Raft.Actors.StateMachine.Delivery;

internal sealed record AttemptEnded(Candidate Candidate, Exception? Failure) : RelayMessage;

internal sealed record AttemptTimedOut(Candidate Candidate) : RelayMessage;

internal sealed record CoolDownEnded(Bulkhead Bulkhead) : RelayMessage;

/// <summary>Calls the application's handlers, times them, and decides what each outcome means for its message.</summary>
internal sealed class AttemptRunner(ReplicaContext replica, OutcomeLog outcomes)
{
    private static readonly TimeSpan CoolDown = TimeSpan.FromMilliseconds(100);

    private readonly LogRateLimiter _logLimiter = new();

    /// <summary>The number of calls that have not returned.</summary>
    public int Running { get; private set; }

    /// <summary>Logs the start of an attempt, because a handler that kills its process leaves no other trace.</summary>
    public void Claim(Candidate candidate)
    {
        candidate.State = CandidateState.Claiming;
        var before = candidate.Message.Record;
        outcomes.AddRecord(candidate, before with { Attempts = candidate.Attempt, Unfinished = before.Unfinished + 1 });
        if (candidate.IsSuspect)
        {
            replica.Log.Warning(
                "{Server} found that a leader was lost while it delivered outbox message {Id} ({Type}), and tries it once more",
                replica.Settings.PersistenceId, candidate.Name, candidate.Message.Type);
        }
    }

    /// <summary>Withdraws a claim, so that an interruption for another reason is not held against the message.</summary>
    public void WithdrawClaim(Candidate candidate)
    {
        var unfinished = candidate.Message.Record.Unfinished;
        if (candidate.Record.Unfinished > unfinished)
        {
            outcomes.AddRecord(candidate, candidate.Record with { Unfinished = unfinished });
        }
    }

    public void Start(Candidate candidate, PendingMessage message)
    {
        candidate.Recalling = new CancellationTokenSource();
        var delivery = new OutboxDelivery(message.FormatId(candidate.Key.Slot), message.Payload, candidate.Attempt)
        {
            Schema = message.Schema,
            TraceParent = message.TraceParent,
            Timeout = candidate.Bulkhead.Policy.Timeout,
            Recalled = candidate.Recalling.Token,
        };
        candidate.State = CandidateState.Running;
        Running++;
        candidate.Cancellation = new CancellationTokenSource();
        replica.Timers.StartSingleTimer(candidate, new AttemptTimedOut(candidate), delivery.Timeout);

        var self = replica.Self;
        _ = replica.Outbox.DeliverAsync(delivery, candidate.Cancellation.Token).ContinueWith(
            attempt => self.Tell(new AttemptEnded(candidate, FailureOf(attempt)), ActorRefs.NoSender),
            CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
    }

    /// <summary>
    /// Cancels an attempt. Its key still waits for it, because a handler that ignores its token may yet succeed.
    /// </summary>
    public void OnTimedOut(Candidate candidate)
    {
        candidate.HasTimedOut = true;
        candidate.Cancel();
        var error = $"{DescribeTimeout(candidate)}, and has not returned since it was cancelled";
        outcomes.AddRecord(candidate, candidate.Record.WithError(error) with { Attempts = candidate.Attempt, Unfinished = 0 });
        CountFailure(candidate, DescribeTimeout(candidate), cause: null);
    }

    public void OnEnded(Candidate candidate, Exception? failure)
    {
        Running--;
        if (failure is null)
        {
            candidate.Bulkhead.OnDelivered(candidate);
            outcomes.AddDelivery(candidate);
        }
        else if (failure is not DeliveryRecalledException
            && (candidate.HasTimedOut || !candidate.Cancellation!.IsCancellationRequested))
        {
            OnFailed(candidate, failure);
        }
    }

    public void Park(Candidate candidate, AttemptRecord record)
    {
        outcomes.AddRecord(candidate, record with { IsParked = true });
        var kind = (candidate.Message.Type, candidate.Record.IsFatal);
        if (_logLimiter.ShouldLog(kind, replica.Clock.HighResMonotonicClock, out var suppressed))
        {
            replica.Log.Error(
                "{Server} parked outbox message {Id} ({Type}) until an operator retries or drops it: {Reason}{Suppressed}",
                replica.Settings.PersistenceId, candidate.Name, candidate.Message.Type, record.LastError,
                LogRateLimiter.FormatSuppressed(suppressed));
        }
    }

    private static Exception? FailureOf(Task attempt) =>
        attempt.IsCanceled ? new TaskCanceledException(attempt) : attempt.Exception?.InnerException;

    private static string DescribeTimeout(Candidate candidate) =>
        $"the handler took more than {candidate.Bulkhead.Policy.Timeout.TotalSeconds} s (raft.outbox.timeout)";

    private void OnFailed(Candidate candidate, Exception failure)
    {
        var permanent = (failure as PermanentDeliveryException)?.InnerException;
        var cause = Exceptions.MakeReadable(permanent ?? failure);
        var error = $"{cause.GetType().Name}: {cause.Message}";
        if (!candidate.HasTimedOut)
        {
            CountFailure(candidate, error, cause);
        }
        else if (cause is OperationCanceledException)
        {
            error = DescribeTimeout(candidate);
        }

        var record = AttemptRecord.None.WithError(error) with { Attempts = candidate.Attempt };
        if (permanent is not null || candidate.Attempt >= candidate.Bulkhead.Policy.MaxAttempts)
        {
            Park(candidate, record);
        }
        else
        {
            outcomes.AddRecord(candidate, record);
        }
    }

    private void CountFailure(Candidate candidate, string error, Exception? cause)
    {
        var bulkhead = candidate.Bulkhead;
        bulkhead.OnFailed(candidate);
        if (!replica.Timers.IsTimerActive(bulkhead))
        {
            replica.Timers.StartSingleTimer(bulkhead, new CoolDownEnded(bulkhead), CoolDown);
        }

        var type = candidate.Message.Type;
        replica.Metrics.RecordOutboxFailure(type);
        if (_logLimiter.ShouldLog(type, replica.Clock.HighResMonotonicClock, out var suppressed))
        {
            replica.Log.Warning(
                cause, "{Server} failed to deliver outbox message {Id} ({Type}) in attempt {Attempt}: {Reason}{Suppressed}",
                replica.Settings.PersistenceId, candidate.Name, type, candidate.Attempt, error,
                LogRateLimiter.FormatSuppressed(suppressed));
        }
    }
}
