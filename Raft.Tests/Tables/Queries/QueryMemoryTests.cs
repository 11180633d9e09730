using System.Runtime.CompilerServices;
using Raft.Tables;
using Raft.Tables.Queries;
using Raft.Tables.Rows;
using Raft.Tests.Infrastructure;
using Raft.Tests.Tables.Transactions;
using Numbers = Raft.Tests.Tables.Transactions.Scripted<Raft.Table<int, int>>;

namespace Raft.Tests.Tables.Queries;

/// <summary>Tests that what queries hold is bounded, and that only they fail at that bound.</summary>
[Collection(NonParallelTests.Name)]
public sealed class QueryMemoryTests
{
    private const int Limit = 100;

    [Fact]
    public void Query_that_keeps_its_rows_fails_and_one_that_drops_them_does_not()
    {
        var kept = new List<int>();
        var garbage = 0;
        var heap = new HeapGuard(Limit, collects => kept.Count + (garbage = collects ? 0 : garbage));
        var group = Start(new QueryWorkers { Heap = heap, LongReadCost = 2000 });

        Assert.Equal(500, group.Get((Numbers numbers) => numbers.Data.Values.Count(_ => ++garbage > 0)));
        var response = group.TryRead<Numbers>(numbers => Record.Exception(() => kept.AddRange(numbers.Data.Values)));

        Assert.Contains("read through an index", Assert.IsAssignableFrom<RaftFailure>(response).Message);
        Assert.InRange(kept.Count, Limit / 2, Limit);
        Assert.Equal(7, group.Get(static (Numbers numbers) => numbers.Data[7]));
        group.Do(static (Numbers numbers) => Assert.True(numbers.Data.Values.Sum() > Limit));
    }

    [Fact]
    public void Query_whose_state_is_replaced_is_ended()
    {
        var group = Start(new QueryWorkers { Start = static _ => { } });
        var read = new Read(new ReadScript(0)) { Timeout = TimeSpan.FromMinutes(10) };
        object? response = null;
        group.Group.Ask(group.Leader, read, received => response = received);

        group.Restore(group.BackUp());

        Assert.IsType<Unavailable>(response);
    }

    [Fact]
    public void Closed_view_does_not_keep_its_store_in_memory()
    {
        var (store, view) = OpenView();

        view.Dispose();
        GC.Collect();

        Assert.False(store.IsAlive);
        GC.KeepAlive(view);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static (WeakReference Store, IStoreView View) OpenView()
    {
        var store = new MemoryRowStore();
        return (new WeakReference(store), store.TakeView());
    }

    private static ScriptedGroup Start(QueryWorkers workers)
    {
        var layer = new TypedLayer { Queries = workers };
        var group = new ScriptedGroup(1, static () => new Numbers(), environment => environment with { Layer = layer });
        group.Do(static (Numbers numbers) => Enumerable.Range(0, 500).ToList().ForEach(key => numbers.Data[key] = key));
        return group;
    }
}
