using System.Buffers;

namespace Raft.Actors.Remoting.Sockets;

/// <summary>The fate of a payload that was put into an <see cref="Outbox"/>.</summary>
internal enum Posting
{
    /// <summary>Too much waits, or the connection ends.</summary>
    Refused,

    /// <summary>The thread that is sending takes it along.</summary>
    Taken,

    /// <summary>Nobody is sending: the caller must, until <see cref="Outbox.TryTake"/> has no more.</summary>
    SendNow,
}

/// <summary>
/// The frames that a connection has yet to send. Any thread may post. One at a time sends; frames that are posted meanwhile leave
/// together. Frames wait in arrays of the pool: fresh memory costs many times more than a copy.
/// </summary>
/// <param name="maxBytes">So much may wait; then payloads are refused.</param>
/// <param name="littleEndian">The order of the bytes of a frame's length.</param>
internal sealed class Outbox(long maxBytes, bool littleEndian)
{
    private const int BatchBytes = 64 * 1024;

    private readonly Lock _gate = new();
    private readonly Queue<ArraySegment<byte>> _full = new();
    private ArraySegment<byte> _filling;
    private ArraySegment<byte> _leaving;
    private long _bytes;
    private bool _isClosed;
    private bool _isSending;

    /// <summary>Whether it is closed, and all that was in it has been sent.</summary>
    public bool IsOver { get; private set; }

    /// <summary>Puts a copy of a payload in, which lies in two places.</summary>
    public Posting Post(ReadOnlySpan<byte> head, ReadOnlySpan<byte> rest)
    {
        lock (_gate)
        {
            if (_isClosed || _bytes > maxBytes)
            {
                return Posting.Refused;
            }

            var frame = Reserve(FrameBuffer.Header + head.Length + rest.Length);
            FrameBuffer.WriteHeader(frame, head.Length + rest.Length, littleEndian);
            head.CopyTo(frame[FrameBuffer.Header..]);
            rest.CopyTo(frame[(FrameBuffer.Header + head.Length)..]);
            if (_isSending)
            {
                return Posting.Taken;
            }

            _isSending = true;
            return Posting.SendNow;
        }
    }

    /// <summary>Takes nothing more. Answers whether nobody is sending, so that all has been sent.</summary>
    public bool Close()
    {
        lock (_gate)
        {
            if (_isClosed)
            {
                return false;
            }

            _isClosed = true;
            IsOver = !_isSending;
            return IsOver;
        }
    }

    /// <summary>
    /// Takes the next frames to send. They are valid until the next call. False: there are none, and the next payload is answered
    /// <see cref="Posting.SendNow"/>.
    /// </summary>
    public bool TryTake(out ReadOnlyMemory<byte> bytes)
    {
        lock (_gate)
        {
            if (_leaving.Array is { } sent)
            {
                _bytes -= _leaving.Count;
                ArrayPool<byte>.Shared.Return(sent);
            }

            if (!_full.TryDequeue(out _leaving))
            {
                (_leaving, _filling) = (_filling, default);
            }

            bytes = _leaving;
            if (bytes.IsEmpty)
            {
                // Where all is over nobody is to send again.
                IsOver = _isClosed;
                _isSending = _isClosed;
            }

            return !bytes.IsEmpty;
        }
    }

    /// <summary>Room for a frame, behind all others.</summary>
    private Span<byte> Reserve(int length)
    {
        if (_filling.Array is { } last && last.Length - _filling.Count < length)
        {
            _full.Enqueue(_filling);
            _filling = default;
        }

        var batch = _filling.Array ?? ArrayPool<byte>.Shared.Rent(Math.Max(BatchBytes, length));
        _filling = new ArraySegment<byte>(batch, 0, _filling.Count + length);
        _bytes += length;
        return _filling.AsSpan()[^length..];
    }
}
