using Akka.Persistence;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Sessions;
using Raft.Actors.Storage.Restore;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.StateMachine.Loading;

/// <summary>
/// Loads a stored snapshot chunk by chunk, passing its blocks first to the library and then to the state machine. The
/// current state is replaced only after the whole snapshot has been verified.
/// </summary>
/// <param name="request">The request that names the snapshot.</param>
/// <param name="library">Receives the library's own blocks.</param>
/// <param name="stateMachine">Starts a restore in the application's state machine.</param>
/// <param name="replacement">Receives the progress of a manual restore, as recorded in the snapshot.</param>
internal sealed class StateLoad(
    LoadState request, IStateMachineRestore library, Func<IStateMachineRestore> stateMachine, StateReplacement replacement)
{
    private readonly ChunkReader _chunks = new(request.Snapshot);
    private readonly FrameReader _frames = new();
    private IStateMachineRestore? _restore;
    private bool _isLibraryComplete;
    private bool _isComplete;

    public StoredSnapshot Snapshot => request.Snapshot;

    /// <summary>
    /// Whether only the library's own state, such as the session table, is restored, because the state machine persists its
    /// state itself.
    /// </summary>
    public bool IsLibraryOnly => request.LibraryOnly;

    /// <summary>The progress of a manual restore. The caller disposes it once the snapshot is complete.</summary>
    public StateReplacement Replacement => replacement;

    /// <summary>The number of the next chunk to load from the store.</summary>
    public int NextChunk => _chunks.Next;

    /// <summary>The number of consecutive failures to reach the store.</summary>
    public int LoadFailures { get; set; }

    /// <summary>Starts to build the state of a snapshot beside the current one.</summary>
    public static StateLoad Begin(LoadState request, ReplicaContext replica, AppliedState state) => new(
        request, SessionBlocks.BeginRestore(replica.Codec, state.ReplaceSessions), state.BeginRestore,
        AppliedState.NewReplacement(replica, isDurable: state.Disk is not null));

    /// <summary>Returns false for a chunk that was loaded twice, or for a superseded load.</summary>
    public bool IsNextChunk(LoadSnapshotResult loaded) =>
        loaded.ToSequenceNr == SnapshotKeys.SequenceNr(Snapshot.Number, NextChunk);

    /// <summary>Processes a loaded chunk.</summary>
    /// <returns>Whether the restore is complete.</returns>
    public bool AddChunk(LoadSnapshotResult response)
    {
        LoadFailures = 0;
        var bytes = _chunks.Accept(response);
        while (!_isLibraryComplete && _frames.TryRead(ref bytes, out var block))
        {
            if (_frames.Section == SnapshotSection.Library)
            {
                library.Add(block);
            }
            else if (_frames.Section == SnapshotSection.Replacement)
            {
                replacement.Read(block);
            }
            else if (request.LibraryOnly)
            {
                _isLibraryComplete = true;
            }
            else
            {
                (_restore ??= stateMachine()).Add(block);
            }
        }

        if (!_isLibraryComplete && !_chunks.IsAtEnd)
        {
            return false;
        }

        if (!_isLibraryComplete && !_frames.IsComplete)
        {
            throw new MalformedMessageException($"snapshot {request.Snapshot.Number} ends in the middle of a block");
        }

        if (!request.LibraryOnly)
        {
            (_restore ??= stateMachine()).Complete();
        }

        library.Complete();
        _isComplete = true;
        return true;
    }

    /// <summary>Releases the restore's resources, whether or not it completed.</summary>
    public void End()
    {
        _restore?.Dispose();
        library.Dispose();
        if (!_isComplete)
        {
            replacement.Dispose();
        }
    }
}
