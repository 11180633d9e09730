using Raft.Tables.Formats;

namespace Raft.Tables.Outbox;

internal enum QueueKind
{
    /// <summary>Attempts whose previous attempt never ended, so that their message may have crashed a leader.</summary>
    Suspect,

    /// <summary>First attempts of the keys whose last message was delivered recently.</summary>
    Healthy,

    /// <summary>First attempts of all other keys.</summary>
    Unknown,

    /// <summary>Attempts that follow a failure.</summary>
    Retry,
}

/// <summary>
/// Limits how many messages one outbox handler processes at a time, and chooses the next one. Each handler has its own limit, so
/// a slow service delays no other handler. A handler's attempts wait in one queue per <see cref="QueueKind"/>, and the queue with
/// the fewest running attempts is served next. A backlog of failing keys therefore cannot crowd out the keys that work.
/// </summary>
internal sealed class Bulkhead(OutboxSettings policy)
{
    private const int MaxHealthyKeys = 4096;

    // Bounds the number of messages that a crash repeats.
    private const int MaxUnconfirmed = 256;

    private static readonly QueueKind[] Kinds = Enum.GetValues<QueueKind>();

    private static readonly Comparer<DeliveryAttempt> ByArrival =
        Comparer<DeliveryAttempt>.Create(static (left, right) => left.Arrival.CompareTo(right.Arrival));

    // A message that has just had its first failure is the most likely to succeed.
    private static readonly Comparer<DeliveryAttempt> ByFewestAttempts = Comparer<DeliveryAttempt>.Create(
        static (left, right) => (left.Number, -left.Arrival).CompareTo((right.Number, -right.Arrival)));

    private readonly WaitQueue[] _queues = [new(ByArrival), new(ByArrival), new(ByArrival), new(ByFewestAttempts)];
    private HashSet<string> _healthyKeys = [];
    private HashSet<string> _olderHealthyKeys = [];
    private long _arrivals;
    private long _turns;
    private int _failedRetries;

    public OutboxSettings Policy => policy;

    /// <summary>Includes attempts that ignore their cancellation, so that a hanging handler cannot accumulate tasks.</summary>
    public int Running { get; private set; }

    /// <summary>The number of its messages with an outcome that is not applied yet.</summary>
    public int Unconfirmed { get; set; }

    /// <summary>The number of this handler's messages that were parked because they are presumed to crash the process.</summary>
    public int Fatal { get; set; }

    public bool HasWaiting => Array.Exists(_queues, static queue => queue.Waiting.Count > 0);

    private WaitQueue this[QueueKind kind] => _queues[(int)kind];

    public void Add(DeliveryAttempt attempt)
    {
        attempt.Queue = Classify(attempt);
        attempt.Arrival = ++_arrivals;
        this[attempt.Queue].Waiting.Add(attempt);
    }

    public void Remove(DeliveryAttempt attempt) => this[attempt.Queue].Waiting.Remove(attempt);

    /// <summary>
    /// Returns the attempt to start now, which counts as running until it is released; null if there is none.
    /// </summary>
    public DeliveryAttempt? TakeNext(bool isSuspect)
    {
        if (Running >= policy.MaxConcurrency || Unconfirmed >= MaxUnconfirmed || Fatal >= AttemptRecord.MaxFatalPerHandler)
        {
            return null;
        }

        WaitQueue? chosen = null;
        foreach (var kind in Kinds)
        {
            var queue = this[kind];
            var isEligible = queue.Waiting.Count > 0 && (kind == QueueKind.Suspect) == isSuspect && HasRoomFor(kind);
            if (isEligible && (chosen is null || queue.Precedes(chosen)))
            {
                chosen = queue;
            }
        }

        if (chosen is null)
        {
            return null;
        }

        // First attempts are failing, so take the newest. Otherwise a new key would wait until each older key has timed out.
        var isNewestFirst = chosen == this[QueueKind.Unknown] && chosen.IsFailing;
        var attempt = isNewestFirst ? chosen.Waiting.Max! : chosen.Waiting.Min!;
        chosen.Waiting.Remove(attempt);
        chosen.LastTurn = ++_turns;
        chosen.Running++;
        Running++;
        return attempt;
    }

    public void Release(DeliveryAttempt attempt)
    {
        this[attempt.Queue].Running--;
        Running--;
    }

    public void OnDelivered(DeliveryAttempt attempt)
    {
        this[attempt.Queue].IsFailing = false;
        _healthyKeys.Add(attempt.Key);
        if (_healthyKeys.Count >= MaxHealthyKeys)
        {
            _olderHealthyKeys = _healthyKeys;
            _healthyKeys = [];
        }
    }

    /// <summary>
    /// Records a failure. Retries may use only a part of the handler's concurrency, and a failed retry keeps its part until
    /// <see cref="EndCoolDown"/>. Otherwise thousands of retries that fail immediately would use up the CPU and the log.
    /// </summary>
    public void OnFailed(DeliveryAttempt attempt)
    {
        this[attempt.Queue].IsFailing = true;
        this[QueueKind.Retry].IsFailing = true;
        if (attempt.Queue == QueueKind.Retry)
        {
            _failedRetries++;
        }
    }

    public void EndCoolDown() => _failedRetries = 0;

    private QueueKind Classify(DeliveryAttempt attempt)
    {
        if (attempt.IsSuspect)
        {
            return QueueKind.Suspect;
        }

        if (attempt.Message.Record.LastError is not null)
        {
            return QueueKind.Retry;
        }

        var isHealthy = _healthyKeys.Contains(attempt.Key) || _olderHealthyKeys.Contains(attempt.Key);
        return isHealthy ? QueueKind.Healthy : QueueKind.Unknown;
    }

    /// <summary>An attempt cannot be preempted, so those that are likely to hang must leave room for the others.</summary>
    private bool HasRoomFor(QueueKind kind)
    {
        if (kind is QueueKind.Suspect or QueueKind.Healthy || !this[kind].IsFailing)
        {
            return true;
        }

        var retries = this[QueueKind.Retry].Running;
        if (kind == QueueKind.Retry && retries + _failedRetries >= Math.Max(1, policy.MaxConcurrency / 2))
        {
            return false;
        }

        return retries + this[QueueKind.Unknown].Running < Math.Max(1, policy.MaxConcurrency * 3L / 4);
    }

    private sealed class WaitQueue(Comparer<DeliveryAttempt> order)
    {
        public SortedSet<DeliveryAttempt> Waiting { get; } = new(order);

        public int Running { get; set; }

        public long LastTurn { get; set; }

        /// <summary>Whether its next attempt is likely to fail, because the last one has. Retries begin that way.</summary>
        public bool IsFailing { get; set; } = order == ByFewestAttempts;

        public bool Precedes(WaitQueue other) => (Running, LastTurn).CompareTo((other.Running, other.LastTurn)) < 0;
    }
}
