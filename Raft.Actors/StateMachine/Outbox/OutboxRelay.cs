using Akka.Event;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Common.Logging;
using Raft.Actors.Common.Telemetry;
using Raft.Settings;

namespace Raft.Actors.StateMachine.Outbox;

/// <summary>One attempt to deliver a serialized outbox message.</summary>
internal sealed record OutboxDelivery(string Id, EncodedPayload Payload, int Attempt);

/// <summary>Where a server delivers its outbox messages.</summary>
/// <param name="Group">The group's name in message IDs. All partitions share it, because slots move between them.</param>
/// <param name="DeliverAsync">Starts an attempt, without blocking or throwing. The task's success confirms the message.</param>
internal sealed record OutboxTarget(string Group, Func<OutboxDelivery, CancellationToken, Task> DeliverAsync);

/// <summary>A message that the state machine actor passes to its <see cref="OutboxRelay"/>.</summary>
internal abstract record RelayMessage : INoSerializationVerificationNeeded, IDeadLetterSuppression;

/// <summary>
/// Delivers the outbox on the leader, and then removes the delivered messages through the log. A crash in between repeats them,
/// so delivery is at least once. Ra's effects work alike, but are not stored.
/// </summary>
/// <param name="actor">The state machine actor's context.</param>
/// <param name="timers">That actor's timers.</param>
/// <param name="settings">The server's settings.</param>
/// <param name="target">The application's handlers.</param>
/// <param name="metrics">Receives the outbox's status.</param>
/// <param name="random">The source of the backoff's jitter.</param>
internal sealed class OutboxRelay(
    IActorContext actor, ITimerScheduler timers, RaftSettings settings, OutboxTarget target, ServerMetrics metrics, Random random)
{
    // Bounds the size of a removal, and the number of messages that a crash repeats.
    private const int MaxUnconfirmed = 256;

    // Bounds the work per command while a handler fails for very many ordering keys.
    private const int MaxStarted = 1024;

    private static readonly TimeSpan MinBackoff = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan RemovalRetryInterval = TimeSpan.FromSeconds(1);
    private static readonly Tick RetryRemoval = new(null);

    private readonly Dictionary<OutboxId, Progress> _started = [];
    private readonly List<OutboxId> _delivered = [];
    private readonly Queue<Progress> _retries = [];
    private readonly LogRateLimiter _logLimiter = new();

    // Includes attempts that ignore their cancellation, so that a hanging handler cannot accumulate tasks.
    private int _running;
    private long _removals;
    private (OutboxId? Id, TimeSpan Since) _oldest;

    private TimeSpan Now => actor.System.Scheduler.HighResMonotonicClock;

    /// <summary>Reports the outbox's status, and starts the deliveries and removals that are due.</summary>
    /// <param name="outbox">The outbox; null while the state is not trusted.</param>
    /// <param name="isLeader">Whether this server leads, and has applied all entries of earlier terms.</param>
    public void Run(IOutboxQueue? outbox, bool isLeader)
    {
        if (outbox is null || !isLeader)
        {
            Stop();
        }
        else
        {
            RemoveDelivered(outbox);
            StartDeliveries(outbox);
        }

        PublishStatus(outbox);
    }

    /// <summary>Records the end of an attempt, a backoff or a removal. <see cref="Run"/> must follow.</summary>
    public void Handle(RelayMessage message)
    {
        switch (message)
        {
            case AttemptEnded ended:
                OnAttemptEnded(ended);
                break;
            case Tick { Id: { } id } when _started.TryGetValue(id, out var progress):
                OnTick(progress);
                break;
            case RemovalApplied applied when applied.Number == _removals:
                timers.Cancel(RetryRemoval);
                break;
        }
    }

    /// <summary>Cancels all attempts. The next leader delivers whatever is still in the outbox.</summary>
    public void Stop()
    {
        foreach (var (id, progress) in _started)
        {
            timers.Cancel(new Tick(id));
            progress.Cancel();
        }

        _started.Clear();
        _delivered.Clear();
        _retries.Clear();
    }

    private void RemoveDelivered(IOutboxQueue outbox)
    {
        // One removal is in flight at a time. After a refusal or a lost response, the timer's end allows the next.
        if (_delivered.Count == 0 || timers.IsTimerActive(RetryRemoval))
        {
            return;
        }

        _delivered.RemoveAll(id => !outbox.Contains(id) && _started.Remove(id));
        if (_delivered.Count == 0)
        {
            return;
        }

        var applied = new RemovalApplied(++_removals);
        var removals = outbox.CreateRemovals(_delivered).ToList();
        var replyTo = new WrappingRef(actor.Self, "outbox", response => response is Applied ? applied : new RemovalRefused());
        CommandDue.SendAll(actor.Parent, removals, replyTo);
        timers.StartSingleTimer(RetryRemoval, RetryRemoval, RemovalRetryInterval);
    }

    private void StartDeliveries(IOutboxQueue outbox)
    {
        while (_running < settings.Outbox.MaxConcurrency && _retries.TryDequeue(out var retry))
        {
            if (outbox.Contains(retry.Message.Id))
            {
                StartAttempt(retry);
            }
            else
            {
                // An operator has dropped the message, or its slot has moved.
                _started.Remove(retry.Message.Id);
            }
        }

        foreach (var sequence in outbox.Sequences)
        {
            if (_running >= settings.Outbox.MaxConcurrency || _delivered.Count >= MaxUnconfirmed || _started.Count >= MaxStarted)
            {
                return;
            }

            StartNext(sequence);
        }
    }

    /// <summary>Starts the first undelivered message with one ordering key, unless it has been started.</summary>
    private void StartNext(IEnumerable<PendingMessage> sequence)
    {
        foreach (var message in sequence)
        {
            if (!_started.TryGetValue(message.Id, out var progress))
            {
                StartAttempt(_started[message.Id] = new Progress(message));
                return;
            }

            if (!progress.IsDelivered)
            {
                return;
            }
        }
    }

    private void StartAttempt(Progress progress)
    {
        var message = progress.Message;
        var cancellation = new CancellationTokenSource();
        progress.Attempts++;
        progress.Cancellation = cancellation;
        _running++;
        timers.StartSingleTimer(new Tick(message.Id), new Tick(message.Id), settings.Outbox.Timeout);

        var self = actor.Self;
        var delivery = new OutboxDelivery(message.Id.Format(target.Group), message.Payload, progress.Attempts);
        _ = target.DeliverAsync(delivery, cancellation.Token).ContinueWith(
            attempt => self.Tell(new AttemptEnded(message.Id, cancellation, FailureOf(attempt)), ActorRefs.NoSender),
            CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);

        static Exception? FailureOf(Task attempt) =>
            attempt.IsCanceled ? new TaskCanceledException(attempt) : attempt.Exception?.InnerException;
    }

    private void OnAttemptEnded(AttemptEnded ended)
    {
        _running--;
        if (!_started.TryGetValue(ended.Id, out var progress) || progress.Cancellation != ended.Cancellation)
        {
            return;
        }

        progress.Cancellation = null;
        if (ended.Failure is { } failure)
        {
            BackOff(progress, $"{failure.GetType().Name}: {failure.Message}", failure);
            return;
        }

        timers.Cancel(new Tick(ended.Id));
        progress.IsDelivered = true;
        _delivered.Add(ended.Id);
    }

    private void OnTick(Progress progress)
    {
        if (progress.Cancellation is null)
        {
            _retries.Enqueue(progress);
            return;
        }

        progress.Cancel();
        BackOff(progress, $"the handler took more than {settings.Outbox.Timeout.TotalSeconds} s (raft.outbox.timeout)");
    }

    private void BackOff(Progress progress, string reason, Exception? cause = null)
    {
        var id = progress.Message.Id;
        progress.LastFailure = reason;
        var delay = Backoff.Exponential(MinBackoff, settings.Outbox.MaxBackoff, progress.Attempts, random);
        timers.StartSingleTimer(new Tick(id), new Tick(id), delay);
        metrics.RecordOutboxFailure();
        if (_logLimiter.ShouldLog(Now, out var suppressed))
        {
            actor.GetLogger().Warning(
                cause, "{Server} failed to deliver outbox message {Id} in attempt {Attempt}, and retries: {Reason}{Suppressed}",
                settings.PersistenceId, id.Format(target.Group), progress.Attempts, reason,
                LogRateLimiter.FormatSuppressed(suppressed));
        }
    }

    private void PublishStatus(IOutboxQueue? outbox)
    {
        if (outbox?.Level is not { Oldest: { } oldest } level)
        {
            metrics.Outbox = outbox is null ? null : OutboxStatus.Empty;
            return;
        }

        if (_oldest.Id != oldest)
        {
            // The timestamp covers the time before a restart. It may be ahead of this clock, so the age is at least zero.
            var age = Math.Max(0, actor.System.Scheduler.Now.ToUnixTimeMilliseconds() - oldest.Timestamp);
            _oldest = (oldest, Now - TimeSpan.FromMilliseconds(age));
        }

        var failure = _started.GetValueOrDefault(oldest)?.LastFailure;
        metrics.Outbox = new OutboxStatus(level.Count, level.Bytes, oldest.Format(target.Group), _oldest.Since, failure);
    }

    private sealed class Progress(PendingMessage message)
    {
        public PendingMessage Message => message;

        public bool IsDelivered { get; set; }

        public int Attempts { get; set; }

        /// <summary>Cancels the running attempt; null if none runs.</summary>
        public CancellationTokenSource? Cancellation { get; set; }

        public string? LastFailure { get; set; }

        public void Cancel()
        {
            // The handler's callbacks must not run on the state machine's thread.
            _ = Cancellation?.CancelAsync();
            Cancellation = null;
        }
    }

    /// <summary>The end of a message's timeout or backoff, or of the wait for a removal if it names no message.</summary>
    private sealed record Tick(OutboxId? Id) : RelayMessage;

    private sealed record AttemptEnded(OutboxId Id, CancellationTokenSource Cancellation, Exception? Failure) : RelayMessage;

    private sealed record RemovalApplied(long Number) : RelayMessage;

    private sealed record RemovalRefused : RelayMessage;
}
