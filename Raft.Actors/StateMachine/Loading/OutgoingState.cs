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
/// <param name="chunkBytes">The maximum size of a chunk, in bytes.</param>
/// <param name="window">The maximum number of unacknowledged chunks.</param>
/// <param name="clock">A monotonic clock.</param>
internal sealed class OutgoingState(
    PeerHeader header, long stream, byte[] bookmark, IStateMachineSnapshot view, int chunkBytes, int window, Func<TimeSpan> clock)
    : IDisposable
{
    private static readonly TimeSpan MaxFillTime = TimeSpan.FromMilliseconds(100);

    private readonly Queue<StateChunk> _unacknowledged = new();
    private FrameChunker? _chunker;
    private long _offset;
    private uint _checksum;

    /// <summary>The bytes of the upload that the bookmark counts, or null. The view is disposed with this object.</summary>
    public IStateMachineSnapshot? Upload { get; init; }

    private bool IsAtEnd => _chunker is { IsAtEnd: true };

    /// <summary>
    /// Returns the chunks to send for a follower's request. The snapshot is read lazily, and its exceptions propagate.
    /// </summary>
    public IEnumerable<StateChunk> ChunksFor(StateTransferRequest request)
    {
        while (_unacknowledged.TryPeek(out var oldest) && oldest.Offset < request.Offset)
        {
            _unacknowledged.Dequeue();
        }

        if (request.IsRepeated)
        {
            foreach (var chunk in _unacknowledged)
            {
                yield return chunk;
            }
        }

        while (!IsAtEnd && _unacknowledged.Count < Math.Min(window, IncomingState.MaxChunksAhead))
        {
            var chunk = Next();
            _unacknowledged.Enqueue(chunk);
            yield return chunk;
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
            SnapshotFrames.Write(BookmarkBlocks(), Upload?.Blocks() ?? [], view.Blocks()), chunkBytes, MaxFillTime, clock);
        var bytes = _chunker.ReadChunk();
        _checksum = Crc32C.Continue(_checksum, bytes.Span);
        var chunk = new StateChunk(header, stream, _offset, bytes, _checksum, _chunker.IsAtEnd);
        _offset += bytes.Length;
        return chunk;
    }

    private IEnumerable<ReadOnlyMemory<byte>> BookmarkBlocks() =>
        bookmark.Chunk(IStateMachineSnapshot.MaxBlockBytes).Select(static block => (ReadOnlyMemory<byte>)block);
}
