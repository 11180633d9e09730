namespace Raft.Actors.Replication;

/// <summary>
/// Queues reads on a follower (dissertation 6.4). A read waits for the leader's read index, and then for this server
/// to apply it. Reads share requests: each is assigned to the first request sent after it arrived. Each response also bounds this
/// server's staleness, as of the time when the request was <b>sent</b>, because the time of the leader's response is unknown.
/// </summary>
/// <typeparam name="T">The type of a read.</typeparam>
/// <param name="firstSequence">
/// The initial request sequence number. It differs for each incarnation of a node, so that responses to an earlier
/// incarnation are ignored.
/// </param>
internal sealed class FollowerReads<T>(long firstSequence)
{
    // Only this many recent requests are tracked. Responses to older ones are ignored.
    private const int HistorySize = 2 * RoundPacer.MaxInFlight;

    // The maximum number of read indexes that wait until this server has applied them. Beyond this limit, a new read
    // index replaces the newest one, which only overestimates staleness.
    private const int MaxConfirmed = 64;

    private readonly Queue<(long Sequence, T Read)> _awaitingReadIndex = new();
    private readonly Queue<(long Index, T Read)> _awaitingApply = new();
    private readonly List<(long Index, TimeSpan SentAt, TimeSpan ReceivedAt)> _confirmed = [];
    private readonly (long Sequence, TimeSpan SentAt)[] _sent = new (long, TimeSpan)[HistorySize];
    private readonly RoundPacer _pacer = new();
    private long _neededSequence = firstSequence;
    private long _sentSequence = firstSequence;
    private long _acknowledgedSequence = firstSequence;
    private bool _isLost;

    /// <summary>The number of pending reads.</summary>
    public int Count => _awaitingReadIndex.Count + _awaitingApply.Count;

    /// <summary>
    /// Whether no read index request is needed, and no read index is waiting to be applied.
    /// </summary>
    public bool IsIdle => _neededSequence <= _acknowledgedSequence && _confirmed.Count == 0;

    /// <summary>The latest time as of which this server has every committed entry; null if unknown.</summary>
    public TimeSpan? FreshAsOf { get; private set; }

    /// <inheritdoc cref="RoundPacer.RoundTrip"/>
    public TimeSpan RoundTrip => _pacer.RoundTrip;

    /// <summary>The oldest read index that waits to be applied, and the time of its arrival; null if there is none.</summary>
    public (long Index, TimeSpan Since)? Awaited => _confirmed is [var oldest, ..] ? (oldest.Index, oldest.ReceivedAt) : null;

    /// <summary>Adds a read and assigns it to the next read index request.</summary>
    public void Add(T read)
    {
        ScheduleRequest();
        _awaitingReadIndex.Enqueue((_sentSequence + 1, read));
    }

    /// <summary>Schedules a read index request, so that this server can determine its staleness.</summary>
    public void ScheduleRequest() => _neededSequence = _sentSequence + 1;

    /// <summary>
    /// Returns whether to send a read index request now: reads wait for the next one, or the latest is lost or has timed out.
    /// </summary>
    public bool IsDue(TimeSpan now, TimeSpan timeout) =>
        _neededSequence > _acknowledgedSequence
            && (_isLost || (_neededSequence > _sentSequence && _pacer.MayStart(now))
                || now - _sent[_sentSequence % HistorySize].SentAt >= timeout);

    /// <inheritdoc cref="RoundPacer.GetTimerDelay"/>
    public TimeSpan? GetTimerDelay(TimeSpan now) => _neededSequence > _sentSequence ? _pacer.GetTimerDelay(now) : null;

    /// <summary>Marks the outstanding requests as lost, because the leader has changed.</summary>
    public void MarkRequestsLost() => _isLost = true;

    /// <summary>Records that a request is being sent, and returns its sequence number.</summary>
    public long RecordRequest(TimeSpan now)
    {
        if (_isLost || !_pacer.MayStart(now))
        {
            _pacer.Clear();
        }

        _sentSequence++;
        _sent[_sentSequence % HistorySize] = (_sentSequence, now);
        _pacer.OnStarted(_sentSequence, now);
        _isLost = false;
        return _sentSequence;
    }

    /// <summary>Handles the leader's read index response. Late and duplicate responses are tolerated.</summary>
    public void OnResponse(long sequence, long index, TimeSpan now)
    {
        if (sequence <= _acknowledgedSequence || sequence > _sentSequence
            || _sent[sequence % HistorySize] is var sent && sent.Sequence != sequence)
        {
            return;
        }

        _acknowledgedSequence = sequence;
        _pacer.OnConfirmed(sequence, now);
        if (_confirmed.Count > 0)
        {
            // A previous leader may have returned a higher index. Waiting for that one too keeps the queue ordered, and is
            // always safe.
            index = Math.Max(index, _confirmed[^1].Index);
        }

        if (_confirmed.Count == MaxConfirmed)
        {
            _confirmed.RemoveAt(MaxConfirmed - 1);
        }

        _confirmed.Add((index, sent.SentAt, now));
        while (_awaitingReadIndex.TryPeek(out var first) && first.Sequence <= sequence)
        {
            _awaitingApply.Enqueue((index, _awaitingReadIndex.Dequeue().Read));
        }
    }

    /// <summary>Removes and returns the reads that can be served at the given applied index, in arrival order.</summary>
    public IReadOnlyList<T> TakeApplied(long lastApplied)
    {
        var reached = _confirmed.Count - 1;
        while (reached >= 0 && _confirmed[reached].Index > lastApplied)
        {
            reached--;
        }

        if (reached >= 0)
        {
            FreshAsOf = _confirmed[reached].SentAt;
            _confirmed.RemoveRange(0, reached + 1);
        }

        if (!_awaitingApply.TryPeek(out var oldest) || oldest.Index > lastApplied)
        {
            return [];
        }

        var taken = new List<T>();
        while (_awaitingApply.TryPeek(out var first) && first.Index <= lastApplied)
        {
            taken.Add(_awaitingApply.Dequeue().Read);
        }

        return taken;
    }

    /// <summary>Removes and returns the reads that match a predicate, such as those that have timed out.</summary>
    public IReadOnlyList<T> TakeWhere(Func<T, bool> isExpired)
    {
        var taken = new List<T>();
        ExtractWhere(_awaitingApply, static waiting => waiting.Read, isExpired, taken);
        ExtractWhere(_awaitingReadIndex, static waiting => waiting.Read, isExpired, taken);
        return taken;
    }

    private static void ExtractWhere<TWaiting>(
        Queue<TWaiting> queue, Func<TWaiting, T> readOf, Func<T, bool> isExpired, List<T> taken)
    {
        for (var count = queue.Count; count > 0; count--)
        {
            var waiting = queue.Dequeue();
            if (isExpired(readOf(waiting)))
            {
                taken.Add(readOf(waiting));
            }
            else
            {
                queue.Enqueue(waiting);
            }
        }
    }
}
