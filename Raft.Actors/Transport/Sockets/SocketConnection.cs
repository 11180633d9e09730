using System.Diagnostics;
using System.Net.Security;
using System.Net.Sockets;
using Akka.Remote.Transport;
using Google.Protobuf;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Transport.Errors;

namespace Raft.Actors.Transport.Sockets;

/// <summary>
/// A TCP connection to another actor system, optionally secured by TLS. A frame written to an idle connection is sent
/// on the caller's thread; frames written during a send, or in one turn of Raft's actors, are batched. Any thread may write.
/// </summary>
internal sealed partial class SocketConnection : AssociationHandle, IThreadPoolWorkItem, IFlushable
{
    // A write this soon after the previous send is usually part of a burst. It is offloaded to another thread and batched
    // with the writes that follow, which is faster than one system call each.
    private static readonly long BurstWindow = Stopwatch.Frequency / 50_000;

    // Until this side has responded to Akka.Remote's handshake, only that short frame is expected. The lower limit bounds the
    // memory that an unknown peer can hold.
    private const int MaxHandshakeFrame = 16 * 1024;

    // After this many batches, sending is offloaded so that the writing actor gets its thread back.
    private const int MaxInlineBatches = 16;

    private readonly SocketTransport _transport;
    private readonly SocketSettings _settings;
    private readonly Socket _socket;
    private readonly SocketStream _raw;
    private readonly Stream _stream;
    private readonly SendQueue _sendQueue;
    private readonly FrameBuffer _frames;
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _lastSent;
    private int _isHalfClosed;
    private int _isListenerNotified;
    private volatile bool _isClosing;
    private volatile bool _hasReceived;
    private volatile bool _linksServers;
    private volatile bool _hasResponded;
    private volatile Disassociated? _disassociated;
    private volatile IHandleEventListener? _listener;

    internal SocketConnection(
        SocketTransport transport, SocketStream raw, Stream stream, Address local, Address remote, bool isOutgoing)
        : base(local, remote)
    {
        IsOutgoing = isOutgoing;
        _transport = transport;
        _settings = transport.Settings;
        _socket = raw.Socket;
        _raw = raw;
        _stream = stream;
        _sendQueue = new SendQueue(_settings.MaxQueuedBytes, _settings.LittleEndian);
        _frames = new FrameBuffer(isOutgoing ? _settings.MaxFrame : MaxHandshakeFrame, _settings.LittleEndian);

        // Otherwise the connection would keep the AsyncLocal values of the request that opened it, such as its trace.
        using var noFlow = ExecutionContext.SuppressFlow();
        ReadHandlerSource.Task.ContinueWith(
            listener => StartReading(listener.Result),
            CancellationToken.None,
            TaskContinuationOptions.OnlyOnRanToCompletion,
            TaskScheduler.Default);
    }

    /// <summary>
    /// The peer's identity, as determined from its certificate by the application's <see cref="Tls.IPeerPolicy"/>;
    /// <see langword="null"/> if there is no policy.
    /// </summary>
    public object? Peer { get; init; }

    /// <summary>Whether this side initiated the connection.</summary>
    internal bool IsOutgoing { get; }

    /// <summary>Whether the connection has carried a message between servers. It then avoids the thread pool.</summary>
    internal bool LinksServers
    {
        get => _linksServers;
        set => _linksServers = value;
    }

    /// <summary>Whether any data has been received from the peer.</summary>
    internal bool HasReceived => _hasReceived;

    /// <summary>The underlying socket.</summary>
    internal Socket Socket => _socket;

    /// <summary>Completes when the connection has closed.</summary>
    internal Task Ended => _ended.Task;

    /// <summary>Queues a payload for sending.</summary>
    /// <param name="payload">The payload of one frame.</param>
    /// <returns>
    /// <see langword="false"/> if the send queue is full or the connection is closing. Akka.Remote then buffers the message
    /// and retries shortly.
    /// </returns>
    public override bool Write(ByteString payload)
    {
        ArgumentNullException.ThrowIfNull(payload);
        return Write([], payload.Span);
    }

    /// <summary>Queues a payload that is given in two parts. Both are copied, so the caller may reuse its buffers.</summary>
    /// <param name="head">The first part of the payload.</param>
    /// <param name="tail">The second part of the payload.</param>
    /// <param name="kind">How the payload waits if the connection is congested.</param>
    /// <returns><see langword="false"/> if the send queue is full or the connection is closing.</returns>
    public bool Write(ReadOnlySpan<byte> head, ReadOnlySpan<byte> tail, FrameKind kind = FrameKind.Ordinary)
    {
        if (!_hasResponded)
        {
            // Akka.Remote responds only to a valid handshake. Raise the frame limit before the peer can see the response.
            _hasResponded = true;
            _frames.MaxFrame = _settings.MaxFrame;
            _transport.OnFirstWrite(this);
        }

        if (!_sendQueue.Post(head, tail, kind))
        {
            return false;
        }

        if (Turn.Current is { } turn)
        {
            turn.FlushAtEnd(this);
        }
        else if (Stopwatch.GetTimestamp() - Volatile.Read(ref _lastSent) >= BurstWindow)
        {
            Flush();
        }
        else if (_sendQueue.TryBeginSending())
        {
            _transport.Sender.Enqueue(this);
        }

        return true;
    }

    /// <summary>Closes the connection gracefully, after sending the queued frames.</summary>
    [Obsolete("As in the base class.")]
    public override void Disassociate() => Close();

    void IThreadPoolWorkItem.Execute() => Send();

    void IFlushable.Flush() => Flush();

    /// <summary>Closes the connection after sending the queued frames, or aborts it after the flush timeout.</summary>
    internal void Close()
    {
        _isClosing = true;
        _sendQueue.Close();
        Flush();
        if (!Ended.IsCompleted)
        {
            _ = AbortAfterTimeoutAsync();
        }
    }

    /// <summary>Closes the connection immediately.</summary>
    internal void Abort(DisassociateInfo reason)
    {
        if (Interlocked.CompareExchange(ref _disassociated, new Disassociated(reason), null) is not null)
        {
            return;
        }

        _isClosing = true;
        _sendQueue.Abort();
        _socket.Dispose();
        _transport.Untrack(this);
        _ended.TrySetResult();
        NotifyDisassociated();
    }

    private void Flush()
    {
        if (_sendQueue.TryBeginSending())
        {
            Send();
        }
    }

    private async Task AbortAfterTimeoutAsync()
    {
        await Task.WhenAny(Ended, Task.Delay(_settings.FlushWait)).ConfigureAwait(false);
        Abort(DisassociateInfo.Unknown);
    }

    /// <summary>Sends until the queue is empty, or leaves the rest to another thread.</summary>
    /// <param name="mayBlock">Whether the calling thread may wait for room in the socket.</param>
    private void Send(bool mayBlock = false)
    {
        try
        {
            if (mayBlock)
            {
                _raw.Drain();
            }

            for (var batches = 1; _sendQueue.TryTake(out var bytes); batches++)
            {
                _stream.Write(bytes.Span);
                if (mayBlock)
                {
                    _raw.Drain();
                }
                else if (_raw.HasBacklog)
                {
                    WaitForRoom();
                    return;
                }
                else if (batches == MaxInlineBatches)
                {
                    _transport.Sender.Enqueue(this);
                    return;
                }
            }

            Volatile.Write(ref _lastSent, Stopwatch.GetTimestamp());
            if (_sendQueue.IsDrained)
            {
                _ = HalfCloseAsync();
            }
        }
        catch (Exception failure)
        {
            OnFailure(failure);
        }
    }

    private void WaitForRoom()
    {
        if (LinksServers)
        {
            _transport.BlockingSenders.Enqueue(new BlockingSend(this));
        }
        else
        {
            _ = SendLaterAsync();
        }
    }

    private async Task SendLaterAsync()
    {
        try
        {
            await _raw.DrainAsync().ConfigureAwait(false);
            _transport.Sender.Enqueue(this);
        }
        catch (Exception failure)
        {
            OnFailure(failure);
        }
    }

    /// <summary>
    /// Half-closes the connection and waits for the peer to close. After a full close, the OS would respond to further data
    /// with a reset, which could make the peer lose the last frame: Akka's disassociation reason.
    /// </summary>
    private async Task HalfCloseAsync()
    {
        // Both the last sender and the closing thread may see that the queue is drained.
        if (Interlocked.Exchange(ref _isHalfClosed, 1) != 0)
        {
            return;
        }

        try
        {
            if (_stream is SslStream secure)
            {
                await secure.ShutdownAsync().ConfigureAwait(false);
            }

            _socket.Shutdown(SocketShutdown.Send);
            if (_listener is null)
            {
                Abort(DisassociateInfo.Unknown);
            }
        }
        catch (Exception failure)
        {
            OnFailure(failure);
        }
    }

    private void OnFailure(Exception failure)
    {
        if (ConnectionErrors.IsConnectionError(failure))
        {
            ReportUnexpectedClose(failure);
            Abort(ConnectionErrors.IsReset(failure) ? DisassociateInfo.Shutdown : DisassociateInfo.Unknown);
        }
        else
        {
            _transport.LogUnexpectedFailure(failure, RemoteAddress);
            Abort(DisassociateInfo.Unknown);
        }
    }

    /// <summary>
    /// Reports a close or failure that this side did not initiate. Must be called before the abort, which marks the
    /// connection as closing.
    /// </summary>
    private void ReportUnexpectedClose(Exception? failure)
    {
        if (!_isClosing)
        {
            _transport.OnUnexpectedClose(this, failure);
        }
    }

    private sealed class BlockingSend(SocketConnection connection) : IThreadPoolWorkItem
    {
        public void Execute() => connection.Send(mayBlock: true);
    }
}
