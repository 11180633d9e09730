using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Workers;
using Raft.Tables.Serving;
using Raft.Tables.Tables;

namespace Raft.Tables.Queries;

/// <summary>Where a replica's queries run.</summary>
internal sealed record QueryWorkers
{
    public static QueryWorkers OnThreads { get; } = new()
    {
        Start = static batch => HandlerThread.Start(batch.Execute),
        MaxLongPerType = Math.Clamp(Environment.ProcessorCount / 2, 2, HandlerFaults.MaxHangingPerType / 2),
        Heap = HeapGuard.OfProcess,
        Scans = new() { TryStart = SpareCores.OfProcess.TryStart },
    };

    /// <summary>Executes a batch, which may never end, without waiting for any earlier one.</summary>
    public Action<QueryBatch> Start { get; init; } = static batch => batch.Execute();

    /// <summary>How many queries of one type may read many rows at once. The other cores are left to commands.</summary>
    public int MaxLongPerType { get; init; } = 2;

    /// <summary>See <see cref="Transaction.LongReadCost"/>. About 3,000 small rows take a few milliseconds.</summary>
    public long LongReadCost { get; init; } = 2 * 1024 * 1024;

    /// <summary>The further threads of a query that aggregates in parallel, and of the data check.</summary>
    public ScanWorkers Scans { get; init; } = ScanWorkers.None;

    /// <summary>Ends long queries when memory is short; null in virtual time, where the heap must decide nothing.</summary>
    public HeapGuard? Heap { get; init; }

    /// <summary>Creates a worker's instance of the state machine; null to use the replica's factory.</summary>
    public Func<IStateMachine>? Factory { get; init; }

    public TypedStateMachine CreateMachine(ReplicaContext replica, TypedState typed)
    {
        var machine = TypedStateMachine.Unwrap((Factory ?? replica.Factory)())!;
        machine.RequireDistinctFrom(typed.Machine);
        return machine;
    }
}
