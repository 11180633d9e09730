using System.Buffers;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Storage.Restore;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.StateMachine.Loading;

/// <summary>
/// Reassembles the leader's state from chunks and restores it into the state machine. Chunks may be delayed, duplicated,
/// reordered or lost. The state machine receives a block only after its checksum has been verified.
/// </summary>
/// <param name="begin">
/// Validates the state's metadata (<see cref="Bookmark"/>) and begins the restore. It throws to reject the state.
/// </param>
internal sealed class IncomingState(Func<ReadOnlyMemory<byte>, IStateMachineRestore> begin) : IDisposable
{
    /// <summary>The maximum number of out-of-order chunks that are buffered.</summary>
    public const int MaxChunksAhead = 128;

    private readonly Dictionary<long, StateChunk> _ahead = [];
    private readonly FrameReader _frames = new();
    private readonly ArrayBufferWriter<byte> _bookmark = new();
    private IStateMachineRestore? _restore;
    private DurableUpload? _upload;
    private uint _checksum;

    /// <summary>Opens the file for the upload of a restore in progress, given the state's metadata.</summary>
    public Func<ReadOnlyMemory<byte>, DurableUpload>? BeginUpload { get; init; }

    /// <summary>The number of bytes consumed so far.</summary>
    public long Offset { get; private set; }

    /// <summary>Whether the last chunk has been consumed and the restore has completed.</summary>
    public bool IsComplete { get; private set; }

    /// <summary>The serialized metadata of the incoming state: its last applied entry and its sessions.</summary>
    public ReadOnlyMemory<byte> Bookmark => _bookmark.WrittenMemory;

    private IStateMachineRestore Restore => _restore ??= begin(Bookmark);

    /// <summary>
    /// Consumes a chunk and any buffered chunks that follow it. Exceptions from the state machine propagate.
    /// </summary>
    /// <returns>Whether the stream advanced.</returns>
    /// <exception cref="MalformedMessageException">The chunks do not form a valid state.</exception>
    public bool Accept(StateChunk chunk)
    {
        if (chunk.Offset != Offset)
        {
            if (chunk.Offset > Offset && _ahead.Count < MaxChunksAhead)
            {
                _ahead[chunk.Offset] = chunk;
            }

            return false;
        }

        Read(chunk);
        while (!IsComplete && _ahead.Remove(Offset, out var next))
        {
            Read(next);
        }

        return true;
    }

    /// <inheritdoc />
    public void Dispose()
    {
        _upload?.Dispose();
        _restore?.Dispose();
    }

    private void Read(StateChunk chunk)
    {
        var bytes = chunk.Bytes;
        _checksum = Crc32C.Continue(_checksum, bytes.Span);
        if (_checksum != chunk.Checksum)
        {
            throw new MalformedMessageException($"the chunk at byte {Offset} is damaged or belongs to another snapshot");
        }

        Offset += bytes.Length;
        while (_frames.TryRead(ref bytes, out var block))
        {
            switch (_frames.Section)
            {
                case SnapshotSection.Library when _restore is null:
                    _bookmark.Write(block.Span);
                    break;
                case SnapshotSection.Replacement when BeginUpload is not null:
                    _upload ??= BeginUpload(Bookmark);
                    _upload.Append(block.Span);
                    break;
                case SnapshotSection.StateMachine:
                    Restore.Add(block);
                    break;
                default:
                    throw new MalformedMessageException($"unexpected block of section {_frames.Section}");
            }
        }

        // Syncing as the chunks arrive keeps the last sync short, and the journal on the same disk responsive.
        _upload?.Sync();
        if (!chunk.IsLast)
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
