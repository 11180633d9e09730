using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Raft.Tables.Serving;
using Raft.Tables.Tables;

namespace Raft.Tables.Queries;

/// <summary>Where a replica's queries run.</summary>
internal sealed record QueryWorkers
{
    public static QueryWorkers OnThreads { get; } = new()
    {
        Start = static batch => QueryThread.Start(batch.Execute),
        MaxLongPerType = Math.Clamp(Environment.ProcessorCount / 2, 2, HandlerFaults.MaxHangingPerType / 2),
        Heap = HeapGuard.OfProcess,
    };

    /// <summary>Executes a batch, which may never end, without waiting for any earlier one.</summary>
    public Action<QueryBatch> Start { get; init; } = static batch => batch.Execute();

    /// <summary>How many queries of one type may read many rows at once. The other cores are left to commands.</summary>
    public int MaxLongPerType { get; init; } = 2;

    /// <summary>See <see cref="Transaction.LongReadCost"/>. About 3,000 small rows take a few milliseconds.</summary>
    public long LongReadCost { get; init; } = 2 * 1024 * 1024;

    /// <summary>Ends long queries when memory is short; null in virtual time, where the heap must decide nothing.</summary>
    public HeapGuard? Heap { get; init; }

    /// <summary>Creates a worker's instance of the state machine; null to use the replica's factory.</summary>
    public Func<IStateMachine>? Factory { get; init; }
}

/// <summary>
/// A thread that runs queries. A handler that hangs keeps its thread, which would use up a dispatcher or starve the thread pool.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The thread disposes its event.")]
internal sealed class QueryThread
{
    private const int MaxIdle = 32;

    private static readonly ConcurrentStack<QueryThread> Idle = new();

    private readonly AutoResetEvent _started = new(false);
    private Action? _work;

    private QueryThread() => new Thread(Loop) { IsBackground = true, Name = "raft-queries" }.UnsafeStart();

    public static void Start(Action work)
    {
        var thread = Idle.TryPop(out var idle) ? idle : new QueryThread();
        thread._work = work;
        thread._started.Set();
    }

    private void Loop()
    {
        RunNext();
        while (Idle.Count < MaxIdle)
        {
            Idle.Push(this);
            RunNext();
        }

        _started.Dispose();
    }

    private void RunNext()
    {
        _started.WaitOne();
        Interlocked.Exchange(ref _work, null)!.Invoke();
    }
}
