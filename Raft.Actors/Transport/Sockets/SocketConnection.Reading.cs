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

        // Only unencrypted inbound connections get a dedicated reader thread. That thread polls the socket, so it would miss
        // data that a TLS stream has already buffered.
        if (IsOutgoing
            || _stream is not NetworkStream
            || !_transport.Readers.TryStart($"reader {RemoteAddress}", () => ReadOnThread(listener)))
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

    private void ReadOnThread(IHandleEventListener listener)
    {
        try
        {
            var startedAt = Stopwatch.GetTimestamp();
            while (WaitForData(startedAt))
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

    /// <summary>
    /// Waits for data. Returns false if the thread should be released, because the connection is idle or the peer did not
    /// complete the handshake in time.
    /// </summary>
    private bool WaitForData(long startedAt)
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

        return _socket.Poll(ReaderThreads.IdleTimeout, SelectMode.SelectRead);
    }

    private async Task ReadAsync(IHandleEventListener listener)
    {
        try
        {
            while (await _stream.ReadAsync(_frames.FreeSpace).ConfigureAwait(false) is var read and > 0)
            {
                OnBytesRead(read, listener);
            }

            OnEndOfStream();
        }
        catch (Exception failure)
        {
            OnFailure(failure);
        }
    }

    /// <summary>
    /// Delivers all complete frames in one turn, so that a node handles its frames in one mailbox run and persists their
    /// entries in one write.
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
