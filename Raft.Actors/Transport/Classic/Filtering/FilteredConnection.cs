using System.Text;
using Akka.Remote.Transport;
using Google.Protobuf;
using Raft.Actors.Transport.Classic.FastPath;
using Raft.Actors.Transport.Identity;
using Raft.Actors.Transport.Sockets;

namespace Raft.Actors.Transport.Classic.Filtering;

/// <summary>
/// A connection whose inbound frames pass the inbound filter. Once Akka.Remote's handshake is complete, peer messages can
/// bypass its actors (see <see cref="FastPathConnections"/>).
/// </summary>
internal sealed class FilteredConnection : AssociationHandle, IFastPathConnection
{
    private readonly AssociationHandle _connection;
    private readonly InboundFilter _filter;
    private readonly CertificateIdentity? _peer;
    private readonly bool _isOutgoing;
    private readonly ResultBacklog _backlog;
    private volatile Address? _peerSystem;
    private volatile bool _carriesMessages;
    private volatile bool _hasResponded;
    private volatile bool _isOpen;
    private volatile bool _isClosed;

    /// <summary>Wraps a connection. Nothing must have been read from it yet.</summary>
    public FilteredConnection(InboundFilter filter, AssociationHandle connection, bool isOutgoing)
        : base(connection.LocalAddress, connection.RemoteAddress)
    {
        _filter = filter;
        _connection = connection;
        _isOutgoing = isOutgoing;
        _backlog = new ResultBacklog(filter.MaxFrame, ResultBudget.OfProcess);
        _peer = filter.GetPeerIdentity(connection);
        System = InboundFilter.ToActorSystemAddress(connection.RemoteAddress);
        _peerSystem = isOutgoing ? System : null;
        _ = ReadHandlerSource.Task.ContinueWith(
            reader => connection.ReadHandlerSource.TrySetResult(new FilteredReader(this, reader.Result)),
            CancellationToken.None,
            TaskContinuationOptions.OnlyOnRanToCompletion | TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default);
    }

    /// <inheritdoc />
    public Address System { get; }

    /// <inheritdoc />
    public Address Self => _filter.Self;

    /// <inheritdoc />
    public bool IsOpen => _isOpen;

    // With Akka's own transport, every message passes through Akka.Remote's endpoints. An adapter must see every message too.
    private bool HasFastPath => _connection is SocketConnection && !_filter.HasAdapters;

    /// <inheritdoc />
    public override bool Write(ByteString payload)
    {
        // Akka.Remote writes messages to an outbound connection only after the peer has responded to the handshake. On an
        // inbound connection, it responds to the handshake once it is ready to receive messages.
        if (_isOutgoing)
        {
            if (HasFastPath && !_isOpen && !_isClosed && InboundFilter.ContainsMessage(payload.Span))
            {
                _isOpen = true;
                _filter.FastPath.Register(this);
                if (_isClosed)
                {
                    // The connection closed concurrently, so unregister it again. Otherwise senders that cached it would take
                    // it for open and never look up the next connection.
                    Close();
                }
            }
        }
        else
        {
            _hasResponded = true;
        }

        if (HasFastPath && !_carriesMessages && _peerSystem is { } peer && InboundFilter.ContainsMessage(payload.Span))
        {
            _carriesMessages = true;
            _filter.FastPath.RegisterBacklog(peer, _backlog);
            if (_isClosed)
            {
                Close();
            }
        }

        var isWritten = _connection.Write(payload);
        if (isWritten)
        {
            _backlog.OnWritten(payload.Length);
        }

        return isWritten;
    }

    /// <inheritdoc />
    public bool Send(ReadOnlySpan<byte> head, ReadOnlySpan<byte> message, FrameKind kind)
    {
        if (kind == FrameKind.Urgent)
        {
            MarkAsLinkingServers();
        }

        return _isOpen && head.Length + message.Length <= _filter.MaxFrame
            && ((SocketConnection)_connection).Write(head, message, kind);
    }

    /// <inheritdoc />
    [Obsolete("As in the base class.")]
    public override void Disassociate()
    {
        Close();
        _connection.Disassociate();
    }

    private void MarkAsLinkingServers()
    {
        if (_connection is SocketConnection { LinksServers: false } socket)
        {
            socket.LinksServers = true;
        }
    }

    private void Close()
    {
        _isClosed = true;
        _isOpen = false;
        _backlog.Close();
        if (_peerSystem is { } peer)
        {
            _filter.FastPath.UnregisterBacklog(peer, _backlog);
        }

        if (_isOutgoing)
        {
            _filter.FastPath.Unregister(this);
        }
    }

    private sealed class FilteredReader(FilteredConnection connection, IHandleEventListener reader) : IHandleEventListener
    {
        private readonly FastPathReader _fastPath = connection._filter.CreateReader();

        public void Notify(IHandleEvent ev)
        {
            if (ev is not InboundPayload frame)
            {
                connection.Close();
                reader.Notify(ev);
                return;
            }

            var payload = frame.Payload;
            if (!connection._filter.Allows(ref payload, connection.RemoteAddress, connection._peer, out var parts))
            {
                return;
            }

            // Only the handshake of an inbound connection has the address to which Akka.Remote may write on it.
            if (connection._peerSystem is null && ControlFrameRules.ReadFrame(payload.Span) is { Host.IsEmpty: false } handshake)
            {
                var (system, host) = (Encoding.UTF8.GetString(handshake.System), Encoding.UTF8.GetString(handshake.Host));
                connection._peerSystem = new Address(connection.System.Protocol, system, host, handshake.Port);
            }

            if (parts.Manifest.StartsWith("p."u8))
            {
                connection.MarkAsLinkingServers();
            }

            if (!(connection.HasFastPath && connection._hasResponded && _fastPath.Deliver(payload.Memory, parts)))
            {
                reader.Notify(new InboundPayload(payload));
            }
        }
    }
}
