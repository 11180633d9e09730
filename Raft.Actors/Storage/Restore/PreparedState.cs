using Raft.Actors.Common;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Storage.Restore;

/// <summary>
/// Builds the state of an upload beside the current state. It takes the bytes as they arrive, or else reads them from the
/// complete upload, in steps between which commands run.
/// </summary>
internal sealed class PreparedState(IStateMachineRestore restore) : IDisposable
{
    private const long BytesPerStep = 1024 * 1024;

    private readonly FrameReader _frames = new();
    private IStateMachineSnapshot? _content;
    private IEnumerator<ReadOnlyMemory<byte>>? _chunks;

    public long BytesRead { get; private set; }

    /// <summary>Whether the state machine has read and accepted the whole state.</summary>
    public bool IsReady { get; private set; }

    /// <summary>Why this release cannot use the state; null if it can, or until it <see cref="IsReady"/>.</summary>
    public string? Conflict => IsReady ? (restore as IRestoreCheck)?.FindConflict() : null;

    /// <inheritdoc cref="RestorePrepared.Doubt"/>
    public string? Doubt => IsReady ? (restore as IRestoreCheck)?.FindDoubt() : null;

    /// <summary>Passes the next bytes to the state machine, and throws if it rejects them.</summary>
    public void Add(ReadOnlyMemory<byte> bytes)
    {
        BytesRead += bytes.Length;
        while (_frames.TryRead(ref bytes, out var block))
        {
            // The library's blocks, such as the session table, belong to the group that took the snapshot.
            if (_frames.Section == SnapshotSection.StateMachine)
            {
                restore.Add(block);
            }
        }
    }

    /// <summary>Continues with a complete upload, of which all bytes or none were added. Throws if they are rejected.</summary>
    public void Step(IUpload upload)
    {
        if (BytesRead == 0)
        {
            _content ??= upload.TakeSnapshot();
            _chunks ??= _content.Blocks().GetEnumerator();
        }

        Invariant.Require(_chunks is not null || BytesRead == upload.Length);
        var end = BytesRead + BytesPerStep;
        while (!IsReady && BytesRead < end)
        {
            if (_chunks?.MoveNext() == true)
            {
                Add(_chunks.Current);
            }
            else if (_frames.IsComplete)
            {
                restore.Check();
                IsReady = true;
            }
            else
            {
                throw new MalformedMessageException("the snapshot ends in the middle of a block");
            }
        }
    }

    /// <summary>Reads any remaining blocks, and replaces the current state.</summary>
    public void Install(IUpload upload)
    {
        while (!IsReady)
        {
            Step(upload);
        }

        restore.Complete();
    }

    public void Dispose()
    {
        _chunks?.Dispose();
        _content?.Dispose();
        restore.Dispose();
    }
}
