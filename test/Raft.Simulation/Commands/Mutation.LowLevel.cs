namespace Raft.Simulation.Commands;

/// <summary>The bugs below a low-level state machine.</summary>
internal sealed partial record Mutation
{
    private const string DurableState = "StateMachine/Loading/DurableState.cs";
    private const string AppliedState = "StateMachine/Replica/AppliedState.cs";

    private static IEnumerable<Mutation> LowLevel =>
    [
        ForProduct("low level: files without a bookmark are an empty state", DurableState, "bookmark.IsEmpty && !isNew", "false")
            with { Needs = "durable,lost bookmark" },
        ForProduct("low level: a recovery ignores a state that is ahead of its log", "Node/Consensus/Snapshots/StateAdoption.cs",
            "opened.Index > state.CommitIndex", "false") with { Needs = "durable,recover,races" },
        ForProduct("low level: a state is not reopened after a failed restore", "StateMachine/Loading/StateFetcher.cs",
            "durable.ReopenIfRestoreFailed();", "") with { Needs = "durable,failing callbacks" },
        ForProduct("low level: a failure to dispose a snapshot restarts the node", "StateMachine/Replica/SnapshotGuard.cs",
            "onDisposeFailed(failure);",
            "System.Runtime.ExceptionServices.ExceptionDispatchInfo.Throw(new InvalidOperationException(failure.Message));")
            with { Needs = "ledger,failing callbacks" },
        ForDurableState("on disk: an upload is not synced before the commit that counts it", AppliedState,
            "Replacement.SyncUpload();", ""),
        ForDurableState("on disk: the bookmark lacks the progress of a restore", AppliedState,
            "Restore = Replacement.WriteProgress()", "Restore = default"),
        ForDurableState("on disk: a checkpoint deletes the upload in progress", AppliedState,
            "Replacement.Status?.RestoreId ?? LastApplied + 1", "LastApplied + 1"),
        ForDurableState("on disk: a state is transferred without its upload", "StateMachine/Loading/StateSenders.cs",
            "state.Replacement.ViewUpload()", "null"),
        ForDurableState("on disk: a restore begins with uncommitted commands", "StateMachine/Applying/EntryApplier.cs",
            "state.Commit();", ""),
        ForProduct("on disk: a restore completes in its trial", "Storage/Restore/StateReplacement.cs",
            "if (isInPlace)", "if (false)") with { Needs = "durable,restore" },
    ];
}
