namespace Raft.Simulation.Commands;

/// <summary>The bugs below a low-level state machine.</summary>
internal sealed partial record Mutation
{
    private const string DurableState = "StateMachine/Loading/DurableState.cs";

    private static IEnumerable<Mutation> LowLevel =>
    [
        ForProduct("low level: files without a bookmark are an empty state", DurableState, "bookmark.IsEmpty && !isNew", "false")
            with { Needs = "durable,lost bookmark" },
    ];
}
