using System.Diagnostics;
using System.Net.Security;
using System.Net.Sockets;
using Akka.Remote.Transport;
using Google.Protobuf;
using Raft.Actors.Remoting.Sockets.Troubles;

namespace Raft.Actors.Remoting.Sockets;

/// <summary>
/// A connection with another actor system. A message that is written while nothing is on its way is sent at once, on the
/// writer's own thread. Frames that are written meanwhile leave together.
/// </summary>
public sealed partial class SocketConnection : AssociationHandle, IThreadPoolWorkItem
{
    // A message that follows the last one so closely is seldom the last: it waits for another thread, and those after it
    // go along. One system call for each would take longer.
    private static readonly long Burst = Stopwatch.Frequency / 50_000;

    // Before this side has answered, only Akka.Remote's handshake comes, which is short. A stranger can have so much kept.
    private const int MaxGreeting = 16 * 1024;

    // After so many batches the thread goes back to the actor that only wanted to send a message.
    private const int MaxBatchesOfWriter = 16;

    private readonly SocketTransport _transport;
    private readonly SocketSettings _settings;
    private readonly Socket _socket;
    private readonly Stream _stream;
    private readonly Outbox _outbox;
    private readonly FrameBuffer _frames;
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _lastSent;
    private int _isHalfClosed;
    private int _isTold;
    private volatile bool _isClosing;
    private volatile bool _hasHeard;
    private volatile bool _hasAnswered;
    private volatile Disassociated? _end;
    private volatile IHandleEventListener? _listener;
    private Action? _notifyOfFrames;

    internal SocketConnection(
        SocketTransport transport, Socket socket, Stream stream, Address local, Address remote, bool isOutgoing)
        : base(local, remote)
    {
        IsOutgoing = isOutgoing;
        (_transport, _settings, _socket, _stream) = (transport, transport.Settings, socket, stream);
        _outbox = new Outbox(_settings.MaxQueuedBytes, _settings.LittleEndian);
        _frames = new FrameBuffer(isOutgoing ? _settings.MaxFrame : MaxGreeting, _settings.LittleEndian);
        ReadHandlerSource.Task.ContinueWith(
            listener => Read(listener.Result),
            CancellationToken.None,
            TaskContinuationOptions.OnlyOnRanToCompletion,
            TaskScheduler.Default);
    }

    /// <summary>
    /// Whose certificate the peer has shown, by the application's <see cref="Tls.IPeerPolicy"/>; null without one.
    /// </summary>
    public object? Peer { get; init; }

    /// <summary>Whether this side has connected.</summary>
    internal bool IsOutgoing { get; }

    /// <summary>Whether anything has come from the peer.</summary>
    internal bool HasHeard => _hasHeard;

    /// <summary>Its socket.</summary>
    internal Socket Socket => _socket;

    /// <summary>Done when the connection has ended.</summary>
    internal Task Ended => _ended.Task;

    /// <summary>False: too much waits to be sent. Akka.Remote keeps the message and tries again a little later.</summary>
    public override bool Write(ByteString payload)
    {
        ArgumentNullException.ThrowIfNull(payload);
        return Write([], payload.Span);
    }

    /// <summary>Writes a payload that lies in two places. It copies them, so both are the caller's again afterwards.</summary>
    /// <returns>False: too much waits to be sent, or the connection ends.</returns>
    public bool Write(ReadOnlySpan<byte> head, ReadOnlySpan<byte> rest)
    {
        if (!_hasAnswered)
        {
            // Akka.Remote answers a handshake, and nobody else. The limit is lifted before the peer can know.
            _hasAnswered = true;
            _frames.MaxFrame = _settings.MaxFrame;
            _transport.Answers(this);
        }

        var posting = _outbox.Post(head, rest);
        if (posting == Posting.SendNow)
        {
            if (Stopwatch.GetTimestamp() - Volatile.Read(ref _lastSent) < Burst)
            {
                _transport.Bursts.Add(this);
            }
            else
            {
                _ = SendAsync();
            }
        }

        return posting != Posting.Refused;
    }

    /// <summary>Ends the connection after what has been written.</summary>
    [Obsolete("As in the base class.")]
    public override void Disassociate() => Close();

    void IThreadPoolWorkItem.Execute() => _ = SendAsync();

    /// <summary>Ends the connection after what has been written, or when the peer has not taken it in time.</summary>
    internal void Close()
    {
        _isClosing = true;
        if (_outbox.Close())
        {
            _ = SendAsync();
        }

        if (!Ended.IsCompleted)
        {
            _ = AbortInTimeAsync();
        }
    }

    /// <summary>Ends it at once.</summary>
    internal void Abort(DisassociateInfo why)
    {
        if (Interlocked.CompareExchange(ref _end, new Disassociated(why), null) is not null)
        {
            return;
        }

        _isClosing = true;
        _outbox.Close();
        _socket.Dispose();
        _transport.Forget(this);
        _ended.TrySetResult();
        TellOfEnd();
    }

    private async Task AbortInTimeAsync()
    {
        await Task.WhenAny(Ended, Task.Delay(_settings.FlushWait)).ConfigureAwait(false);
        Abort(DisassociateInfo.Unknown);
    }

    private async Task SendAsync()
    {
        try
        {
            for (var batches = 1; _outbox.TryTake(out var bytes); batches++)
            {
                await _stream.WriteAsync(bytes).ConfigureAwait(false);
                if (batches == MaxBatchesOfWriter)
                {
                    _transport.Bursts.Add(this);
                    return;
                }
            }

            Volatile.Write(ref _lastSent, Stopwatch.GetTimestamp());
            if (_outbox.IsOver)
            {
                await EndAsync().ConfigureAwait(false);
            }
        }
        catch (Exception failure)
        {
            OnFailure(failure);
        }
    }

    /// <summary>
    /// Half a close, and then the peer's. A whole one would have the system answer the peer's next bytes by a reset, which may
    /// take from the peer what was sent last: Akka's reason for the end.
    /// </summary>
    private async Task EndAsync()
    {
        // The one that has sent the last, and the one that closes, may both find that all is over.
        if (Interlocked.Exchange(ref _isHalfClosed, 1) != 0)
        {
            return;
        }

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

    private void OnFailure(Exception failure)
    {
        if (ConnectionTrouble.IsOfConnection(failure))
        {
            Explain(failure);
            Abort(ConnectionTrouble.IsReset(failure) ? DisassociateInfo.Shutdown : DisassociateInfo.Unknown);
        }
        else
        {
            _transport.Report(failure, RemoteAddress);
            Abort(DisassociateInfo.Unknown);
        }
    }

    /// <summary>
    /// The meaning of the peer's end of a connection, if it has one. It comes before the abort, which ends the rest.
    /// </summary>
    private void Explain(Exception? failure)
    {
        if (!_isClosing)
        {
            _transport.Broke(this, failure);
        }
    }
}
