namespace Raft.Simulation.Commands;

/// <summary>The bugs in the queue of queries.</summary>
internal sealed partial record Mutation
{
    private const string QueryRunner = "StateMachine/Querying/QueryRunner.cs";

    private static IEnumerable<Mutation> Queries =>
    [
        ForProduct("queries: never yield to commands", QueryRunner, "_spent >= TimeSlice &&", "_spent >= TimeSpan.MaxValue &&"),
        ForProduct("queries: outlive their callers", "Client/ClientCall.cs", "read with { Timeout = remaining }", "read"),
        ForProduct("queries: sent again while they are queued", "Client/RaftClientActor.Probes.cs",
            "if (status.HasQueryBacklog)", "if (status.HasQueryBacklog && address.Length == 0)"),
    ];
}
