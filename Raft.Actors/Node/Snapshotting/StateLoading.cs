using Akka.Event;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Machine;
using Raft.Actors.Node.State;
using Raft.Actors.Snapshots;

namespace Raft.Actors.Node.Snapshotting;

/// <summary>Chooses the snapshot that a server takes its state from: when it starts, and when one cannot be read.</summary>
internal sealed class StateLoading(NodeState state, Outbox outbox, KeptSnapshots kept, MachineState machine)
{
    /// <summary>
    /// Loads the newest state that was surely made without what the log skips. An older one serves, or no state at all where
    /// the log is whole: until the skip is committed nothing is applied from the skipped entry on. Where neither is there,
    /// the leader's state has to come.
    /// </summary>
    /// <param name="newest">The newest snapshot.</param>
    public void LoadTrusted(StoredSnapshot newest)
    {
        if (state.Log.Skips.Cover(newest.Index))
        {
            outbox.Logger.Warning(
                "{0} does not trust its snapshot of entry {1}: it may hold what a later entry skips", state.Name, newest.Index);
            kept.RemoveAll(snapshot => snapshot.Index < state.Log.BaseIndex || state.Log.Skips.Cover(snapshot.Index));
        }

        if (kept.Newest is { } trusted)
        {
            machine.Load(trusted, libraryOnly: !state.Settings.Snapshots.RestoreOnStart);
        }
        else if (state.Log.BaseIndex == 0)
        {
            machine.HandOut([]);
        }
        else
        {
            machine.Lack();
        }
    }

    /// <summary>
    /// Half a state is none: an older snapshot serves if the log goes on after it. Where there is none, the leader is asked
    /// for one. Until it comes this server has its log and its votes, and neither serves nor leads.
    /// </summary>
    public void OnLoadFailed(RestoreFailed failed)
    {
        if (!machine.TryFailLoad(failed.Snapshot))
        {
            return;
        }

        var failedIndex = failed.Snapshot.Index;
        kept.Remove(failed.Snapshot);
        if (kept.All.FirstOrDefault(older => older.Index < failedIndex && older.Index >= state.Log.BaseIndex) is { } older)
        {
            outbox.Logger.Error(
                "{0} cannot restore its snapshot of entry {1} ({2}); it takes the older one of entry {3}",
                state.Name, failedIndex, failed.Reason, older.Index);
            machine.Load(older, libraryOnly: !state.Settings.Snapshots.RestoreOnStart);
            return;
        }

        outbox.Logger.Error(
            "{0} cannot restore its snapshot of entry {1} ({2}) and has no other to go on from; "
            + "it waits for a snapshot from the leader",
            state.Name, failedIndex, failed.Reason);
    }
}
