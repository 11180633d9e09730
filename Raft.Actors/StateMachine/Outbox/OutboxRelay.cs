using Akka.Event;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Common.Logging;
using Raft.Actors.Common.Telemetry;
using Raft.Actors.Protocol.Serialization;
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

    // An outbox with more ordering keys is not scanned after every command, but after a pause that grows with their number.
    private const int MaxKeysWithoutPause = 256;

    private static readonly TimeSpan MinBackoff = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan RemovalRetryInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ScanPausePerKey = TimeSpan.FromMicroseconds(10);
    private static readonly Tick RetryRemoval = new(null);
    private static readonly ScanDue Scan = new();

    private readonly Dictionary<OutboxId, Progress> _started = [];
    private readonly List<OutboxId> _delivered = [];
    private readonly SortedDictionary<string, Bulkhead> _bulkheads = new(StringComparer.Ordinal);
    private readonly LogRateLimiter _logLimiter = new();

    private long _removals;
    private (OutboxId? Id, TimeSpan Since) _oldest;

    private TimeSpan Now => actor.System.Scheduler.HighResMonotonicClock;

    /// <summary>Reports the outbox's status, and starts the deliveries and removals that are due.</summary>
    /// <param name="outbox">The outbox; null while the state is not trusted.</param>
    /// <param name="isLeader">Whether this server leads, and has applied all entries of earlier terms.</param>
    /// <exception cref="StateDamagedException">A message that is due is damaged.</exception>
    public void Run(IOutboxQueue? outbox, bool isLeader)
    {
        if (outbox is null || !isLeader)
        {
            Stop();
        }
        else
        {
            RemoveDelivered(outbox);
            FindDeliverable(outbox);
            StartAttempts(outbox);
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
        // A follower gets here after every command.
        if (_started.Count == 0)
        {
            return;
        }

        foreach (var (id, progress) in _started)
        {
            timers.Cancel(new Tick(id));
            progress.Cancel();
        }

        _started.Clear();
        _delivered.Clear();
        foreach (var bulkhead in _bulkheads.Values)
        {
            bulkhead.Waiting.Clear();
        }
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

    private void FindDeliverable(IOutboxQueue outbox)
    {
        if (timers.IsTimerActive(Scan))
        {
            return;
        }

        var keys = 0;
        foreach (var sequence in outbox.Sequences)
        {
            EnqueueNext(sequence);
            keys++;
        }

        if (keys > MaxKeysWithoutPause)
        {
            timers.StartSingleTimer(Scan, Scan, keys * ScanPausePerKey);
        }
    }

    /// <summary>Queues the first undelivered message with one ordering key, unless it has been started.</summary>
    private void EnqueueNext(IEnumerable<PendingMessage> sequence)
    {
        foreach (var message in sequence)
        {
            if (!_started.TryGetValue(message.Id, out var progress))
            {
                progress = new Progress(message, BulkheadOf(message));
                _started.Add(message.Id, progress);
                progress.Bulkhead.Waiting.Enqueue(progress);
                return;
            }

            if (!progress.IsDelivered)
            {
                return;
            }
        }
    }

    private Bulkhead BulkheadOf(PendingMessage message)
    {
        var type = TypedPayloads.TypeNameIn(message.Payload);
        if (!_bulkheads.TryGetValue(type, out var bulkhead))
        {
            bulkhead = new Bulkhead();
            _bulkheads.Add(type, bulkhead);
        }

        return bulkhead;
    }

    private void StartAttempts(IOutboxQueue outbox)
    {
        if (_started.Count == 0 || _delivered.Count >= MaxUnconfirmed)
        {
            return;
        }

        foreach (var bulkhead in _bulkheads.Values)
        {
            while (bulkhead.Running < settings.Outbox.MaxConcurrency && bulkhead.Waiting.TryDequeue(out var next))
            {
                if (outbox.Contains(next.Message.Id))
                {
                    StartAttempt(next);
                }
                else
                {
                    // An operator has dropped the message, or its slot has moved.
                    _started.Remove(next.Message.Id);
                }
            }

            if (bulkhead.Waiting.Count >= bulkhead.PruneAt)
            {
                Prune(bulkhead, outbox);
            }
        }
    }

    /// <summary>Forgets the messages that have left the outbox. A queue whose handlers all hang is never drained.</summary>
    private void Prune(Bulkhead bulkhead, IOutboxQueue outbox)
    {
        for (var remaining = bulkhead.Waiting.Count; remaining > 0; remaining--)
        {
            var waiting = bulkhead.Waiting.Dequeue();
            if (outbox.Contains(waiting.Message.Id))
            {
                bulkhead.Waiting.Enqueue(waiting);
            }
            else
            {
                _started.Remove(waiting.Message.Id);
            }
        }

        bulkhead.PruneAt = Math.Max(Bulkhead.MinPruneAt, 2 * bulkhead.Waiting.Count);
    }

    private void StartAttempt(Progress progress)
    {
        var message = progress.Message;
        if (Crc32C.Of(message.Payload.Bytes.Span) != message.Checksum)
        {
            throw new StateDamagedException("an outbox message in memory does not match its checksum");
        }

        var cancellation = new CancellationTokenSource();
        progress.Attempts++;
        progress.Cancellation = cancellation;
        progress.Bulkhead.Running++;
        timers.StartSingleTimer(new Tick(message.Id), new Tick(message.Id), settings.Outbox.Timeout);

        var self = actor.Self;
        var delivery = new OutboxDelivery(message.Id.Format(target.Group), message.Payload, progress.Attempts);
        _ = target.DeliverAsync(delivery, cancellation.Token).ContinueWith(
            attempt => self.Tell(new AttemptEnded(progress, cancellation, FailureOf(attempt)), ActorRefs.NoSender),
            CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);

        static Exception? FailureOf(Task attempt) =>
            attempt.IsCanceled ? new TaskCanceledException(attempt) : attempt.Exception?.InnerException;
    }

    private void OnAttemptEnded(AttemptEnded ended)
    {
        var progress = ended.Progress;
        progress.Bulkhead.Running--;
        if (progress.Cancellation != ended.Cancellation)
        {
            return;
        }

        progress.Cancellation = null;
        if (ended.Failure is { } failure)
        {
            var cause = Exceptions.MakeReadable(failure);
            BackOff(progress, $"{cause.GetType().Name}: {cause.Message}", cause);
            return;
        }

        timers.Cancel(new Tick(progress.Message.Id));
        progress.IsDelivered = true;
        _delivered.Add(progress.Message.Id);
    }

    private void OnTick(Progress progress)
    {
        if (progress.Cancellation is null)
        {
            progress.Bulkhead.Waiting.Enqueue(progress);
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

    /// <summary>The attempts for one type of message. Types do not share places, so a slow service delays no other.</summary>
    private sealed class Bulkhead
    {
        public const int MinPruneAt = 64;

        /// <summary>First attempts and retries take turns in one queue, so that neither starves the other.</summary>
        public Queue<Progress> Waiting { get; } = [];

        /// <summary>
        /// Includes attempts that ignore their cancellation, so that a hanging handler cannot accumulate tasks.
        /// </summary>
        public int Running { get; set; }

        /// <summary>The length at which the queue is pruned. It doubles, so the cost per message is constant.</summary>
        public int PruneAt { get; set; } = MinPruneAt;
    }

    private sealed class Progress(PendingMessage message, Bulkhead bulkhead)
    {
        public PendingMessage Message => message;

        public Bulkhead Bulkhead => bulkhead;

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

    private sealed record AttemptEnded(Progress Progress, CancellationTokenSource Cancellation, Exception? Failure)
        : RelayMessage;

    private sealed record RemovalApplied(long Number) : RelayMessage;

    private sealed record ScanDue : RelayMessage;

    private sealed record RemovalRefused : RelayMessage;
}
