using Raft.Actors.Serialization;
using Raft.Actors.Snapshots;
using Raft.Actors.StateMachine;

namespace Raft.Actors.Durable;

/// <summary>
/// A view of a state on disk, cut into pieces: its bookmark, then its blocks. A view can be read only once, so the pieces stay
/// here until the follower has them.
/// </summary>
/// <param name="header">The header of the pieces.</param>
/// <param name="stream">The follower's number for the stream.</param>
/// <param name="bookmark">The bookmark of the view's commit.</param>
/// <param name="view">The view, which is disposed with this.</param>
/// <param name="pieceBytes">The length of a piece.</param>
/// <param name="window">How many pieces may be unanswered.</param>
/// <param name="clock">A clock that never goes back.</param>
internal sealed class OutgoingState(
    PeerHeader header, long stream, byte[] bookmark, IStateMachineSnapshot view, int pieceBytes, int window, Func<TimeSpan> clock)
    : IDisposable
{
    // A view of changes may read much and give little. The follower gives up if it hears nothing meanwhile.
    private static readonly TimeSpan LongestFilling = TimeSpan.FromMilliseconds(100);

    private readonly Queue<StatePiece> _unanswered = new();
    private IEnumerator<ReadOnlyMemory<byte>>? _frames;
    private ReadOnlyMemory<byte> _rest;
    private long _offset;
    private uint _checksum;
    private bool _isAtEnd;

    /// <summary>The pieces to send for an answer. It reads the view as they are asked for, and throws what that throws.</summary>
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
