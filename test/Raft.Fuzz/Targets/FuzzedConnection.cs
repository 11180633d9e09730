using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Akka.Remote.Transport;
using Google.Protobuf;
using Raft.Fuzz.Running;

namespace Raft.Fuzz.Targets;

/// <summary>
/// Receives a transport's inbound connections in place of Akka.Remote, and pairs each with the <see cref="FuzzedConnection"/>
/// that opened it.
/// </summary>
internal sealed class FuzzedConnectionListener(int port, bool isLittleEndian, int maxFrame) : IAssociationEventListener
{
    private readonly ConcurrentDictionary<int, FuzzedConnection> _expected = new();

    public int Port => port;

    public bool IsLittleEndian => isLittleEndian;

    public int MaxFrame => maxFrame;

    public void Notify(IAssociationEvent ev)
    {
        var connection = ((InboundAssociation)ev).Association;
        if (_expected.TryRemove(connection.RemoteAddress.Port!.Value, out var fuzzedConnection))
        {
            // Write a frame, as Akka.Remote does after a successful handshake.
            connection.Write(ByteString.CopyFrom(1));
            connection.ReadHandlerSource.SetResult(fuzzedConnection);
        }
        else
        {
            connection.ReadHandlerSource.SetResult(new DiscardingListener());
        }
    }

    public async Task<FuzzedConnection> ConnectAsync()
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        var fuzzedConnection = new FuzzedConnection(this, socket);
        _expected[((IPEndPoint)socket.LocalEndPoint!).Port] = fuzzedConnection;
        await socket.ConnectAsync(IPAddress.Loopback, port);

        // Wait for the handshake response, after which the transport accepts full-size frames.
        await using var stream = new NetworkStream(socket);
        await stream.ReadExactlyAsync(new byte[sizeof(int) + 1]);
        return fuzzedConnection;
    }

    private sealed class DiscardingListener : IHandleEventListener
    {
        public void Notify(IHandleEvent ev)
        {
        }
    }
}

/// <summary>A connection to a transport, and the frames that the transport must deliver from it.</summary>
internal sealed class FuzzedConnection(FuzzedConnectionListener listener, Socket socket) : IHandleEventListener, IDisposable
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(20);

    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ConcurrentQueue<byte[]> _expected = new();
    private readonly List<byte> _sent = [];
    private volatile string? _fault;
    private volatile bool _expectsClose;

    public int Port => listener.Port;

    public bool IsLittleEndian => listener.IsLittleEndian;

    public void Notify(IHandleEvent ev)
    {
        if (ev is not InboundPayload { Payload: var payload })
        {
            _fault ??= _expectsClose ? null : "a connection was closed although it had carried only valid frames";
            _ended.SetResult();
        }
        else if (!_expected.TryDequeue(out var expected) || !payload.Span.SequenceEqual(expected))
        {
            _fault ??= $"a frame of {payload.Length} bytes was delivered, but one of {expected?.Length ?? -1} bytes was sent "
                + "(-1: none)";
        }
    }

    /// <summary>
    /// Sends bytes in chunks of random size. Returns false if they contain an invalid frame length, so that the transport
    /// must close the connection.
    /// </summary>
    public async Task<bool> SendAsync(byte[] stream, Random random)
    {
        _sent.AddRange(stream);
        EnqueueExpectedFrames();
        try
        {
            for (var from = 0; from < stream.Length;)
            {
                var count = Math.Min(stream.Length - from, 1 + random.Next(random.Next(4) == 0 ? 10 : 200_000));
                from += await socket.SendAsync(stream.AsMemory(from, count));
            }
        }
        catch (SocketException) when (_expectsClose)
        {
            // The transport closed the connection before the remaining bytes were sent.
        }
        catch (SocketException failure)
        {
            throw new FuzzFindingException("a connection was closed although it had carried only valid frames", failure);
        }

        return !_expectsClose;
    }

    /// <summary>Waits for this connection to close, and opens a replacement.</summary>
    public async Task<FuzzedConnection> ReconnectAsync()
    {
        if (await Task.WhenAny(_ended.Task, Task.Delay(WaitTimeout)) != _ended.Task)
        {
            throw new FuzzFindingException("a connection stayed open after an invalid frame length");
        }

        await RequireDeliveryAsync();
        Dispose();
        return await listener.ConnectAsync();
    }

    /// <summary>Waits until all complete frames have been delivered.</summary>
    public async Task RequireDeliveryAsync()
    {
        for (var end = DateTime.UtcNow + WaitTimeout; !_expected.IsEmpty && _fault is null; await Task.Delay(1))
        {
            if (DateTime.UtcNow > end)
            {
                throw new FuzzFindingException($"{_expected.Count} frames were not delivered");
            }
        }

        if (_fault is { } fault)
        {
            throw new FuzzFindingException(fault);
        }
    }

    public void Dispose()
    {
        _expectsClose = true;
        socket.Dispose();
    }

    /// <summary>Splits the sent bytes into the expected frames, using a minimal reference parser.</summary>
    private void EnqueueExpectedFrames()
    {
        var from = 0;
        var bytes = CollectionsMarshal.AsSpan(_sent);
        while (bytes.Length - from >= sizeof(int))
        {
            var header = bytes[from..];
            var length = IsLittleEndian
                ? BinaryPrimitives.ReadInt32LittleEndian(header)
                : BinaryPrimitives.ReadInt32BigEndian(header);
            if (length < 0 || length > listener.MaxFrame)
            {
                _expectsClose = true;
                break;
            }

            if (header.Length - sizeof(int) < length)
            {
                break;
            }

            if (length > 0)
            {
                _expected.Enqueue(header.Slice(sizeof(int), length).ToArray());
            }

            from += sizeof(int) + length;
        }

        _sent.RemoveRange(0, from);
    }
}
