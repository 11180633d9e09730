using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.StateMachine.Exporting;

/// <summary>
/// Serves one view of the state to a backup, at the client's pace, with one chunk prepared in advance. It stops after the last
/// chunk, or when the client goes silent, because an open view keeps memory and disk space from being reclaimed.
/// </summary>
/// <param name="view">The view, which is disposed when the actor stops.</param>
/// <param name="first">The empty first chunk, which describes the view.</param>
/// <param name="chunkBytes">The maximum size of a chunk, in bytes.</param>
internal sealed class StateExporter(IStateMachineSnapshot view, ExportChunk first, int chunkBytes) : UntypedActor
{
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromMinutes(1);

    // A replica that catches up opens views for clients that have long turned elsewhere, and these would block the next backup.
    private static readonly TimeSpan OpenTimeout = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan MaxFillTime = TimeSpan.FromSeconds(1);

    // The senders of the requests that have overtaken an earlier one.
    private readonly Dictionary<long, IActorRef> _requests = [];
    private FrameChunker? _chunker;
    private IRaftReply _next = first;
    private long _nextChunk = -1;

    protected override void PreStart() => SetReceiveTimeout(OpenTimeout);

    protected override void OnReceive(object message)
    {
        if (message is ReceiveTimeout)
        {
            Context.Stop(Self);
        }
        else if (message is OpenExport && _chunker is not null)
        {
            Sender.Tell(new SnapshotNotFound("an export with this ID is already open"));
        }
        else
        {
            SetReceiveTimeout(IdleTimeout);
            OnRequest((message as ReadExport)?.Chunk ?? -1);
        }
    }

    protected override void PostStop()
    {
        using (view)
        {
            _chunker?.Dispose();
        }
    }

    private void OnRequest(long chunk)
    {
        if (chunk < _nextChunk || chunk >= _nextChunk + ReadExport.Window)
        {
            Sender.Tell(new SnapshotNotFound($"the export is at chunk {_nextChunk}, not at {chunk}"));
            return;
        }

        _requests[chunk] = Sender;
        while (_requests.Remove(_nextChunk, out var client))
        {
            client.Tell(_next);
            Advance();
        }
    }

    private void Advance()
    {
        if (_next is not ExportChunk { IsLast: false } sent)
        {
            Context.Stop(Self);
            return;
        }

        _nextChunk++;
        try
        {
            _next = ReadAfter(sent);
        }
        catch (Exception exception)
        {
            // Reading runs the application's snapshot code. An exception fails only this export. A repair or
            // the disk may cure some, but no retry cures the code.
            _next = exception is StateDamagedException or IOException
                ? new SnapshotNotFound($"the state cannot be read: {exception.Message}")
                : new StateMachineFailed(0, $"the state cannot be stored: {exception.Message}", RaftOutcome.NotDone);
            if (exception is StateDamagedException)
            {
                Context.Parent.Tell(exception);
            }
        }
    }

    private ExportChunk ReadAfter(ExportChunk sent)
    {
        var scheduler = Context.System.Scheduler;
        _chunker ??= new FrameChunker(
            SnapshotFrames.Write([], [], view.Blocks()), chunkBytes, MaxFillTime, () => scheduler.HighResMonotonicClock);
        var bytes = _chunker.ReadChunk();
        return sent with { Bytes = bytes, Checksum = Crc32C.Continue(sent.Checksum, bytes.Span), IsLast = _chunker.IsAtEnd };
    }
}
