using Akka.Event;
using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Node.Consensus.Snapshots;

/// <summary>
/// Selects the snapshot that the state machine loads, at startup and after a snapshot fails to load.
/// </summary>
internal sealed class SnapshotSelector(
    NodeState state, NodeOutput output, RetainedSnapshots retained, StateMachineProxy machine)
{
    // The pause before another attempt grows with the snapshot, so that repeated downloads leave the link almost idle.
    private const double RetryBytesPerSecond = 1024 * 1024;

    // Each load that runs out of memory disturbs the whole process, so its pause is longer, and doubles several times.
    private const int MemoryPauseFactor = 6;
    private const int MaxDoublings = 6;

    private static readonly TimeSpan MaxPause = TimeSpan.FromHours(1);

    private int _memoryFailures;

    // The snapshots above this number that fail to load have just come from the leader.
    private long _highestAtStart;

    /// <summary>
    /// Loads the newest snapshot that cannot include the effects of an entry that an operator skipped. It falls back to an
    /// older snapshot, or to an empty state if the log is complete; the skipped entry and later ones are not applied until
    /// the skip is committed. If neither fallback is available, the server needs the leader's state.
    /// </summary>
    /// <param name="newest">The newest snapshot.</param>
    public void LoadTrusted(StoredSnapshot newest)
    {
        _highestAtStart = newest.Number;
        if (state.Log.Skips.SpansIndex(newest.Index))
        {
            output.Logger.Warning(
                "{Server} ignored its snapshot at index {Index}: it may include an entry that was later "
                    + "skipped", state.Name, newest.Index);
            retained.RemoveAll(snapshot => snapshot.Index < state.Log.BaseIndex || state.Log.Skips.SpansIndex(snapshot.Index));
        }

        if (retained.Newest is { } trusted)
        {
            machine.Load(trusted, libraryOnly: !state.Settings.Snapshots.RestoreOnStart);
        }
        else if (state.Log.BaseIndex == 0)
        {
            machine.DispatchCommitted([]);
        }
        else
        {
            machine.MarkStateMissing();
        }
    }

    /// <summary>
    /// Handles a snapshot that failed to load, which leaves the state unusable, by falling back to an older snapshot from
    /// which the log continues. If there is none, the server needs the leader's snapshot. Until that arrives it keeps its log
    /// and its vote, but neither serves nor leads.
    /// </summary>
    public void OnLoadFailed(StateLoadFailed failed)
    {
        if (!machine.TryFailLoad(failed))
        {
            return;
        }

        if (machine.LoadFailure == failed)
        {
            DeferDownloadIfFutile(failed);
        }

        var failedIndex = failed.Snapshot.Index;
        retained.Remove(failed.Snapshot);
        if (retained.All.FirstOrDefault(older => older.Index < failedIndex && older.Index >= state.Log.BaseIndex) is { } older)
        {
            output.Logger.Error(
                "{Server} failed to load its snapshot at index {Index} ({Reason}); it falls back to the snapshot at index "
                    + "{OlderIndex}",
                state.Name, failedIndex, failed.Reason, older.Index);
            machine.Load(older, libraryOnly: !state.Settings.Snapshots.RestoreOnStart);
            return;
        }

        if (machine.DefersDownload)
        {
            output.Logger.Error(
                "{Server} failed to load its state, and only stores entries: {Reason}", state.Name, machine.UnavailableReason);
            return;
        }

        output.Logger.Error(
            "{Server} failed to load its snapshot at index {Index} ({Reason}) and has no usable older one; it waits for a "
            + "snapshot from the leader",
            state.Name, failedIndex, failed.Reason);
    }

    /// <summary>Tries again after a pause. Memory may have been short only for a while, which needs no second download.</summary>
    public void OnRetry()
    {
        if (machine.CanCatchUpFromLog || machine.LoadFailure is not { } failed)
        {
            return;
        }

        if (failed.Obstacle != LoadObstacle.Memory)
        {
            machine.DefersDownload = false;
        }
        else if (failed.Snapshot.Index >= state.Log.BaseIndex)
        {
            retained.Reinstate(failed.Snapshot);
            machine.Load(failed.Snapshot, IsLibraryOnly(failed.Snapshot));
        }
    }

    private bool IsLibraryOnly(StoredSnapshot snapshot) =>
        !state.Settings.Snapshots.RestoreOnStart && snapshot.Number <= _highestAtStart;

    private void DeferDownloadIfFutile(StateLoadFailed failed)
    {
        var pause = state.Settings.RestartMaxBackoff + TimeSpan.FromSeconds(failed.Snapshot.Content.Bytes / RetryBytesPerSecond);
        if (failed.Obstacle == LoadObstacle.Memory)
        {
            pause *= MemoryPauseFactor << Math.Min(_memoryFailures++, MaxDoublings);
        }

        machine.DefersDownload = failed.Obstacle == LoadObstacle.Memory
            || (failed.Obstacle == LoadObstacle.StateMachine && failed.Snapshot.Number > _highestAtStart);
        if (machine.DefersDownload)
        {
            output.Timers.StartSingleTimer(NodeTick.RetryLoad, NodeTick.RetryLoad, pause < MaxPause ? pause : MaxPause);
        }
    }
}
