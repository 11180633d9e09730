using System.Buffers;

namespace Raft.Actors.Transport.Sockets;

/// <summary>
/// The queue of a connection's unsent frames. Any thread may post, but only one sends at a time; frames posted meanwhile are
/// sent as a batch. Frames are copied into pooled arrays, because allocating costs far more than copying.
/// </summary>
/// <param name="maxBytes">The queue size in bytes above which payloads are rejected.</param>
/// <param name="littleEndian">The byte order of the length prefix.</param>
internal sealed class SendQueue(long maxBytes, bool littleEndian)
{
    private const int BatchBytes = 64 * 1024;

    private readonly Lock _gate = new();
    private readonly Queue<ArraySegment<byte>> _full = new();
    private ArraySegment<byte> _filling;
    private ArraySegment<byte> _urgent;
    private ArraySegment<byte> _inFlight;
    private long _bytes;
    private bool _isClosed;
    private bool _isSending;

    /// <summary>Whether the outbox is closed and all its frames have been sent.</summary>
    public bool IsDrained { get; private set; }

    /// <summary>
    /// Enqueues a copy of a payload that is given in two parts. Returns false if the queue is full or the outbox is closed.
    /// An urgent payload overtakes the others, even if they have filled the queue.
    /// </summary>
    public bool Post(ReadOnlySpan<byte> head, ReadOnlySpan<byte> tail, bool isUrgent = false)
    {
        lock (_gate)
        {
            var length = FrameBuffer.HeaderSize + head.Length + tail.Length;

            // With less than a batch waiting, overtaking would gain nothing, and cost a system call.
            var overtakes = isUrgent && (_urgent.Array is not null || _full.Count > 0 || _filling.Count > BatchBytes);
            if (_isClosed || (overtakes ? _urgent.Count : _bytes) > maxBytes)
            {
                return false;
            }

            _bytes += length;
            var frame = overtakes ? ReserveUrgent(length) : Reserve(length);
            FrameBuffer.WriteHeader(frame, head.Length + tail.Length, littleEndian);
            head.CopyTo(frame[FrameBuffer.HeaderSize..]);
            tail.CopyTo(frame[(FrameBuffer.HeaderSize + head.Length)..]);
            return true;
        }
    }

    /// <summary>
    /// Makes the caller the sender, which must call <see cref="TryTake"/> until that returns false. Returns false if another
    /// thread is the sender; that thread also sends everything that has been posted so far.
    /// </summary>
    public bool TryBeginSending()
    {
        lock (_gate)
        {
            var wasSending = _isSending;
            _isSending = true;
            return !wasSending;
        }
    }

    /// <summary>Stops accepting payloads. The outbox is drained once a sender has found it empty.</summary>
    public void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
        }
    }

    /// <summary>
    /// Dequeues the next batch of frames, which is valid until the next call. Returns false if the queue is empty; the
    /// caller is then no longer the sender.
    /// </summary>
    public bool TryTake(out ReadOnlyMemory<byte> bytes)
    {
        lock (_gate)
        {
            if (_inFlight.Array is { } sent)
            {
                _bytes -= _inFlight.Count;
                ArrayPool<byte>.Shared.Return(sent);
            }

            if (_urgent.Array is not null)
            {
                _inFlight = _urgent;
                _urgent = default;
            }
            else if (!_full.TryDequeue(out _inFlight))
            {
                _inFlight = _filling;
                _filling = default;
            }

            bytes = _inFlight;
            if (bytes.IsEmpty)
            {
                // Once the outbox is closed and drained, it stays marked as sending so that no thread starts sending again.
                IsDrained = _isClosed;
                _isSending = _isClosed;
            }

            return !bytes.IsEmpty;
        }
    }

    /// <summary>Reserves space for a frame at the end of the queue.</summary>
    private Span<byte> Reserve(int length)
    {
        if (_filling.Array is { } last && last.Length - _filling.Count < length)
        {
            _full.Enqueue(_filling);
            _filling = default;
        }

        var batch = _filling.Array ?? ArrayPool<byte>.Shared.Rent(Math.Max(BatchBytes, length));
        _filling = new ArraySegment<byte>(batch, 0, _filling.Count + length);
        return _filling.AsSpan()[^length..];
    }

    private Span<byte> ReserveUrgent(int length)
    {
        var total = _urgent.Count + length;
        var batch = _urgent.Array;
        if (batch is null || batch.Length < total)
        {
            batch = ArrayPool<byte>.Shared.Rent(Math.Max(BatchBytes, 2 * total));
            _urgent.AsSpan().CopyTo(batch);
        }

        _urgent = new ArraySegment<byte>(batch, 0, total);
        return _urgent.AsSpan()[^length..];
    }
}
