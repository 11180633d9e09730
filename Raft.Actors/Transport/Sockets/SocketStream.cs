using System.Buffers;
using System.Net.Sockets;

namespace Raft.Actors.Transport.Sockets;

/// <summary>
/// A socket's stream whose synchronous operations need no thread pool, which the application may block. A write never waits:
/// what the socket does not accept becomes a backlog, which the writer must drain before it writes more.
/// </summary>
internal sealed class SocketStream : NetworkStream
{
    private const int InitialBacklog = 64 * 1024;

    // TLS may also write while it reads.
    private readonly Lock _gate = new();
    private ArraySegment<byte> _backlog;

    public SocketStream(Socket socket)
        : base(socket, ownsSocket: true) => socket.Blocking = false;

    /// <summary>Whether written bytes wait for room in the socket.</summary>
    public bool HasBacklog => _backlog.Array is not null;

    /// <summary>Waits for data. The kernel wakes the calling thread directly.</summary>
    public override int Read(Span<byte> buffer)
    {
        while (true)
        {
            Socket.Poll(Timeout.InfiniteTimeSpan, SelectMode.SelectRead);
            var read = Socket.Receive(buffer, SocketFlags.None, out var error);
            if (error != SocketError.WouldBlock)
            {
                return error == SocketError.Success ? read : throw new SocketException((int)error);
            }
        }
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        lock (_gate)
        {
            AddToBacklog(HasBacklog ? buffer : buffer[Send(buffer)..]);
        }
    }

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    /// <summary>Sends the backlog, and blocks until the socket has accepted it.</summary>
    public void Drain()
    {
        while (HasBacklog)
        {
            Socket.Poll(Timeout.InfiniteTimeSpan, SelectMode.SelectWrite);
            lock (_gate)
            {
                RemoveFromBacklog(Send(_backlog));
            }
        }
    }

    /// <summary>Sends the backlog without holding a thread.</summary>
    public async Task DrainAsync()
    {
        while (HasBacklog)
        {
            var sent = await Socket.SendAsync(_backlog.AsMemory()).ConfigureAwait(false);
            lock (_gate)
            {
                RemoveFromBacklog(sent);
            }
        }
    }

    private int Send(ReadOnlySpan<byte> bytes)
    {
        var sent = Socket.Send(bytes, SocketFlags.None, out var error);
        return error is SocketError.Success or SocketError.WouldBlock ? sent : throw new SocketException((int)error);
    }

    private void AddToBacklog(ReadOnlySpan<byte> bytes)
    {
        if (bytes.IsEmpty)
        {
            return;
        }

        var length = _backlog.Count + bytes.Length;
        if (_backlog.Array is not { } array || _backlog.Offset + length > array.Length)
        {
            // The old array is left to the garbage collector, because a send may still be reading it.
            var larger = ArrayPool<byte>.Shared.Rent(Math.Max(InitialBacklog, Math.Max(length, 4 * _backlog.Count)));
            _backlog.AsSpan().CopyTo(larger);
            _backlog = new ArraySegment<byte>(larger, 0, _backlog.Count);
        }

        _backlog = new ArraySegment<byte>(_backlog.Array!, _backlog.Offset, length);
        bytes.CopyTo(_backlog.AsSpan()[^bytes.Length..]);
    }

    private void RemoveFromBacklog(int count)
    {
        if (count < _backlog.Count)
        {
            _backlog = _backlog[count..];
            return;
        }

        ArrayPool<byte>.Shared.Return(_backlog.Array!);
        _backlog = default;
    }
}
