namespace Raft.Actors.Protocol;

/// <summary>
/// Limits the bytes that a sender has in flight to one follower, so that it fills the link but builds no long queue on it. The
/// limit is what the link delivers in two round trips and a margin. It thus doubles per round trip while the link has room.
/// </summary>
/// <remarks>A message is identified by its end position, such as its last index. Acknowledgements are cumulative.</remarks>
/// <param name="minBytes">The lowest limit. One message may exceed any limit.</param>
internal sealed class LinkWindow(int minBytes)
{
    // The highest limit is 8 MiB by default, which fits into a connection's queue, and carries 100 MiB/s over 80 ms.
    private const int MaxFactor = 128;
    private const int InitialFactor = 8;

    // On a short link, a follower's disk and scheduler vary by far more than the round trip.
    private static readonly TimeSpan Margin = TimeSpan.FromMilliseconds(25);

    private readonly Queue<Message> _inFlight = new();
    private long _sent;
    private long _delivered;
    private double _bytesPerSecond;

    // The round trip without a queue.
    private TimeSpan? _roundTrip;

    /// <summary>The current limit in bytes.</summary>
    public long Limit { get; private set; } = (long)InitialFactor * minBytes;

    public bool HasRoom => _sent - _delivered < Limit;

    /// <summary>Whether so little is in flight that it cannot have held up any link.</summary>
    public bool IsNearlyEmpty => _sent - _delivered < minBytes / 4;

    /// <summary>How long the oldest message should take, once those before it have arrived; zero if that is unknown.</summary>
    public TimeSpan ExpectedTime => _inFlight.TryPeek(out var oldest) && _roundTrip is { } roundTrip
        ? roundTrip + TimeSpan.FromSeconds(_bytesPerSecond > 0 ? (oldest.SentWith - _delivered) / _bytesPerSecond : 0)
        : TimeSpan.Zero;

    public void OnSent(long position, long bytes, TimeSpan now)
    {
        var hasQueue = _sent - _delivered >= minBytes;
        _sent += bytes;
        _inFlight.Enqueue(new Message(position, _sent, _delivered, now, hasQueue));
    }

    public void OnAcknowledged(long position, TimeSpan now)
    {
        Message? newest = null;
        while (_inFlight.TryPeek(out var oldest) && oldest.Position <= position)
        {
            newest = _inFlight.Dequeue();
        }

        if (newest is { } message)
        {
            _delivered = message.SentWith;
            Measure(message, now - message.SentAt);
        }
    }

    /// <summary>Forgets the messages in flight, because they will be sent again.</summary>
    public void Clear()
    {
        _inFlight.Clear();
        _sent = _delivered;
    }

    private void Measure(Message message, TimeSpan time)
    {
        if (_roundTrip is not { } roundTrip || time < roundTrip)
        {
            roundTrip = time;
        }
        else if (!message.HasQueue)
        {
            // Only such a message can show that the link has become longer. Any other may have waited behind our own.
            roundTrip += (time - roundTrip) / 8;
        }

        _roundTrip = roundTrip;

        // A few bytes say nothing about what the link could deliver.
        var bytes = message.SentWith - message.DeliveredBefore;
        if (bytes < minBytes || time <= TimeSpan.Zero)
        {
            return;
        }

        _bytesPerSecond = bytes / time.TotalSeconds;
        var target = (2 * roundTrip) + Margin;
        var fitting = (long)Math.Clamp(_bytesPerSecond * target.TotalSeconds, minBytes, (double)MaxFactor * minBytes);
        Limit = time > target ? Math.Min(Limit, fitting) : Math.Max(Limit, fitting);
    }

    /// <summary>A message in flight.</summary>
    /// <param name="Position">Its end position.</param>
    /// <param name="SentWith">All bytes that had been sent, including its own.</param>
    /// <param name="DeliveredBefore">All bytes that had been acknowledged when it was sent.</param>
    /// <param name="SentAt">Its send time.</param>
    /// <param name="HasQueue">Whether a notable number of bytes was ahead of it.</param>
    private readonly record struct Message(long Position, long SentWith, long DeliveredBefore, TimeSpan SentAt, bool HasQueue);
}
