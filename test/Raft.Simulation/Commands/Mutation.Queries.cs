namespace Raft.Simulation.Commands;

/// <summary>The bugs in the queue of queries.</summary>
internal sealed partial record Mutation
{
    private const string QueryRunner = "StateMachine/Querying/QueryRunner.cs";

    private static IEnumerable<Mutation> Queries =>
    [
        ForProduct("queries: never yield to commands", QueryRunner, "_spent >= TimeSlice &&", "_spent >= TimeSpan.MaxValue &&"),
        ForProduct("queries: outlive their callers", "Client/ClientCall.cs", "read.Timeout <= remaining", "true"),
        ForProduct("queries: sent again while they are queued", "Client/RaftClientActor.Probes.cs",
            "if (status.HasQueryBacklog)", "if (status.HasQueryBacklog && address.Length == 0)"),
        ForTyped("queries: a view shows a later row", "Typed/Rows/StoreView.cs",
            "isOriginalNearest ? original : source.Unpack(row)", "source.Unpack(row)"),
        ForTyped("queries: a scan shows a later row", "Typed/Rows/StoreView.cs",
            "order < 0 ? rows.Current :", "order < 0 || (order == 0 && range.Before is not null) ? rows.Current :"),
        ForTyped("queries: a view lacks the local indexes", "Typed/Releases/DataCheck.cs",
            "HasCorrections ? _corrections.TakeView(rows) : null", "null"),
        ForTyped("queries: a second run reports the index of the first", "Typed/Queries/QueryLauncher.cs",
            "query.Queued.CreateResponse(state)", "query.Queued.CreateResponse(state) with { Index = query.Queued.ReadIndex }"),
    ];
}
