using Akka.Persistence;

namespace Raft.Actors.Snapshots;

/// <summary>Notifies the node that a snapshot is no longer being read.</summary>
internal sealed record ReadingEnded(long Number);

/// <summary>
/// Serves a stored snapshot to clients that download it, without blocking the node. Keeps one chunk in memory and one store
/// request in flight.
/// </summary>
internal sealed class SnapshotReader : UntypedActor
{
    /// <summary>How long the reader waits for the next request before it releases the snapshot and stops.</summary>
    public static readonly TimeSpan IdleTimeout = TimeSpan.FromMinutes(1);

    private const int MaxWaiting = 64;

    private readonly StoredSnapshot _snapshot;
    private readonly IActorRef _store;
    private readonly SnapshotKeys _keys;
    private readonly int _maxResponseBytes;
    private readonly Queue<(long Offset, IActorRef Client)> _waiting = new();
    private (int Number, ReadOnlyMemory<byte> Bytes) _chunk;

    public SnapshotReader(StoredSnapshot snapshot, IActorRef store, SnapshotKeys keys, int maxResponseBytes)
    {
        (_snapshot, _store, _keys, _maxResponseBytes) = (snapshot, store, keys, maxResponseBytes);
        SetReceiveTimeout(IdleTimeout);
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ReadSnapshot read when read.Offset < 0 || read.Offset > _snapshot.Content.Bytes:
                Sender.Tell(new SnapshotNotFound(
                    $"offset {read.Offset} is outside the snapshot, which has {_snapshot.Content.Bytes} bytes"));
                break;
            case ReadSnapshot when _waiting.Count == MaxWaiting:
                Sender.Tell(new Overloaded(_waiting.Count, TimeSpan.FromMilliseconds(100)));
                break;
            case ReadSnapshot read:
                _waiting.Enqueue((read.Offset, Sender));
                if (_waiting.Count == 1)
                {
                    RespondOrLoad();
                }

                break;
            case LoadSnapshotResult loaded:
                OnLoaded(loaded);
                break;
            case LoadSnapshotFailed failed:
                FailWaiting(failed.Cause.Message);
                break;
            case ReceiveTimeout when _waiting.Count == 0:
                Context.Parent.Tell(new ReadingEnded(_snapshot.Number));
                Context.Stop(Self);
                break;
        }
    }

    private void RespondOrLoad()
    {
        while (_waiting.TryPeek(out var first))
        {
            var number = (int)(first.Offset / _snapshot.ChunkBytes) + 1;
            if (first.Offset < _snapshot.Content.Bytes && _chunk.Number != number)
            {
                _chunk = (-number, default);
                _store.Tell(_keys.Load(_snapshot.Number, number), Self);
                return;
            }

            _waiting.Dequeue();
            var remaining = first.Offset < _snapshot.Content.Bytes
                ? _chunk.Bytes[(int)(first.Offset % _snapshot.ChunkBytes)..]
                : default;
            var bytes = remaining[..Math.Min(remaining.Length, _maxResponseBytes)];
            first.Client.Tell(new SnapshotChunkRead(_snapshot.Number, _snapshot.Content, first.Offset, bytes));
        }
    }

    private void OnLoaded(LoadSnapshotResult loaded)
    {
        try
        {
            var number = -_chunk.Number;
            _chunk = (number, ChunkReader.BytesOf(_snapshot, number, loaded));
        }
        catch (Serialization.MalformedMessageException exception)
        {
            FailWaiting(exception.Message);
            return;
        }

        RespondOrLoad();
    }

    /// <summary>Fails all waiting requests. Clients may retry, because the store failure may be transient.</summary>
    private void FailWaiting(string reason)
    {
        _chunk = default;
        while (_waiting.TryDequeue(out var waiting))
        {
            waiting.Client.Tell(new SnapshotNotFound($"the snapshot cannot be read: {reason}"));
        }
    }
}
