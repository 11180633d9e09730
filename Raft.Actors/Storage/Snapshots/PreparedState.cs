using Raft.Actors.Protocol.Serialization;

namespace Raft.Actors.Storage.Snapshots;

/// <summary>Builds the state of a complete upload beside the current state, in steps between which commands run.</summary>
internal sealed class PreparedState : IDisposable
{
    private const long BytesPerStep = 1024 * 1024;

    private readonly IStateMachineRestore _restore;
    private readonly IStateMachineSnapshot _content;
    private readonly IEnumerator<ReadOnlyMemory<byte>> _chunks;
    private readonly FrameReader _frames = new();

    public PreparedState(StagedUpload upload, IStateMachineRestore restore)
    {
        _restore = restore;
        _content = upload.TakeSnapshot();
        _chunks = _content.Blocks().GetEnumerator();
    }

    public long BytesRead { get; private set; }

    /// <summary>Whether the state machine has read and accepted the whole state.</summary>
    public bool IsReady { get; private set; }

    /// <inheritdoc cref="IPartialRestore.IsOutdated" />
    public bool IsOutdated => _restore is IPartialRestore { IsOutdated: true };

    /// <summary>Passes the next blocks to the state machine, and throws if it rejects them.</summary>
    public void Step()
    {
        var end = BytesRead + BytesPerStep;
        while (!IsReady && BytesRead < end)
        {
            if (_chunks.MoveNext())
            {
                Add(_chunks.Current);
            }
            else if (_frames.IsComplete)
            {
                _restore.Check();
                IsReady = true;
            }
            else
            {
                throw new MalformedMessageException("the snapshot ends in the middle of a block");
            }
        }
    }

    /// <summary>Reads any remaining blocks, and replaces the current state.</summary>
    public void Install()
    {
        while (!IsReady)
        {
            Step();
        }

        _restore.Complete();
    }

    public void Dispose()
    {
        _chunks.Dispose();
        _content.Dispose();
        _restore.Dispose();
    }

    private void Add(ReadOnlyMemory<byte> bytes)
    {
        BytesRead += bytes.Length;
        while (_frames.TryRead(ref bytes, out var block))
        {
            // The library's blocks, such as the session table, belong to the group that took the snapshot.
            if (_frames.Section == SnapshotSection.StateMachine)
            {
                _restore.Add(block);
            }
        }
    }
}
