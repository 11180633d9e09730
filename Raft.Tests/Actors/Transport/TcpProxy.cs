using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace Raft.Tests.Actors.Transport;

/// <summary>
/// Stands for a service mesh's proxy in front of one server. It accepts connections even while the server is down, and then
/// closes them. It has its own threads, so that it works while the thread pool is blocked.
/// </summary>
internal sealed class TcpProxy : IDisposable
{
    private const int QueueBytes = 64 * 1024;

    private readonly Socket _listener = new(SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = QueueBytes };
    private readonly ConcurrentDictionary<Socket, bool> _sockets = new();
    private readonly int _target;
    private volatile bool _isDropping;

    public TcpProxy(int port, int target)
    {
        _target = target;
        _listener.Bind(new IPEndPoint(IPAddress.Loopback, port));
        _listener.Listen();
        Start(Accept);
    }

    /// <summary>The rate of each connection; 0 for unlimited.</summary>
    public int BytesPerSecond { get; set; }

    /// <summary>The time that data takes in each direction. Later data does not wait for it.</summary>
    public TimeSpan Delay { get; set; }

    /// <summary>Loses all data for the server until the next reset.</summary>
    public void Drop() => _isDropping = true;

    public void Reset()
    {
        foreach (var socket in _sockets.Keys)
        {
            Close(socket);
        }

        _isDropping = false;
    }

    public void Dispose()
    {
        _listener.Dispose();
        Reset();
    }

    private static void Start(Action work, Action? then = null) => new Thread(() =>
    {
        try
        {
            work();
        }
        catch (Exception closed) when (closed is SocketException or ObjectDisposedException)
        {
            // That is how each connection ends.
        }

        then?.Invoke();
    })
    { IsBackground = true }.Start();

    private void Close(Socket socket)
    {
        if (_sockets.TryRemove(socket, out _))
        {
            socket.Close(timeout: 0);
        }
    }

    private void Accept()
    {
        while (true)
        {
            var client = _listener.Accept();
            var server = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true, ReceiveBufferSize = QueueBytes };
            _sockets[client] = true;
            _sockets[server] = true;
            Start(Relay, CloseBoth);

            void Relay()
            {
                client.NoDelay = true;
                if (!TryConnect(server))
                {
                    // A reset could make the client's connect fail, as if there were no proxy.
                    client.Shutdown(SocketShutdown.Send);
                    client.Receive(new byte[1]);
                    return;
                }

                Start(() => Copy(server, client), CloseBoth);
                Copy(client, server);
            }

            void CloseBoth()
            {
                Close(client);
                Close(server);
            }
        }
    }

    private bool TryConnect(Socket server)
    {
        try
        {
            server.Connect(IPAddress.Loopback, _target);
            return true;
        }
        catch (SocketException refused) when (refused.SocketErrorCode == SocketError.ConnectionRefused)
        {
            return false;
        }
    }

    private void Copy(Socket from, Socket to)
    {
        var buffer = new byte[32 * 1024];
        var delayed = new BlockingCollection<(long SentAt, byte[] Data)>();
        Start(() => SendDelayed(delayed, to));
        try
        {
            while (from.Receive(buffer) is var read and > 0)
            {
                if (!_isDropping && Delay > TimeSpan.Zero)
                {
                    delayed.Add((Stopwatch.GetTimestamp(), buffer[..read]));
                }
                else if (!_isDropping)
                {
                    to.Send(buffer.AsSpan(0, read));
                }

                if (BytesPerSecond is > 0 and var rate)
                {
                    Thread.Sleep(TimeSpan.FromSeconds((double)read / rate));
                }
            }
        }
        finally
        {
            delayed.CompleteAdding();
        }
    }

    private void SendDelayed(BlockingCollection<(long SentAt, byte[] Data)> delayed, Socket to)
    {
        foreach (var (sentAt, data) in delayed.GetConsumingEnumerable())
        {
            var remaining = Delay - Stopwatch.GetElapsedTime(sentAt);
            Thread.Sleep(remaining > TimeSpan.Zero ? remaining : TimeSpan.Zero);
            to.Send(data);
        }
    }
}
