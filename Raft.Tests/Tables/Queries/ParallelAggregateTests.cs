using System.Globalization;
using System.Runtime.InteropServices;
using Raft.Simulation.Product;
using Raft.Tables.Queries;
using Raft.Tables.Rows;
using Raft.Tables.Tables;
using Numbers = Raft.Tests.Tables.Transactions.Scripted<Raft.Table<int, int>>;

namespace Raft.Tests.Tables.Queries;

/// <summary>Tests a query's parallel aggregate on real threads, and that the query's limits hold for its parts.</summary>
public sealed class ParallelAggregateTests : IDisposable
{
    private const int Rows = 1000;
    private const int RowsPerPart = 16;
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    private readonly MemoryRowStore _store = new();
    private readonly Numbers _numbers = new();
    private readonly IStoreView _view;

    // Two parts that wait here are on different threads.
    private readonly Barrier _meeting = new(2);

    public ParallelAggregateTests()
    {
        var command = _numbers.Begin(new Transaction(_store, new SchemaLevel(0, string.Empty)));
        Enumerable.Range(0, Rows).ToList().ForEach(key => _numbers.Data[key] = key);
        command.SaveTables();
        Array.ForEach(command.GetWrites(), row => _store.Put(row));
        _view = _store.TakeView();
    }

    public void Dispose()
    {
        _view.Dispose();
        _meeting.Dispose();
    }

    [Fact]
    public void Parts_run_at_once_see_one_state_and_are_combined_in_order()
    {
        var query = BeginQuery();
        var deleted = TableRows().Where(static (_, position) => position % 3 > 0).Select(static row => row.Copy()).ToList();
        deleted.ForEach(row => _store.Delete(row.KeySpan));
        var started = 0;

        var all = _numbers.Data.Reverse().AggregateInParallel(
            part =>
            {
                Assert.True(Interlocked.Increment(ref started) > 2 || _meeting.SignalAndWait(Timeout));
                Assert.Same(CultureInfo.InvariantCulture, CultureInfo.CurrentCulture);
                return part.Values.ToList();
            },
            static (left, right) => [.. left, .. right]);

        Assert.Equal(Enumerable.Range(0, Rows).Reverse(), all);
        Assert.Equal(Rows, query.RowsRead);
        Assert.Equal(0, Sum(_numbers.Data.From(5).Before(5)));
    }

    [Fact]
    public void State_is_refused_in_both_functions_whichever_thread_runs_them()
    {
        BeginQuery();
        var table = _numbers.Data;

        AssertRefused(() => table.Before(1).AggregateInParallel(_ => table[0], Math.Max));
        AssertRefused(() => table.AggregateInParallel(static _ => 0, (_, _) => _numbers.Data.Count));
        Assert.Equal(7, table[7]);

        static void AssertRefused(Func<int> aggregate) =>
            Assert.Contains("read only the part", Assert.Throws<InvalidOperationException>(() => aggregate()).Message);
    }

    [Fact]
    public void Exception_is_that_of_the_first_part_that_fails()
    {
        BeginQuery();

        var failure = Assert.Throws<FormatException>(() => _numbers.Data.AggregateInParallel<int>(
            part =>
            {
                Assert.True(_meeting.SignalAndWait(Timeout));
                throw new FormatException($"{part.Keys.First()}");
            },
            Math.Max));

        Assert.Equal("0", failure.Message);
    }

    [Fact]
    public void End_of_the_query_ends_the_parts_on_all_threads()
    {
        var query = BeginQuery();
        var refused = 0;

        Assert.Throws<InvalidOperationException>(() => _numbers.Data.AggregateInParallel<int>(
            part =>
            {
                Assert.True(_meeting.SignalAndWait(Timeout));
                query.End();
                var refusal = Assert.Throws<InvalidOperationException>(() => part.Values.Sum());
                Interlocked.Increment(ref refused);
                throw refusal;
            },
            Math.Max));

        Assert.Equal(2, refused);
    }

    [Theory]
    [InlineData(RowsPerPart / 4)]
    [InlineData(RowsPerPart * 4)]
    public void Limit_on_long_reads_holds_within_and_across_parts_even_if_its_exception_is_caught(int rows)
    {
        var query = BeginQuery();
        var shortage = new InsufficientMemoryException();
        var read = 0;
        query.Workers = query.Workers with { TryStart = static _ => false };
        query.LongReadCost = rows * 512;
        query.OnLongRead = reading => throw reading.Abort(shortage);

        _ = Record.Exception(() => _numbers.Data.AggregateInParallel(
            part => Record.Exception(() => part.Values.Count(_ => ++read > 0)), static (first, _) => first));

        Assert.Same(shortage, query.AbortCause);
        Assert.InRange(read, 1, rows);
    }

    [Fact]
    public void Damaged_row_aborts_the_query_even_if_its_exception_is_caught()
    {
        var query = BeginQuery();
        MemoryMarshal.AsMemory(TableRows()[Rows / 2].Value).Span[^1] ^= 1;

        _ = Record.Exception(() => _numbers.Data.AggregateInParallel(
            static part => Record.Exception(() => part.Values.Sum()), static (first, _) => first));

        Assert.IsType<StateDamagedException>(query.AbortCause);
    }

    [Fact]
    public void Spare_core_is_lent_to_one_thread_at_a_time()
    {
        var cores = new SpareCores(1);

        Assert.True(cores.TryStart(() => _meeting.SignalAndWait(Timeout)));
        var isLentTwice = cores.TryStart(static () => { });
        Assert.True(_meeting.SignalAndWait(Timeout));

        Assert.True(SpinWait.SpinUntil(() => cores.TryStart(static () => { }), Timeout));
        Assert.False(isLentTwice);
    }

    private static int Sum(RowRange<int, int, int> range) =>
        range.AggregateInParallel(static part => part.Values.Sum(), static (left, right) => left + right);

    private List<StoredRow> TableRows() =>
        StoreMemory.RowsOf(_store).FindAll(static row => RowKeys.KindOf(row.KeySpan) == RowKind.Table);

    private Transaction BeginQuery()
    {
        var query = _numbers.BeginRead(_view, indexes: null, hasServed: true);
        query.Workers = new ScanWorkers { RowsPerPart = RowsPerPart, TryStart = new SpareCores(1).TryStart };
        return query;
    }
}
