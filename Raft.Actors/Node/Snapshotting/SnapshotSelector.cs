using Akka.Event;
using Raft.Actors.Node.Applying;
using Raft.Actors.Node.Output;
using Raft.Actors.Node.State;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Node.Snapshotting;

/// <summary>
/// Selects the snapshot that the state machine loads, at startup and after a snapshot fails to load.
/// </summary>
internal sealed class SnapshotSelector(
    NodeState state, NodeOutput output, RetainedSnapshots retained, StateMachineProxy machine)
{
    /// <summary>
    /// Loads the newest snapshot that cannot include the effects of an entry that an operator skipped. It falls back to an
    /// older snapshot, or to an empty state if the log is complete; the skipped entry and later ones are not applied until
    /// the skip is committed. If neither fallback is available, the server needs the leader's state.
    /// </summary>
    /// <param name="newest">The newest snapshot.</param>
    public void LoadTrusted(StoredSnapshot newest)
    {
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
        if (!machine.TryFailLoad(failed.Snapshot, failed.Reason))
        {
            return;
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

        output.Logger.Error(
            "{Server} failed to load its snapshot at index {Index} ({Reason}) and has no usable older one; it waits for a "
            + "snapshot from the leader",
            state.Name, failedIndex, failed.Reason);
    }
}
