using Akka.Event;
using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Protocol.Stored;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Node.Consensus.Snapshots;

/// <summary>Lets a server that was recovered by force continue from its on-disk state, if that is ahead of its log.</summary>
/// <remarks>
/// n3 has fetched the leader's state, which ends with entry 23, while its log still ends with entry 14. The other servers are
/// lost, and the recovery appends its configuration as entry 15, which contradicts the only copy of the data. Only the
/// application can open the state, so the node corrects that before its first election: one journal write replaces the log with
/// a checkpoint at entry 23, and appends the recovery's entry after it. Nothing committed is lost, because a state has only
/// committed entries, and all earlier ones. If the operator has run several recoveries before this start, only the last is kept.
/// </remarks>
internal sealed class StateAdoption(
    NodeState state, NodeOutput output, StateMachineProxy machine, RetainedSnapshots retained, SnapshotCoordinator snapshots)
{
    /// <summary>Whether an election must wait, because a leader would replicate the recovery's entry where it is.</summary>
    public bool IsUnfinished => IsDue || snapshots.Pending?.Origin == SnapshotOrigin.Adopted;

    private bool IsDue => machine.Opened is { } opened && IsFreshlyRecovered && IsAheadOfLog(opened)
        && machine.StoppedReason is null && state.Settings.Snapshots.IsEnabled;

    // Nobody leads the recovery's own term, so no other server has its entry yet.
    private bool IsFreshlyRecovered => state.Term > 0 && state.Term == state.Configuration.Recoveries.Term;

    private ForcedRecovery Recovery => state.Configuration.Recoveries.All[^1];

    /// <summary>Begins the checkpoint, which takes effect once the state is synced.</summary>
    public void BeginIfDue()
    {
        if (IsDue && snapshots.Pending is null && !snapshots.IsBackingOff)
        {
            Begin();
        }
    }

    private void Begin()
    {
        var opened = machine.Opened!;
        var (index, before) = state.Configurations.At(Math.Min(opened.Index, RecoveriesAfter(opened)[0].LastLogIndex));
        var number = snapshots.Begin(SnapshotOrigin.Adopted);
        var view = new ViewTaken(number, opened.Index, opened.Term, [], null, View: null);
        var write = new WriteSnapshot(view, WithVersionOfState(before), index);
        state.Journal.WhenDurable(() => output.Tell(retained.Snapshotter, write));
    }

    /// <summary>Handles the sync of the state for that checkpoint.</summary>
    public void OnCheckpointReached(StoredSnapshot checkpoint)
    {
        if (IsFreshlyRecovered)
        {
            MoveRecoveryBehind(checkpoint);
        }
        else
        {
            snapshots.Abandon("a new term has started");
        }
    }

    private ImmutableArray<ForcedRecovery> RecoveriesAfter(StateOpened opened) =>
        state.Configuration.Recoveries.All.RemoveAll(recovery => recovery.Term <= opened.Term);

    private bool IsAheadOfLog(StateOpened opened) =>
        opened.Group == state.Identity.Group && opened.Index > state.CommitIndex
        && state.Log.TermAt(opened.Index) != opened.Term && HasOnlyRecoveriesAfter(opened);

    // If a leader has written since one of them, that recovery has abandoned the state, and the log continues another history.
    private bool HasOnlyRecoveriesAfter(StateOpened opened)
    {
        var recoveries = RecoveriesAfter(opened);
        return recoveries is [var first, ..] && first.LastLogIndex >= state.Log.BaseIndex
            && !TermLimits.IsRecoveryBetween(opened.Term, first.LastLogTerm)
            && recoveries.Zip(recoveries.Skip(1)).All(static pair => pair.Second.LastLogTerm == pair.First.Term);
    }

    private void MoveRecoveryBehind(StoredSnapshot checkpoint)
    {
        // The recovery's configuration is the last entry, which is never evicted from memory.
        var lastBefore = Recovery.LastLogIndex;
        var entry = state.Log.SlotAt(lastBefore + 1).Entry!;
        var configuration = ConfigurationCodec.Encode(WithVersionOfState(CreateRecoveredConfiguration()));
        snapshots.Complete(checkpoint, discardsLog: true, whenDurable: stored => OnAdopted(stored, lastBefore));
        state.Append(entry with { Index = state.Log.LastIndex + 1, Data = configuration });
    }

    /// <summary>
    /// Records that the recovery has kept all of the state's entries. Each server that has them, or receives the checkpoint,
    /// would otherwise take them for abandoned, and exclude itself.
    /// </summary>
    private Configuration CreateRecoveredConfiguration()
    {
        var opened = machine.Opened!;
        var current = state.Configuration;
        var earlier = new RecoveryHistory(current.Recoveries.All.RemoveRange(RecoveriesAfter(opened)));
        return new Configuration(current.Servers, current.Identity, current.StateMachineVersion)
        {
            Recoveries = earlier.Add(new ForcedRecovery(Recovery.Term, opened.Term, opened.Index)),
            IsWaiting = current.IsWaiting,
            Level = current.Level,
        };
    }

    private Configuration WithVersionOfState(Configuration configuration) =>
        configuration.WithStateMachineVersion(Math.Max(configuration.StateMachineVersion, machine.Opened!.Version))
            .AtLevel(Math.Max(configuration.Level, machine.Opened.Level));

    private void OnAdopted(StoredSnapshot checkpoint, long lastBefore)
    {
        output.Logger.Warning(
            "{Server} continued its forced recovery from its on-disk state at entry {Index}, which was ahead of its log at entry "
                + "{LastIndex}",
            state.Name, checkpoint.Index, lastBefore);
        state.CommitSnapshot(checkpoint);
        machine.Load(checkpoint, libraryOnly: false);
    }
}
