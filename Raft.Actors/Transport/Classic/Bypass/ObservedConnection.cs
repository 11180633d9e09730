using System.Text;
using Akka.Remote.Transport;
using Google.Protobuf;
using Raft.Actors.Transport.Classic.Filtering;
using Raft.Actors.Transport.Classic.Frames;
using Raft.Actors.Transport.Sockets;

namespace Raft.Actors.Transport.Classic.Bypass;

/// <summary>
/// The connection that Akka.Remote gets. It reports a refusal because of a quarantine, which both ends see, and takes an
/// inbound connection away from Akka.Remote if it begins with the handshake of a bypass.
/// </summary>
internal sealed class ObservedConnection : AssociationHandle, IHandleEventListener
{
    private readonly RemoteQuarantineBypass _bypass;
    private readonly AssociationHandle _inner;
    private readonly SocketConnection? _socket;
    private readonly bool _isOutgoing;
    private volatile IHandleEventListener _reader = null!;
    private volatile Address? _peer;
    private volatile bool _hasWritten;

    /// <summary>Wraps a connection. Nothing must have been read from it yet.</summary>
    /// <param name="bypass">The transport's bypass.</param>
    /// <param name="inner">The connection, behind the inbound filter if that is enabled.</param>
    /// <param name="socket">The connection's socket; null with Akka.NET's own transport.</param>
    /// <param name="target">The transport address that was dialed; null for an inbound connection.</param>
    public ObservedConnection(RemoteQuarantineBypass bypass, AssociationHandle inner, SocketConnection? socket, Address? target)
        : base(inner.LocalAddress, inner.RemoteAddress)
    {
        _bypass = bypass;
        _inner = inner;
        _socket = socket;
        _peer = target;
        _isOutgoing = target is not null;
        _ = ReadHandlerSource.Task.ContinueWith(
            reader =>
            {
                _reader = reader.Result;
                inner.ReadHandlerSource.TrySetResult(this);
            },
            CancellationToken.None,
            TaskContinuationOptions.OnlyOnRanToCompletion | TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default);
    }

    private bool IsTakenOver => _reader is BypassConnection;

    /// <inheritdoc />
    public override bool Write(ByteString payload)
    {
        if (_peer is { } peer && ControlFrameRules.ReadFrame(payload.Span).Command == ControlCommand.Quarantined)
        {
            _bypass.OnRefused(peer);
        }

        if (_isOutgoing && !_hasWritten)
        {
            _hasWritten = true;
            WriteHandshake(payload);
            return true;
        }

        return IsTakenOver || _inner.Write(payload);
    }

    /// <inheritdoc />
    [Obsolete("As in the base class.")]
    public override void Disassociate()
    {
        if (!IsTakenOver)
        {
            _inner.Disassociate();
        }
    }

    /// <inheritdoc />
    public void Notify(IHandleEvent ev)
    {
        if (ev is InboundPayload frame && !IsTakenOver)
        {
            Observe(ControlFrameRules.ReadFrame(frame.Payload.Span));
        }

        _reader.Notify(ev);
    }

    /// <summary>
    /// A new connection refuses a write only if it has closed already, as a proxy's does while its peer is down. Until the
    /// handshake is written, Akka.Remote 1.5.75 ignores that close, and repeats the write for all of <c>connection-timeout</c>.
    /// The peer would be unreachable that long. So the handshake always counts as written, and the close is reported after it.
    /// </summary>
    private void WriteHandshake(ByteString handshake)
    {
        if (!_inner.Write(handshake))
        {
            _ = ReadHandlerSource.Task.ContinueWith(
                static reader => reader.Result.Notify(new Disassociated(DisassociateInfo.Unknown)),
                CancellationToken.None,
                TaskContinuationOptions.OnlyOnRanToCompletion | TaskContinuationOptions.ExecuteSynchronously,
                TaskScheduler.Default);
        }
    }

    private void Observe(ControlFrame frame)
    {
        if (_peer is not { } peer)
        {
            ObserveHandshake(frame);
        }
        else if (frame.Command == ControlCommand.Quarantined)
        {
            _bypass.OnRefused(peer);
        }
        else if (frame.Command == ControlCommand.Heartbeat && _isOutgoing)
        {
            _bypass.OnAccepted(peer);
        }
    }

    private void ObserveHandshake(ControlFrame frame)
    {
        if (frame.Host.IsEmpty)
        {
            return;
        }

        var system = Encoding.UTF8.GetString(frame.System);
        _peer = new Address(LocalAddress.Protocol, system, Encoding.UTF8.GetString(frame.Host), frame.Port);
        if (frame.IsBypassHandshake && _bypass.IsSupported)
        {
            var akka = _reader;
            _reader = _bypass.Accept(_inner, _socket!, _peer);
            akka.Notify(new Disassociated(DisassociateInfo.Unknown));
        }
    }
}
