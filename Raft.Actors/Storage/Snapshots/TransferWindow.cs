namespace Raft.Actors.Storage.Snapshots;

/// <summary>
/// The leader's sliding window for a snapshot transfer to one follower. It probes with a single message at the start and
/// after a loss, and pipelines messages otherwise. Responses may be delayed, duplicated, reordered or lost.
/// </summary>
/// <param name="total">The size of the snapshot, in bytes.</param>
/// <param name="maxChunkBytes">The maximum number of bytes per message.</param>
/// <param name="maxInFlight">The maximum number of unacknowledged messages.</param>
internal sealed class TransferWindow(long total, int maxChunkBytes, int maxInFlight)
{
    private readonly Queue<(long Sequence, long Offset)> _inFlight = new();
    private long _sequence;
    private long _sequenceAtLastAdvance;
    private bool _isProbing = true;

    /// <summary>The offset up to which the follower has acknowledged the snapshot.</summary>
    public long Acknowledged { get; private set; }

    /// <summary>The offset of the next chunk to send.</summary>
    public long Next { get; private set; }

    /// <summary>Whether the whole snapshot was sent. Any further messages only poll the follower for its status.</summary>
    public bool IsAllSent => Next == total;

    /// <summary>Whether any message is awaiting a response.</summary>
    public bool IsWaiting => _inFlight.Count > 0;

    /// <summary>Whether the window allows sending another chunk.</summary>
    public bool CanSend => !IsAllSent && _inFlight.Count < (_isProbing ? 1 : maxInFlight);

    /// <summary>
    /// Returns the length of the next chunk, given the number of bytes that are available from <see cref="Next"/> on.
    /// </summary>
    public int NextChunkLength(int available) => (int)Math.Min(Math.Min(available, maxChunkBytes), total - Next);

    /// <summary>Records a sent chunk and returns its sequence number.</summary>
    public long RecordSent(int length)
    {
        _inFlight.Enqueue((++_sequence, Next));
        Next += length;
        return _sequence;
    }

    /// <summary>Returns the reason why a response is invalid, or null if it is plausible.</summary>
    /// <param name="sequence">The sequence number that the response echoes.</param>
    /// <param name="offset">The offset that the follower acknowledges.</param>
    public string? ValidateResponse(long sequence, long offset)
    {
        if (sequence <= 0 || sequence > _sequence)
        {
            return $"it acknowledges chunk {sequence}, but only {_sequence} were sent";
        }

        if (offset < 0 || offset > total)
        {
            return $"it acknowledges {offset} bytes, but the snapshot has {total}";
        }

        return null;
    }

    /// <summary>Processes the offset that the follower acknowledged.</summary>
    /// <returns>Whether there is something to send, because the follower made progress or needs a retransmission.</returns>
    public bool OnResponse(long sequence, long offset)
    {
        if (ValidateResponse(sequence, offset) is not null)
        {
            return false;
        }

        if (offset < Acknowledged)
        {
            // A lower offset is stale if its message was sent before the acknowledged offset last changed. In response to a
            // later message, it means that the follower has started over.
            if (sequence <= _sequenceAtLastAdvance)
            {
                return false;
            }

            Acknowledged = offset;
            _sequenceAtLastAdvance = _sequence;
            Restart();
            return true;
        }

        var sentOffset = -1L;
        while (_inFlight.TryPeek(out var oldest) && oldest.Sequence <= sequence)
        {
            sentOffset = oldest.Offset;
            _inFlight.Dequeue();
        }

        var hasAdvanced = offset > Acknowledged;
        if (hasAdvanced)
        {
            Acknowledged = offset;
            Next = Math.Max(Next, offset);
            _sequenceAtLastAdvance = _sequence;
        }

        if (sentOffset > offset)
        {
            // The follower is missing an earlier chunk, so retransmit from the acknowledged offset.
            Restart();
            return true;
        }

        _isProbing = _isProbing && !hasAdvanced;
        return hasAdvanced;
    }

    /// <summary>
    /// Stops waiting for the responses, but sends no chunk again, because it may still be on its way. The caller polls instead.
    /// That message arrives after the chunks, so its response shows whether one was lost.
    /// </summary>
    public void OnTimeout()
    {
        _inFlight.Clear();
        _isProbing = true;
    }

    private void Restart()
    {
        _inFlight.Clear();
        _isProbing = true;
        Next = Acknowledged;
    }
}
