using Raft.Actors.Protocol.Primitives;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.StateMachine.Loading;

/// <summary>
/// Splits a snapshot of on-disk state into chunks: first the library's metadata (<see cref="Bookmark"/>), then the upload of a
/// restore in progress, then the state machine's blocks. The snapshot can be read only once, so chunks are kept until the
/// follower acknowledges them.
/// </summary>
/// <param name="header">The header of each chunk.</param>
/// <param name="stream">The stream id that the follower chose.</param>
/// <param name="bookmark">The serialized metadata of the commit that the snapshot reflects.</param>
/// <param name="view">The snapshot, which is disposed with this object.</param>
/// <param name="settings">The size of a chunk, and the limits of a transfer.</param>
/// <param name="clock">A monotonic clock.</param>
internal sealed class OutgoingState(
    PeerHeader header, long stream, byte[] bookmark, IStateMachineSnapshot view, RaftSettings settings, Func<TimeSpan> clock)
    : IDisposable
{
    private static readonly TimeSpan MaxFillTime = TimeSpan.FromMilliseconds(100);

    private readonly List<StateChunk> _unacknowledged = [];
    private readonly ChunkThrottle _throttle = new(settings);
    private FrameChunker? _chunker;

    // How many of the unacknowledged chunks are in flight. The others are to be sent again.
    private int _inFlight;
    private TimeSpan? _sentAt;
    private long _offset;
    private uint _checksum;

    /// <summary>The bytes of the upload that the bookmark counts, or null. The view is disposed with this object.</summary>
    public IStateMachineSnapshot? Upload { get; init; }

    /// <summary>How long the rate limit holds the next chunk back; null if it does not.</summary>
    public TimeSpan? Delay => _throttle.GetDelay(clock());

    private bool MayRead => _chunker is not { IsAtEnd: true } && _unacknowledged.Count < settings.Snapshots.MaxMessagesInFlight;

    /// <summary>Handles a follower's request, which acknowledges chunks, and may report the others as lost.</summary>
    public void OnRequest(StateTransferRequest request)
    {
        var now = clock();
        var acknowledged = _unacknowledged.RemoveAll(chunk => chunk.Offset < request.Offset);
        _inFlight = Math.Max(0, _inFlight - acknowledged);
        _throttle.OnAcknowledged(request.Offset, request.AcceptsCompression, now);

        // An earlier request may have been sent while the chunks were on their way. Many pile up behind a slow block.
        var timeout = (settings.Replication.ResponseTimeout / 2) + (2 * _throttle.ExpectedTime);
        if (request.IsRepeated && now - _sentAt >= timeout)
        {
            _inFlight = 0;
            _throttle.Clear();
        }
    }

    /// <summary>Returns the chunks that may be sent now. The snapshot is read lazily, and its exceptions propagate.</summary>
    public IEnumerable<StateChunk> TakeSendable()
    {
        while ((_inFlight < _unacknowledged.Count || MayRead) && _throttle.MaySend(clock()))
        {
            if (_inFlight == _unacknowledged.Count)
            {
                _unacknowledged.Add(Next());
            }

            var chunk = _unacknowledged[_inFlight++];
            _sentAt = clock();
            yield return chunk with { Compressed = _throttle.Pack(chunk.Offset, chunk.Bytes, _sentAt.Value) };
        }
    }

    /// <inheritdoc />
    public void Dispose()
    {
        _chunker?.Dispose();
        Upload?.Dispose();
        view.Dispose();
    }

    private StateChunk Next()
    {
        _chunker ??= new FrameChunker(
            SnapshotFrames.Write(BookmarkBlocks(), Upload?.Blocks() ?? [], view.Blocks()),
            settings.Replication.MaxBytesPerMessage, MaxFillTime, clock);
        var bytes = _chunker.ReadChunk();
        _checksum = Crc32C.Continue(_checksum, bytes.Span);
        var chunk = new StateChunk(header, stream, _offset, bytes, _checksum, _chunker.IsAtEnd);
        _offset += bytes.Length;
        return chunk;
    }

    private IEnumerable<ReadOnlyMemory<byte>> BookmarkBlocks() =>
        bookmark.Chunk(IStateMachineSnapshot.MaxBlockBytes).Select(static block => (ReadOnlyMemory<byte>)block);
}
