namespace Raft.Simulation.Commands;

/// <summary>The bugs that leave a snapshot or a backup that is of no use.</summary>
internal sealed partial record Mutation
{
    private static IEnumerable<Mutation> WholeCopies =>
    [
        new("regression: an unloadable snapshot replaces the log", "StateMachine/StateMachineActor.cs",
            "_state.Trials.TakeView()", "_state.TakeView()"),
        new("regression: a snapshot that exceeds the memory is downloaded again", "Node/Consensus/Applying/StateMachineProxy.cs",
            "!CanCatchUpFromLog && !DefersDownload", "!CanCatchUpFromLog"),
        ForPackage("a survivor's backup lacks its log", "Backups/Survivors.cs", "_newest?.LastLogIndex ?? 0", "0")
            with { Needs = "recover" },
    ];
}
