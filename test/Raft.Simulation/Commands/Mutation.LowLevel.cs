namespace Raft.Simulation.Commands;

/// <summary>The bugs below a low-level state machine.</summary>
internal sealed partial record Mutation
{
    private const string DurableState = "StateMachine/Loading/DurableState.cs";

    private static IEnumerable<Mutation> LowLevel =>
    [
        ForProduct("low level: files without a bookmark are an empty state", DurableState, "bookmark.IsEmpty && !isNew", "false")
            with { Needs = "durable,lost bookmark" },
        ForProduct("low level: a recovery ignores a state that is ahead of its log", "Node/Snapshotting/StateAdoption.cs",
            "opened.Index > state.CommitIndex", "false") with { Needs = "durable,recover" },
        ForProduct("low level: a state is not reopened after a failed restore", "StateMachine/Loading/StateFetcher.cs",
            "durable.ReopenIfRestoreFailed();", "") with { Needs = "durable,failing callbacks" },
        ForProduct("low level: a failure to dispose a snapshot restarts the node", "StateMachine/Replica/SnapshotGuard.cs",
            "onDisposeFailed(failure);", "ExceptionDispatchInfo.Throw(new InvalidOperationException(failure.Message));")
            with { Needs = "ledger,failing callbacks" },
    ];
}
