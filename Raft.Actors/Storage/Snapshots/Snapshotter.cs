using Akka.Event;
using Akka.Persistence;
using Raft.Actors.Common.Dispatch;

namespace Raft.Actors.Storage.Snapshots;

/// <summary>
/// Writes snapshots to the snapshot store in chunks, so that the node is not blocked, and deletes obsolete snapshots. It
/// handles both local snapshots and those received from a leader, one at a time, with only a few chunks in memory.
/// </summary>
internal sealed class Snapshotter : UntypedActor
{
    // One chunk is written while the next is filled.
    private const int MaxChunksInFlight = 2;

    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private readonly RaftSettings _settings;
    private readonly IActorRef _store;
    private readonly SnapshotKeys _keys;
    private readonly SnapshotSweep _sweep;
    private readonly bool _hasThreads;
    private SnapshotInput? _input;
    private int _inFlight;
    private int _storedChunks;
    private int _highestStoredChunk;
    private (long Number, IActorRef Reader)? _readBack;

    public Snapshotter(RaftSettings settings, IActorRef store, bool hasThreads)
    {
        _hasThreads = hasThreads;
        _settings = settings;
        _store = store;
        _keys = new SnapshotKeys(SnapshotKeys.PersistenceIdOf(settings.PersistenceId));
        _sweep = new SnapshotSweep(_keys, message => _store.Tell(message, Self));
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case WriteSnapshot write:
                Begin(CreateInput(write));
                break;
            case ChunkReady:
                Pump();
                break;
            case BeginReceive begin:
                var received = new ReceivedSnapshotInput(
                    begin.Number, begin.First.Content, Acknowledge, _settings.Snapshots.ChunkBytes);
                Begin(received);
                received.Accept(begin.First, begin.Sender);
                Pump();
                break;
            case ReceiveChunk chunk when _input is ReceivedSnapshotInput receiving && receiving.Number == chunk.Number:
                receiving.Accept(chunk.Chunk, chunk.Sender);
                Pump();
                break;
            case AbandonSnapshot abandon when _input?.Number == abandon.Number || _readBack?.Number == abandon.Number:
                Reset();
                break;
            case ReadBackEnded ended when _readBack?.Number == ended.Snapshot.Number:
                OnReadBack(ended);
                break;
            case SaveSnapshotSuccess saved:
                if (IsCurrentSnapshot(saved.Metadata))
                {
                    _inFlight--;
                    ReportStored(SnapshotKeys.Parse(saved.Metadata.SequenceNr).Chunk);
                    Pump();
                }

                break;
            case SaveSnapshotFailure failed:
                if (IsCurrentSnapshot(failed.Metadata))
                {
                    Fail($"the snapshot store failed: {failed.Cause.Message}");
                }

                break;
            case SweepSnapshots sweep:
                _sweep.Begin(sweep);
                break;
            case LoadSnapshotResult loaded:
                _sweep.OnLoaded(loaded.Snapshot?.Metadata.SequenceNr);
                break;
            case LoadSnapshotFailed unreadable when ChunkReader.IsDamage(unreadable.Cause):
                _sweep.OnUnreadable();
                break;
            case LoadSnapshotFailed unreachable:
                _sweep.OnStoreUnavailable();
                _logger.Debug(
                    "{Server} failed to scan for obsolete snapshot chunks: {Reason}",
                    _settings.PersistenceId, unreachable.Cause.Message);
                break;
            case DeleteSnapshotSuccess:
                _sweep.OnDeleteCompleted();
                break;
            case DeleteSnapshotFailure deleteFailure:
                _sweep.OnDeleteCompleted();
                _logger.Warning(
                    "{Server} failed to delete a chunk of an obsolete snapshot: {Reason}; it will retry after the next snapshot",
                    _settings.PersistenceId, deleteFailure.Cause.Message);
                break;
            case ReceiveChunk or AbandonSnapshot or ReadBackEnded:
                // A late message for a snapshot that has already failed or finished.
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    protected override void PostStop() => _input?.Dispose();

    private bool IsCurrentSnapshot(SnapshotMetadata metadata) =>
        _input is { } input && SnapshotKeys.Parse(metadata.SequenceNr).Number == input.Number;

    private void ReportStored(int chunk)
    {
        _storedChunks++;
        _highestStoredChunk = Math.Max(_highestStoredChunk, chunk);

        // A store may complete writes out of order.
        var hasGap = _highestStoredChunk > _storedChunks;
        if (!hasGap && _input is ReceivedSnapshotInput { Expected: var snapshot } && _storedChunks < snapshot.Chunks)
        {
            Context.Parent.Tell(new ChunksStored(snapshot, _storedChunks));
        }
    }

    private SnapshotInput CreateInput(WriteSnapshot write)
    {
        var input = new LocalSnapshotInput(write, _settings.Snapshots.ChunkBytes);
        var self = Self;
        return _hasThreads && write.View.View is not null
            ? new BackgroundSnapshotInput(input, () => self.Tell(new ChunkReady(), ActorRefs.NoSender))
            : input;
    }

    private void Begin(SnapshotInput input)
    {
        Reset();
        _input = input;
        Pump();
    }

    private void Reset()
    {
        _input?.Dispose();
        _input = null;
        _inFlight = 0;
        _storedChunks = 0;
        _highestStoredChunk = 0;
        if (_readBack is { } readBack)
        {
            Context.Stop(readBack.Reader);
            _readBack = null;
        }
    }

    /// <summary>Writes chunks up to the in-flight limit, and starts verification after the last chunk is stored.</summary>
    private void Pump()
    {
        if (_input is not { } input)
        {
            return;
        }

        try
        {
            while (_inFlight < MaxChunksInFlight && input.Next() is { } chunk)
            {
                _inFlight++;
                _store.Tell(_keys.Save(chunk), Self);
            }

            if (_inFlight == 0 && input.IsAtEnd)
            {
                ReadBack(input.Describe());
            }
        }
        catch (Exception exception)
        {
            // This code enumerates the application's snapshot blocks. An exception from the application fails only this
            // snapshot.
            if (exception is StateDamagedException)
            {
                Context.Parent.Tell(exception);
            }

            Fail(exception.Message);
        }
    }

    /// <summary>
    /// Starts verifying a snapshot whose chunks the store has acknowledged. The snapshot is used only after it was read back
    /// successfully.
    /// </summary>
    private void ReadBack(StoredSnapshot snapshot)
    {
        Reset();
        var store = _store;
        var keys = _keys;
        var props = Props.Create(() => new SnapshotReadBack(snapshot, store, keys)).On(_settings.Dispatcher);
        _readBack = (snapshot.Number, Context.ActorOf(props, $"read-back-{snapshot.Number}"));
    }

    private void OnReadBack(ReadBackEnded ended)
    {
        _readBack = null;
        Context.Parent.Tell(ended.Problem is { } problem
            ? new SnapshotFailed(
                ended.Snapshot.Number, $"the snapshot store acknowledged the snapshot, but it cannot be read back: {problem}")
            : new SnapshotStored(ended.Snapshot));
    }

    private void Acknowledge(InstallSnapshot chunk, IActorRef sender, long offset)
    {
        var header = new PeerHeader(
            ProtocolVersion.Current, _settings.Group, _settings.ServerId, chunk.Header.From, chunk.Header.Term)
        {
            Identity = PeerIdentity.None,
        };
        var response = new InstallSnapshotResponse(header, chunk.Sequence, InstallStatus.Receiving, offset);
        sender.Tell(response with { AcceptsCompression = true }, Context.Parent);
    }

    private void Fail(string reason)
    {
        Context.Parent.Tell(new SnapshotFailed(_input!.Number, reason));
        Reset();
    }

    private sealed record ChunkReady : IDeadLetterSuppression;
}
