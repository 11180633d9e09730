using Raft.Actors.Storage.Log;

namespace Raft.Actors.Replication;

/// <summary>
/// The leader's replication progress for one follower: next index, in-flight messages and match index (etcd-raft's Progress).
/// Responses may be late, duplicated, reordered or lost. The match index is never overstated, because only the follower's own
/// acknowledgements advance it.
/// </summary>
internal sealed class Progress
{
    private readonly int _maxInFlight;
    private readonly Queue<Message> _inFlight = new();
    private long _sequence;
    private long _firstValid;
    private long _lastSent;
    private long _lastSequenceWithEntries;

    // The first probe at the current index that timed out. All messages sent since then probe the same index.
    private Message? _lostProbe;

    /// <summary>Starts probing a follower whose log is unknown.</summary>
    /// <param name="nextIndex">The first index to try. A new leader starts with its no-op.</param>
    /// <param name="maxInFlight">The maximum number of unacknowledged messages once the logs match.</param>
    public Progress(long nextIndex, int maxInFlight)
    {
        NextIndex = nextIndex;
        _maxInFlight = maxInFlight;
    }

    /// <summary>The current replication mode.</summary>
    public ProgressState State { get; private set; } = ProgressState.Probe;

    /// <summary>The index of the next entry to send.</summary>
    public long NextIndex { get; private set; }

    /// <summary>The highest index at which the follower's log is durable and matches the leader's.</summary>
    public long MatchIndex { get; private set; }

    /// <summary>
    /// Whether the limit on in-flight messages allows another message to be sent. While probing, only one may be in flight.
    /// </summary>
    public bool CanSend => State != ProgressState.Snapshot && _inFlight.Count < (State == ProgressState.Probe ? 1 : _maxInFlight);

    /// <summary>
    /// Whether entries have timed out, but may still be on their way. A probe then carries none: it arrives after them, so its
    /// response shows which ones were really lost.
    /// </summary>
    public bool HasOverdueEntries { get; private set; }

    /// <summary>The send time of the oldest in-flight message; null if there is none.</summary>
    public TimeSpan? OldestSentAt => _inFlight.TryPeek(out var oldest) ? oldest.SentAt : null;

    /// <summary>Records that a message is being sent, and returns its sequence number.</summary>
    /// <param name="lastIndex">The index of the message's last entry, or its previous index if it has no entries.</param>
    /// <param name="now">The current time.</param>
    public long RecordSent(long lastIndex, TimeSpan now)
    {
        _sequence++;
        _lastSent = Math.Max(_lastSent, lastIndex);
        _lastSequenceWithEntries = lastIndex >= NextIndex ? _sequence : _lastSequenceWithEntries;
        _inFlight.Enqueue(new Message(_sequence, NextIndex - 1, MatchIndex, now));
        if (State == ProgressState.Replicate)
        {
            NextIndex = lastIndex + 1;
        }

        return _sequence;
    }

    /// <summary>
    /// Returns the reason why a response is invalid, or null if it is valid. A valid response refers to a message that was
    /// sent, and acknowledges only entries that were sent.
    /// </summary>
    /// <param name="sequence">The echoed sequence number.</param>
    /// <param name="matchIndex">The acknowledged index; 0 if none.</param>
    public string? GetValidationError(long sequence, long matchIndex)
    {
        if (sequence <= 0 || sequence > _sequence)
        {
            return $"it responds to message {sequence}, but only {_sequence} were sent";
        }

        if (matchIndex < 0 || matchIndex > _lastSent)
        {
            return $"it acknowledges entries up to {matchIndex}, but only entries up to {_lastSent} were sent";
        }

        return null;
    }

    /// <summary>Handles a successful response. Validate it with <see cref="GetValidationError"/> first.</summary>
    /// <returns>Whether the match index advanced.</returns>
    public bool OnSuccess(long sequence, long matchIndex)
    {
        if (sequence < _firstValid)
        {
            return false;
        }

        while (_inFlight.TryPeek(out var oldest) && oldest.Sequence <= sequence)
        {
            _inFlight.Dequeue();
        }

        var advanced = matchIndex > MatchIndex;
        _lostProbe = null;
        MatchIndex = Math.Max(MatchIndex, matchIndex);
        NextIndex = Math.Max(NextIndex, MatchIndex + 1);
        HasOverdueEntries &= sequence < _lastSequenceWithEntries;
        if (State == ProgressState.Probe && _inFlight.Count == 0 && !HasOverdueEntries)
        {
            State = ProgressState.Replicate;
        }

        return advanced;
    }

    /// <summary>
    /// Handles a log mismatch. Messages sent after the rejected one will also be rejected, so their responses are ignored.
    /// </summary>
    public Rejection OnRejected(long sequence, LogView log, long conflictTerm, long conflictIndex)
    {
        if (Find(sequence) is not { } message)
        {
            return Rejection.Stale;
        }

        // The follower has lost entries if it now rejects an index that it had acknowledged before this message was sent.
        var hasLost = message.PrevLogIndex <= message.MatchIndex;
        if (hasLost)
        {
            MatchIndex = 0;
            _firstValid = _sequence + 1;
        }

        var next = LogMatching.NextIndexAfterConflict(log, message.PrevLogIndex, conflictTerm, conflictIndex);
        BecomeProbe(Math.Max(next, MatchIndex + 1));
        return hasLost ? Rejection.EntriesLost : Rejection.Conflict;
    }

    /// <summary>Suspends replication until the follower has installed a snapshot.</summary>
    public void BecomeSnapshot()
    {
        State = ProgressState.Snapshot;
        _lostProbe = null;
        _inFlight.Clear();
    }

    /// <summary>Records that the follower has durably installed a snapshot, and probes for the entries after it.</summary>
    /// <returns>Whether the match index advanced.</returns>
    public bool SnapshotInstalled(long index)
    {
        var advanced = index > MatchIndex;
        MatchIndex = Math.Max(MatchIndex, index);
        if (State == ProgressState.Snapshot)
        {
            BecomeProbe(MatchIndex + 1);
        }

        return advanced;
    }

    /// <summary>Resumes probing after a failed snapshot transfer.</summary>
    public void SnapshotAborted()
    {
        if (State == ProgressState.Snapshot)
        {
            BecomeProbe(MatchIndex + 1);
        }
    }

    /// <summary>Probes whether the in-flight messages were lost, because their responses are overdue.</summary>
    public void OnTimeout()
    {
        OnLoss();
        HasOverdueEntries = true;
    }

    /// <summary>
    /// Treats all in-flight messages as lost, and probes again from the match index. A lost probe is repeated at the same
    /// index instead: a new leader has no match index yet, and would otherwise send a snapshot to a follower that has the
    /// whole log.
    /// </summary>
    public void OnLoss()
    {
        if (State != ProgressState.Probe)
        {
            BecomeProbe(MatchIndex + 1);
            return;
        }

        if (_inFlight.TryDequeue(out var probe) && probe.PrevLogIndex == NextIndex - 1)
        {
            _lostProbe ??= probe;
        }
    }

    /// <summary>Discards all progress, including in-flight responses, because the follower's journal was replaced.</summary>
    /// <param name="nextIndex">The index at which to start probing.</param>
    public void Reset(long nextIndex)
    {
        MatchIndex = 0;
        _firstValid = _sequence + 1;
        BecomeProbe(nextIndex);
    }

    /// <summary>
    /// Finds a sent message by sequence number. Timed-out probes are included, because on a slow link every response arrives
    /// late and probing must still make progress.
    /// </summary>
    private Message? Find(long sequence)
    {
        foreach (var message in _inFlight)
        {
            if (message.Sequence == sequence)
            {
                return message;
            }
        }

        return sequence >= _lostProbe?.Sequence ? _lostProbe : null;
    }

    private void BecomeProbe(long nextIndex)
    {
        State = ProgressState.Probe;
        HasOverdueEntries = false;
        _lostProbe = null;
        NextIndex = nextIndex;
        _inFlight.Clear();
    }

    private readonly record struct Message(long Sequence, long PrevLogIndex, long MatchIndex, TimeSpan SentAt);
}

/// <summary>The interpretation of a follower's log mismatch.</summary>
internal enum Rejection : byte
{
    /// <summary>The response refers to a message that is no longer tracked.</summary>
    Stale = 0,

    /// <summary>The logs conflict at the message's previous index, so the leader probes an earlier index.</summary>
    Conflict = 1,

    /// <summary>
    /// The follower no longer has entries that it acknowledged: its disk was replaced or did not honor fsync. The leader
    /// resets its match index and replicates the log again.
    /// </summary>
    EntriesLost = 2,
}
