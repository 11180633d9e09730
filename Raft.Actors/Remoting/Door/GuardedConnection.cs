using Akka.Remote.Transport;
using Google.Protobuf;
using Raft.Actors.Dispatch;
using Raft.Actors.Remoting.Identity;
using Raft.Actors.Remoting.Shortcut;
using Raft.Actors.Remoting.Sockets;

namespace Raft.Actors.Remoting.Door;

/// <summary>
/// A connection whose incoming frames pass the door. Messages between servers need not go through Akka.Remote's actors
/// (<see cref="Shortcuts"/>), once these have agreed on the connection.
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

    /// <summary>Puts a door on a connection, before anything has been read from it.</summary>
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
        // Akka.Remote sends messages over a connection of its own when the other side has answered the handshake; and it answers
        // that of the other side when it takes messages from there.
        if (_isOutgoing)
        {
            if (!_isOpen && !_isClosed && FrontDoor.HoldsMessage(payload.Span))
            {
                _isOpen = true;
                _door.Shortcuts.Opened(this);
                if (_isClosed)
                {
                    // It ended meanwhile. A shortcut that stays would hide the next connection from those who have it.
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
        // A few short entries. When more come at a time, the next ones are on their way, and are better read meanwhile.
        private const int FewBytes = 2048;

        private readonly ShortcutReader _shortcut = connection._door.NewReader();
        private int _batchBytes;

        /// <summary>The node handles what has come together in one turn, and writes its entries at once.</summary>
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
