using System.Diagnostics;
using System.Net.Sockets;
using Akka.Remote.Transport;
using Raft.Actors.Common.Dispatch;

namespace Raft.Actors.Transport.Sockets;

// The read side of a connection: chooses the reading thread and delivers frames to the listener.
internal sealed partial class SocketConnection
{
    private void StartReading(IHandleEventListener listener)
    {
        Interlocked.Exchange(ref _listener, listener);
        if (_disassociated is not null)
        {
            NotifyDisassociated();
            return;
        }

        // One asynchronous read registers a socket with .NET's event loop for good, and each arrival then wakes that too. TLS
        // and outgoing connections are registered already; the others avoid it by starting on a thread.
        if (IsOutgoing || _stream != _raw || !TryStartThread(listener, isForServer: false))
        {
            _ = ReadAsync(listener);
        }
    }

    /// <summary>
    /// Notifies the listener of the disassociation exactly once. Registering the listener and closing the connection may
    /// race.
    /// </summary>
    private void NotifyDisassociated()
    {
        if (_disassociated is { } end && _listener is { } listener && Interlocked.Exchange(ref _isListenerNotified, 1) == 0)
        {
            listener.Notify(end);
        }
    }

    private async Task ReadAsync(IHandleEventListener listener)
    {
        try
        {
            while (await _stream.ReadAsync(_frames.FreeSpace).ConfigureAwait(false) is var read and > 0)
            {
                OnBytesRead(read, listener);
                if (TryMoveToThread(listener))
                {
                    return;
                }
            }

            OnEndOfStream();
        }
        catch (Exception failure)
        {
            OnFailure(failure);
        }
    }

    /// <summary>
    /// Continues on a dedicated thread, once the peer has completed Akka.Remote's handshake. An outgoing connection receives only
    /// Akka.Remote's heartbeats, but is closed without them, so it needs a thread if it links two servers.
    /// </summary>
    private bool TryMoveToThread(IHandleEventListener listener)
    {
        var isForServer = LinksServers;
        return (IsOutgoing ? isForServer : _hasResponded) && TryStartThread(listener, isForServer);
    }

    private bool TryStartThread(IHandleEventListener listener, bool isForServer) =>
        _transport.Readers.HasRoom(isForServer)
        && _transport.Readers.TryStart($"reader {RemoteAddress}", isForServer, () => ReadOnThread(listener));

    private void ReadOnThread(IHandleEventListener listener)
    {
        try
        {
            var startedAt = Stopwatch.GetTimestamp();
            while (MayKeepThread(startedAt))
            {
                var read = _stream.Read(_frames.FreeSpace.Span);
                if (read == 0)
                {
                    OnEndOfStream();
                    return;
                }

                OnBytesRead(read, listener);
            }

            _ = ReadAsync(listener);
        }
        catch (Exception failure)
        {
            OnFailure(failure);
        }
    }

    /// <summary>Before the handshake has completed, waits for data, and returns false if the peer takes too long.</summary>
    private bool MayKeepThread(long startedAt)
    {
        while (!_hasResponded)
        {
            var remaining = ReaderThreads.HandshakeTimeout - Stopwatch.GetElapsedTime(startedAt);
            if (remaining <= TimeSpan.Zero)
            {
                return false;
            }

            if (_socket.Poll(remaining, SelectMode.SelectRead))
            {
                return true;
            }
        }

        return true;
    }

    /// <summary>
    /// Delivers all complete frames before any of Raft's actors runs on this thread (one <see cref="Turn"/>). A node thus handles
    /// its frames in one mailbox run, and persists their entries in one write.
    /// </summary>
    private void OnBytesRead(int read, IHandleEventListener listener)
    {
        if (!_hasReceived)
        {
            _hasReceived = true;
            _transport.OnFirstRead(this);
        }

        _frames.Advance(read);
        using var turn = Turn.Begin();
        while (_frames.TryTake(out var payload))
        {
            // Data that arrives after a local close is read and discarded, so that the peer's writes do not trigger a TCP
            // reset.
            if (!_isClosing && payload.Length > 0)
            {
                listener.Notify(new InboundPayload(payload));
            }
        }
    }

    private void OnEndOfStream()
    {
        ReportUnexpectedClose(failure: null);
        Abort(DisassociateInfo.Unknown);
    }
}
