using System.Diagnostics;
using System.Net.Sockets;
using Akka.Remote.Transport;

namespace Raft.Actors.Remoting.Sockets;

// Which thread reads the connection, and how frames come to its listener.
public sealed partial class SocketConnection
{
    private void Read(IHandleEventListener listener, bool isReplacement = false)
    {
        Interlocked.Exchange(ref _listener, listener);
        if (_end is not null)
        {
            TellOfEnd();
            return;
        }

        // A stream with TLS may hold what the socket no longer has, so that nobody can wait at the socket for it.
        if (IsOutgoing
            || _stream is not NetworkStream
            || !_transport.Readers.TryStart($"reads {RemoteAddress}", () => ReadOnThread(listener), isReplacement))
        {
            // Not here: bytes may be waiting, and a caller that replaces a thread has others to look after.
#pragma warning disable RS0030 // The transport decides nothing, and does not run in the simulation.
            _ = Task.Run(() => ReadAsync(listener));
#pragma warning restore RS0030
        }
    }

    /// <summary>Tells the reader, once. The reader and the end may come at the same moment, and in either order.</summary>
    private void TellOfEnd()
    {
        if (_end is { } end && _listener is { } listener && Interlocked.Exchange(ref _isTold, 1) == 0)
        {
            listener.Notify(end);
        }
    }

    private void ReadOnThread(IHandleEventListener listener)
    {
        try
        {
            var began = Stopwatch.GetTimestamp();
            var replaceThread = () => Read(listener, isReplacement: true);
            while (IsThreadWorthwhile(began))
            {
                var read = _stream.Read(_frames.Room.Span);
                if (read == 0)
                {
                    OnEndOfStream();
                    return;
                }

                if (!Take(read, listener, replaceThread))
                {
                    return;
                }
            }

            _ = ReadAsync(listener);
        }
        catch (Exception failure)
        {
            OnFailure(failure);
        }
    }

    /// <summary>
    /// Waits for the next bytes. False: the thread is for others, because nothing comes, or because a stranger has not finished
    /// the handshake in time.
    /// </summary>
    private bool IsThreadWorthwhile(long began)
    {
        while (!_hasAnswered)
        {
            var left = ReaderThreads.PatienceWithStrangers - Stopwatch.GetElapsedTime(began);
            if (left <= TimeSpan.Zero)
            {
                return false;
            }

            if (_socket.Poll(left, SelectMode.SelectRead))
            {
                return true;
            }
        }

        return _socket.Poll(ReaderThreads.Patience, SelectMode.SelectRead);
    }

    private async Task ReadAsync(IHandleEventListener listener)
    {
        try
        {
            while (await _stream.ReadAsync(_frames.Room).ConfigureAwait(false) is var read and > 0)
            {
                Take(read, listener, replaceThread: null);
            }

            OnEndOfStream();
        }
        catch (Exception failure)
        {
            OnFailure(failure);
        }
    }

    /// <summary>Gives the listener the frames that are whole now. False: another thread reads from now on.</summary>
    private bool Take(int read, IHandleEventListener listener, Action? replaceThread)
    {
        if (!_hasHeard)
        {
            _hasHeard = true;
            _transport.Works(this);
        }

        _frames.Read(read);
        if (listener is IBatchListener batch)
        {
            return batch.NotifyOfAll(_notifyOfFrames ??= () => NotifyOfFrames(batch), replaceThread);
        }

        NotifyOfFrames(listener);
        return true;
    }

    private void NotifyOfFrames(IHandleEventListener listener)
    {
        while (_frames.TryTake(out var payload))
        {
            // Bytes that come after our own end are still read, so that the peer's writes are not answered by a reset.
            if (!_isClosing && payload.Length > 0)
            {
                listener.Notify(new InboundPayload(payload));
            }
        }
    }

    private void OnEndOfStream()
    {
        Explain(failure: null);
        Abort(DisassociateInfo.Unknown);
    }
}
