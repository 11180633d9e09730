using Raft.Actors.Serialization;
using Raft.Actors.Snapshots;
using Raft.Actors.StateMachine;

namespace Raft.Actors.Durable;

/// <summary>
/// Splits a snapshot of on-disk state into chunks: first the bookmark, then the blocks. The snapshot can be read only once,
/// so chunks are kept until the follower acknowledges them.
/// </summary>
/// <param name="header">The header of each chunk.</param>
/// <param name="stream">The stream id that the follower chose.</param>
/// <param name="bookmark">The bookmark of the commit that the snapshot reflects.</param>
/// <param name="view">The snapshot, which is disposed with this object.</param>
/// <param name="pieceBytes">The maximum size of a chunk, in bytes.</param>
/// <param name="window">The maximum number of unacknowledged chunks.</param>
/// <param name="clock">A monotonic clock.</param>
internal sealed class OutgoingState(
    PeerHeader header, long stream, byte[] bookmark, IStateMachineSnapshot view, int pieceBytes, int window, Func<TimeSpan> clock)
    : IDisposable
{
    // An incremental snapshot may scan much data and yield little. Send a partial chunk after this time, or the follower
    // would time out.
    private static readonly TimeSpan LongestFilling = TimeSpan.FromMilliseconds(100);

    private readonly Queue<StatePiece> _unanswered = new();
    private IEnumerator<ReadOnlyMemory<byte>>? _frames;
    private ReadOnlyMemory<byte> _rest;
    private long _offset;
    private uint _checksum;
    private bool _isAtEnd;

    /// <summary>
    /// Returns the chunks to send for a follower's request. The snapshot is read lazily, and its exceptions propagate.
    /// </summary>
    public IEnumerable<StatePiece> PiecesFor(StateWanted wanted)
    {
        while (_unanswered.TryPeek(out var oldest) && oldest.Offset < wanted.Offset)
        {
            _unanswered.Dequeue();
        }

        if (wanted.IsRepeated)
        {
            foreach (var piece in _unanswered)
            {
                yield return piece;
            }
        }

        while (!_isAtEnd && _unanswered.Count < Math.Min(window, IncomingState.MaxPiecesAhead))
        {
            var piece = Next();
            _unanswered.Enqueue(piece);
            yield return piece;
        }
    }

    /// <inheritdoc />
    public void Dispose()
    {
        _frames?.Dispose();
        view.Dispose();
    }

    private StatePiece Next()
    {
        _frames ??= SnapshotFrames.Write(BookmarkBlocks(), [], view.Blocks()).GetEnumerator();
        var (bytes, length) = (GC.AllocateUninitializedArray<byte>(pieceBytes), 0);
        var dueAt = clock() + LongestFilling;
        while (length < bytes.Length && !_isAtEnd && (length == 0 || clock() < dueAt))
        {
            if (_rest.IsEmpty)
            {
                _isAtEnd = !_frames.MoveNext();
                _rest = _isAtEnd ? default : _frames.Current;
            }

            var count = Math.Min(_rest.Length, bytes.Length - length);
            _rest[..count].CopyTo(bytes.AsMemory(length));
            _rest = _rest[count..];
            length += count;
        }

        _checksum = Crc32C.Continue(_checksum, bytes.AsSpan(0, length));
        _offset += length;
        return new StatePiece(header, stream, _offset - length, bytes.AsMemory(0, length), _checksum, _isAtEnd);
    }

    private IEnumerable<ReadOnlyMemory<byte>> BookmarkBlocks() =>
        bookmark.Chunk(IStateMachineSnapshot.MaxBlockBytes).Select(static block => (ReadOnlyMemory<byte>)block);
}
