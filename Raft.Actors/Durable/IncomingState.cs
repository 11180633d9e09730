using System.Buffers;
using Raft.Actors.Serialization;
using Raft.Actors.Snapshots;
using Raft.Actors.StateMachine;

namespace Raft.Actors.Durable;

/// <summary>
/// A leader's state on its way into a state machine. Pieces may come late, twice, out of order or not at all. The state machine
/// sees a block only after its checksum has proved right.
/// </summary>
/// <param name="begin">Looks at the bookmark and begins the restore. An exception refuses the state.</param>
internal sealed class IncomingState(Func<ReadOnlyMemory<byte>, IStateMachineRestore> begin) : IDisposable
{
    /// <summary>So many pieces wait for an earlier one, at most.</summary>
    public const int MaxPiecesAhead = 64;

    private readonly Dictionary<long, StatePiece> _ahead = [];
    private readonly FrameReader _frames = new();
    private readonly ArrayBufferWriter<byte> _bookmark = new();
    private IStateMachineRestore? _restore;
    private uint _checksum;

    /// <summary>How many bytes were taken.</summary>
    public long Offset { get; private set; }

    /// <summary>Whether the last piece was taken, and the state machine has the state.</summary>
    public bool IsComplete { get; private set; }

    /// <summary>The bytes of the state's bookmark.</summary>
    public ReadOnlyMemory<byte> Bookmark => _bookmark.WrittenMemory;

    private IStateMachineRestore Restore => _restore ??= begin(Bookmark);

    /// <summary>Takes a piece, and those that have waited for it. It throws what the state machine throws.</summary>
    /// <returns>Whether the stream has come further.</returns>
    /// <exception cref="MalformedMessageException">The pieces make no state.</exception>
    public bool Take(StatePiece piece)
    {
        if (piece.Offset != Offset)
        {
            if (piece.Offset > Offset && _ahead.Count < MaxPiecesAhead)
            {
                _ahead[piece.Offset] = piece;
            }

            return false;
        }

        Read(piece);
        while (!IsComplete && _ahead.Remove(Offset, out var next))
        {
            Read(next);
        }

        return true;
    }

    /// <inheritdoc />
    public void Dispose() => _restore?.Dispose();

    private void Read(StatePiece piece)
    {
        var bytes = piece.Bytes;
        _checksum = Crc32C.Continue(_checksum, bytes.Span);
        if (_checksum != piece.Checksum)
        {
            throw new MalformedMessageException($"the piece at byte {Offset} is damaged, or belongs to another view");
        }

        Offset += bytes.Length;
        while (_frames.TryRead(ref bytes, out var block))
        {
            switch (_frames.Section)
            {
                case SnapshotSection.Library when _restore is null:
                    _bookmark.Write(block.Span);
                    break;
                case SnapshotSection.StateMachine:
                    Restore.Add(block);
                    break;
                default:
                    throw new MalformedMessageException($"a block of section {_frames.Section} where there can be none");
            }
        }

        if (!piece.IsLast)
        {
            return;
        }

        if (!_frames.IsComplete)
        {
            throw new MalformedMessageException("the state ends in the middle of a block");
        }

        Restore.Complete();
        IsComplete = true;
    }
}
