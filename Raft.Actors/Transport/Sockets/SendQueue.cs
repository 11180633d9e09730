using System.Buffers;

namespace Raft.Actors.Transport.Sockets;

/// <summary>
/// The queue of a connection's unsent frames. Any thread may post, but only one sends at a time; frames posted meanwhile are
/// sent as a batch. Frames are copied into pooled arrays, because allocating costs far more than copying.
/// </summary>
/// <param name="maxBytes">The queue size in bytes above which payloads are rejected.</param>
/// <param name="littleEndian">The byte order of the length prefix.</param>
/// <param name="budget">Limits the command results that do not fit; by default, the process's budget.</param>
internal sealed class SendQueue(long maxBytes, bool littleEndian, ResultBudget? budget = null)
{
    private const int BatchBytes = 64 * 1024;

    private readonly Lock _gate = new();
    private readonly ResultBudget _budget = budget ?? ResultBudget.OfProcess;
    private readonly Batches _ordinary = new();
    private readonly Batches _overflow = new();
    private ArraySegment<byte> _urgent;
    private ArraySegment<byte> _inFlight;
    private long _bytes;
    private long _bytesBeforeOverflow;
    private bool _wasOverflowLast;
    private bool _isClosed;
    private bool _isSending;

    /// <summary>Whether the queue is closed and all its frames have been sent.</summary>
    public bool IsDrained { get; private set; }

    /// <summary>
    /// Enqueues a copy of a payload that is given in two parts. Returns false if the queue is full or closed.
    /// </summary>
    public bool Post(ReadOnlySpan<byte> head, ReadOnlySpan<byte> tail, FrameKind kind = FrameKind.Ordinary)
    {
        lock (_gate)
        {
            var length = FrameBuffer.HeaderSize + head.Length + tail.Length;
            var frame = _isClosed ? [] : Reserve(length, kind);
            if (frame.IsEmpty)
            {
                return false;
            }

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

    /// <summary>Stops accepting payloads. The queue is drained once a sender has found it empty.</summary>
    public void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
        }
    }

    /// <summary>Closes the queue of a broken connection, and returns its share of the budget.</summary>
    public void Abort()
    {
        lock (_gate)
        {
            _isClosed = true;
            while (!_overflow.IsEmpty)
            {
                _budget.Release(_overflow.Take().Count);
            }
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
            else
            {
                _inFlight = TakeAlternately();
            }

            bytes = _inFlight;
            if (bytes.IsEmpty)
            {
                // Once the queue is closed and drained, it stays marked as sending so that no thread starts sending again.
                IsDrained = _isClosed;
                _isSending = _isClosed;
            }

            return !bytes.IsEmpty;
        }
    }

    private ArraySegment<byte> TakeAlternately()
    {
        var takesOverflow = !_overflow.IsEmpty && _bytesBeforeOverflow <= 0 && (_ordinary.IsEmpty || !_wasOverflowLast);
        _wasOverflowLast = takesOverflow;
        var batch = takesOverflow ? _overflow.Take() : _ordinary.Take();
        if (takesOverflow)
        {
            _budget.Release(batch.Count);
            _bytes += batch.Count;
        }
        else
        {
            _bytesBeforeOverflow -= batch.Count;
        }

        return batch;
    }

    /// <summary>Returns the space for a frame; empty if there is none.</summary>
    private Span<byte> Reserve(int length, FrameKind kind)
    {
        // Results leave room for the entries that a follower gets on the same connection.
        if (kind == FrameKind.CommandResult && (!_overflow.IsEmpty || _bytes > maxBytes / 2))
        {
            return ReserveOverflow(length);
        }

        // With less than a batch waiting, overtaking would gain nothing, and cost a system call.
        var overtakes = kind == FrameKind.Urgent && (_urgent.Array is not null || _bytes > BatchBytes);
        if ((overtakes ? _urgent.Count : _bytes) > maxBytes)
        {
            return [];
        }

        _bytes += length;
        return overtakes ? ReserveUrgent(length) : _ordinary.Reserve(length);
    }

    private Span<byte> ReserveOverflow(int length)
    {
        // Results keep their order, so that the response to a retry does not overtake the result itself.
        if (_overflow.IsEmpty)
        {
            _bytesBeforeOverflow = _ordinary.Bytes;
        }

        return _budget.TryReserve(length) ? _overflow.Reserve(length) : [];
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

    private sealed class Batches
    {
        private readonly Queue<ArraySegment<byte>> _full = new();
        private ArraySegment<byte> _filling;

        public long Bytes { get; private set; }

        public bool IsEmpty => Bytes == 0;

        public Span<byte> Reserve(int length)
        {
            if (_filling.Array is { } last && last.Length - _filling.Count < length)
            {
                _full.Enqueue(_filling);
                _filling = default;
            }

            var batch = _filling.Array ?? ArrayPool<byte>.Shared.Rent(Math.Max(BatchBytes, length));
            _filling = new ArraySegment<byte>(batch, 0, _filling.Count + length);
            Bytes += length;
            return _filling.AsSpan()[^length..];
        }

        public ArraySegment<byte> Take()
        {
            if (!_full.TryDequeue(out var batch))
            {
                batch = _filling;
                _filling = default;
            }

            Bytes -= batch.Count;
            return batch;
        }
    }
}
