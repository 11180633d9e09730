using Raft.Tables.Rows;
using Raft.Tables.Tables;
using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Tables.Tables;

/// <summary>Tests cursors, and the cost of loops. <see cref="GeneratedHandlerTests"/> tests which rows a loop meets.</summary>
public sealed class EnumerationTests
{
    private const int Count = 400;

    [Fact]
    public void Lookups_in_a_loop_see_changes_of_old_objects_without_indexing_all_again()
    {
        var calls = 0;
        var yard = new Yard(crate =>
        {
            calls++;
            return crate.Rank;
        });
        Store(yard);
        Begin(yard, yard.Rows.Store);

        foreach (var (key, crate) in yard.Data.ToList())
        {
            crate.Rank = -1;
            Assert.Equal([key], yard.ByRank[-1].Keys);
            crate.Rank = key;
        }

        Assert.InRange(calls, Count, 15 * Count);
    }

    [Fact]
    public void Lookup_sees_that_a_change_was_undone_after_another_index_had_saved_it()
    {
        var yard = new Yard();
        Store(yard);
        Begin(yard, yard.Rows.Store);
        var crates = yard.Data.Values.ToList();
        Assert.All(crates, crate => Assert.True(yard.ByRank.Contains(crate.Rank)));

        crates[0].Rank = -1;
        crates[0].Bins[0].Load = 1;
        Assert.True(yard.ByWeight.Contains(1));
        crates[0].Rank = 0;

        Assert.True(yard.ByRank.Contains(0));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void Removing_the_first_row_repeatedly_is_linear_behind_pending_removals(bool usesIndex, bool isReversed)
    {
        var yard = new Yard();
        Store(yard);
        var store = new CountingReader(yard.Rows.Store);
        var pending = new RowTree();

        foreach (var remaining in new[] { Count / 2, 0 })
        {
            var transaction = Begin(yard, new RowOverlay(pending, store));
            RowRange<int, int, Crate> range = usesIndex ? yard.ByWeight : yard.Data;
            while (yard.Data.Count > remaining)
            {
                Assert.True(yard.Data.Remove((isReversed ? range.Reverse() : range).Keys.First()));
            }

            Array.ForEach(transaction.GetWrites(), write => pending.Put(write));
        }

        Assert.InRange(store.Seeks, Count, 20 * Count);
    }

    [Fact]
    public void Cursor_of_another_range_is_refused_but_the_end_may_move()
    {
        var yard = new Yard();
        Store(yard);
        Begin(yard, yard.Rows.Store);
        var cursor = yard.ByRank.From(5).Before(20).Page(null, 3).Next;
        Func<string?, int, RowPage<int, Crate>>[] others =
        [
            yard.Data.From(5).Page, yard.ByWeight.From(5).Page, yard.ByRank.From(5).Reverse().Page, yard.ByRank.Page,
            yard.ByRank.From(6).Page, yard.ByRank[5].Page,
        ];

        Assert.All(
            others,
            page => Assert.Contains("another range", Assert.Throws<InvalidCursorException>(() => page(cursor, 1)).Message));
        Assert.Equal(8, yard.ByRank.From(5).Before(30).Page(cursor, 1).Rows[0].Key);
    }

    [Fact]
    public void Cursor_survives_a_deploy_unless_the_text_of_its_index_changes()
    {
        var group = new ScriptedGroup(1, static () => new Yard());
        group.Do<Yard>(Fill);
        var cursor = group.Get(static (Yard yard) => yard.ByWeight.Page(null, 3).Next);

        group.Deploy(static () => new Yard());
        Assert.Equal(3, group.Get((Yard yard) => yard.ByWeight.Page(cursor, 1).Rows[0].Key));
        group.Deploy(static () => new HeaviestFirst());
        group.Advance(seconds: 5);
        Assert.Contains("another range", group.Fail((HeaviestFirst yard) => yard.ByWeight.Page(cursor, 1)).Reason);
    }

    [Theory]
    [InlineData(-1)]
    [InlineData(0)]
    [InlineData(7)]
    public void Cursor_is_refused_once_code_that_its_index_calls_has_moved_any_row(int moved)
    {
        var group = new ScriptedGroup(3, static () => new Ranked<int>(moved: -1));
        group.Do(static (Ranked<int> before) => Enumerable.Range(0, 9).ToList().ForEach(key => before.Data[key] = key));
        var cursor = group.Get(static (Ranked<int> before) => before.ByRank.Page(null, 3).Next);

        group.Deploy(() => new Ranked<long>(moved));
        group.Advance(seconds: 10);
        var next = group.Get(static (Ranked<long> after) => after.ByRank.Page(null, 3).Next);
        group.Deploy(() => new Ranked<string>(moved));
        group.Advance(seconds: 10);

        Assert.Equal(moved < 0, group.TryRead((Ranked<string> last) => last.ByRank.Page(cursor, 1)) is ReadResult);
        Assert.IsType<ReadResult>(group.TryRead((Ranked<string> last) => last.ByRank.Page(next, 1)));
    }

    private static Transaction Begin(Yard yard, IRowReader rows) => yard.Begin(new Transaction(rows, new SchemaLevel(0, "test")));

    private static void Fill(Yard yard)
    {
        for (var key = 0; key < Count; key++)
        {
            yard.Data.Add(key, new Crate { Rank = key });
        }
    }

    private static void Store(Yard yard)
    {
        var transaction = Begin(yard, yard.Rows.Store);
        Fill(yard);
        yard.Schema.Save(transaction);
        yard.Commit(transaction.GetWrites());
    }

    private sealed class HeaviestFirst : Scripted<Table<int, Crate>>
    {
        public HeaviestFirst() => ByWeight = Index(static crates => crates, "by-weight", static crate => -crate.Weight);

        public TableIndex<int, int, Crate> ByWeight { get; }
    }

    private sealed class CountingReader(IRowReader rows) : IRowReader
    {
        public int Seeks { get; private set; }

        public StoredRow? Seek(ReadOnlySpan<byte> key, SeekMode mode)
        {
            Seeks++;
            return rows.Seek(key, mode);
        }
    }

    /// <summary>Each type argument is another build, with the same text of its index.</summary>
    private sealed class Ranked<TBuild> : Scripted<Table<int, int>>
    {
        public Ranked(int moved) => ByRank = Index(static all => all, "by-rank", rank => rank == moved ? -100 : rank);

        public TableIndex<int, int, int> ByRank { get; }
    }
}
