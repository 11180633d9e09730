using Akka.Remote.Transport;
using Google.Protobuf;
using Raft.Actors.Dispatch;
using Raft.Actors.Remoting.Identity;
using Raft.Actors.Remoting.Shortcut;
using Raft.Actors.Remoting.Sockets;

namespace Raft.Actors.Remoting.Door;

/// <summary>
/// A connection whose inbound frames pass the inbound filter. Once Akka.Remote's handshake is complete, peer messages can
/// bypass its actors (see <see cref="Shortcuts"/>).
/// </summary>
internal sealed class GuardedConnection : AssociationHandle, IShortcut
{
    private readonly AssociationHandle _connection;
    private readonly FrontDoor _door;
    private readonly CertificateHolder? _peer;
    private readonly bool _isOutgoing;
    private volatile bool _hasAnswered;
    private volatile bool _isOpen;
    private volatile bool _isClosed;

    /// <summary>Wraps a connection. Nothing must have been read from it yet.</summary>
    public GuardedConnection(FrontDoor door, AssociationHandle connection, bool isOutgoing)
        : base(connection.LocalAddress, connection.RemoteAddress)
    {
        (_door, _connection, _isOutgoing) = (door, connection, isOutgoing);
        _peer = door.PeerOf(connection);
        System = FrontDoor.AddressOfActors(connection.RemoteAddress);
        _ = ReadHandlerSource.Task.ContinueWith(
            reader => connection.ReadHandlerSource.TrySetResult(new GuardedReader(this, reader.Result)),
            CancellationToken.None,
            TaskContinuationOptions.OnlyOnRanToCompletion | TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default);
    }

    /// <inheritdoc />
    public Address System { get; }

    /// <inheritdoc />
    public Address Self => _door.Self;

    /// <inheritdoc />
    public bool IsOpen => _isOpen;

    /// <inheritdoc />
    public override bool Write(ByteString payload)
    {
        // Akka.Remote writes messages to an outbound connection only after the peer has responded to the handshake. On an
        // inbound connection, it responds to the handshake once it is ready to receive messages.
        if (_isOutgoing)
        {
            if (!_isOpen && !_isClosed && FrontDoor.HoldsMessage(payload.Span))
            {
                _isOpen = true;
                _door.Shortcuts.Opened(this);
                if (_isClosed)
                {
                    // The connection closed concurrently. Left registered, it would hide the next connection from senders
                    // that cached it.
                    Close();
                }
            }
        }
        else
        {
            _hasAnswered = true;
        }

        return _connection.Write(payload);
    }

    /// <inheritdoc />
    public bool Send(ReadOnlySpan<byte> head, ReadOnlySpan<byte> message) =>
        _isOpen && head.Length + message.Length <= _door.MaxFrame && (_connection is SocketConnection sockets
            ? sockets.Write(head, message)
            : _connection.Write(UnsafeByteOperations.UnsafeWrap((byte[])[.. head, .. message])));

    /// <inheritdoc />
    [Obsolete("As in the base class.")]
    public override void Disassociate()
    {
        Close();
        _connection.Disassociate();
    }

    private void Close()
    {
        _isClosed = true;
        _isOpen = false;
        if (_isOutgoing)
        {
            _door.Shortcuts.Closed(this);
        }
    }

    private sealed class GuardedReader(GuardedConnection connection, IHandleEventListener reader) : IBatchListener
    {
        // The size of a few short entries. A larger batch suggests that more data is in transit, so this thread should keep
        // reading.
        private const int FewBytes = 2048;

        private readonly ShortcutReader _shortcut = connection._door.NewReader();
        private int _batchBytes;

        /// <summary>
        /// Delivers all frames of one read together, so that the node handles them in one turn and persists their entries in
        /// one write.
        /// </summary>
        public bool NotifyOfAll(Action notifyOfEach, Action? replaceThread) => WorkChain.Run(
            static batch => batch.Reader.Deliver(batch.notifyOfEach, batch.replaceThread),
            (Reader: this, notifyOfEach, replaceThread));

        public void Notify(IHandleEvent ev)
        {
            if (ev is not InboundPayload frame)
            {
                connection.Close();
                reader.Notify(ev);
                return;
            }

            _batchBytes += frame.Payload.Length;
            if (connection._door.LetsIn(frame.Payload.Span, connection.RemoteAddress, connection._peer, out var parts)
                && !(connection._hasAnswered && _shortcut.Deliver(frame.Payload.Memory, parts)))
            {
                WorkChain.Run(static letter => letter.Reader.Notify(letter.Event), (Reader: reader, Event: ev));
            }
        }

        private void Deliver(Action notifyOfEach, Action? replaceThread)
        {
            _batchBytes = 0;
            notifyOfEach();
            if (replaceThread is not null && _batchBytes <= FewBytes)
            {
                WorkChain.Lend(replaceThread);
            }
        }
    }
}
