using Raft.Tables.Rows;
using Raft.TestKit;
using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Tables.Tables;

public sealed class TableTests
{
    private readonly ScriptedGroup _group = new(1, static () => new Depot());

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Table_and_index_match_a_sorted_dictionary_within_and_across_transactions(int seed)
    {
        var random = new Random(seed);
        var committed = new SortedDictionary<int, int>();
        for (var command = 0; command < 60; command++)
        {
            var model = new SortedDictionary<int, int>(committed);
            var throws = random.Next(4) == 0;
            var response = _group.Try((Depot depot) =>
            {
                for (var step = 0; step < 12; step++)
                {
                    ChangeBoth(depot, model, random);
                }

                _ = throws ? throw new FormatException("on purpose") : 0;
            });

            Assert.Equal(throws ? "on purpose" : null, (response as CommandFailed)?.Reason);
            committed = throws ? committed : model;
            Assert.IsType<ReadResult>(_group.TryRead((Depot depot) => AssertEqual(committed, depot)));
            Assert.Equal(committed.Count, _group.RowsOf(RowKind.Index).Count);
        }
    }

    [Fact]
    public void Ranges_select_by_bounds_parts_and_text()
    {
        Add(("Rome", 3), ("Oslo", 2), ("Rome", 1), ("Romeo", 0));

        Assert.Equal([1, 2], KeysOf(static depot => depot.Parcels.From(1).Before(3).Keys));
        Assert.Equal([2, 1], KeysOf(static depot => depot.Parcels.Reverse().From(1).Before(3).Keys));
        Assert.Equal([2, 0], KeysOf(static depot => depot.ByCity.Prefix("Rome").Keys));
        Assert.Equal([2, 0, 3], KeysOf(static depot => depot.ByCity.StartsWith("Rome").Keys));
        Assert.Equal([0], KeysOf(static depot => depot.ByCity.Prefix("Rome").From(("Rome", 2)).Keys));
        Assert.Equal([1], KeysOf(static depot => depot.ByCity[("Oslo", 2)].Keys));
        Assert.Empty(KeysOf(static depot => depot.ByLabel[null].Keys));
        Assert.Contains("does not begin with int;", _group.Fail(static (Depot depot) => depot.ByCity.Prefix(3)).Reason);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Pages_miss_no_row_although_the_cursors_row_is_removed(bool isReversed)
    {
        Add([.. Enumerable.Repeat(("Rome", 1), 6), ("Zug", 1)]);
        var keys = new List<int>();
        string? cursor = null;

        do
        {
            var page =
                _group.Get((Depot depot) => (isReversed ? depot.ByCity.Reverse() : depot.ByCity).Prefix("Rome").Page(cursor, 2));
            keys.AddRange(page.Rows.Select(static row => row.Key));
            cursor = page.Next;
            _group.Do((Depot depot) => depot.Parcels.Remove(page.Rows[^1].Key));
        }
        while (cursor is not null);

        Assert.Equal(isReversed ? [5, 4, 3, 2, 1, 0] : [0, 1, 2, 3, 4, 5], keys);
    }

    [Fact]
    public void Cursor_that_no_page_returned_is_refused()
    {
        Add(("Rome", 1), ("Zug", 1));
        var next = _group.Get(static (Depot depot) => depot.ByCity.Page(null, 1)).Next!;

        Assert.All(
            ["junk", "not a cursor!", next[..8], $"AAAA{next[4..]}"],
            cursor => Assert.Contains("malformed", _group.Fail((Depot depot) => depot.ByCity.Page(cursor, 1)).Reason));
    }

    [Fact]
    public void Unique_index_refuses_a_duplicate_but_allows_a_swap_and_many_nulls()
    {
        Add(("Rome", 1), ("Rome", 1), ("Rome", 1));
        _group.Do(static (Depot depot) => SetLabels(depot, "a", "b"));

        var failure = _group.Fail(static (Depot depot) => depot.Parcels[2].Label = "a");
        _group.Do(static (Depot depot) => SetLabels(depot, "b", "a"));

        Assert.Equal("System.Data.ConstraintException", failure.ExceptionType);
        Assert.Contains("two rows of Parcels would have the same value in the unique index by-label", failure.Reason);
        Assert.Equal([1, 0], KeysOf(static depot => depot.ByLabel.Keys));

        static void SetLabels(Depot depot, string first, string second)
        {
            depot.Parcels[0].Label = first;
            Assert.True(depot.ByLabel.Contains(first));
            depot.Parcels[1].Label = second;
        }
    }

    [Fact]
    public void Row_that_moves_ahead_in_the_index_being_read_is_visited_once()
    {
        Add(("Rome", 1), ("Rome", 2));

        _group.Do(static (Depot depot) =>
        {
            foreach (var parcel in depot.ByCity.Values.Take(10))
            {
                parcel.Weight += 10;
                _ = depot.ByCity.Contains(("saves the change", 0));
            }
        });

        Assert.Equal([11, 12], KeysOf(static depot => depot.Parcels.Values.Select(static parcel => parcel.Weight)));
    }

    [Fact]
    public void Object_under_two_keys_is_shared_only_until_its_command_ends()
    {
        Add(("Rome", 1));

        _group.Do(static (Depot depot) =>
        {
            depot.Parcels[1] = depot.Parcels[0];
            depot.Parcels[1].Weight = 2;
        });
        _group.Do(static (Depot depot) => depot.Parcels[1].Weight = 3);

        Assert.Equal((2, 3), _group.Get(static (Depot depot) => (depot.Parcels[0].Weight, depot.Parcels[1].Weight)));
    }

    [Fact]
    public void Query_changes_nothing()
    {
        Add(("Rome", 1));

        _group.Get(static (Depot depot) => depot.Data.Total = ++depot.Parcels[0].Weight);
        var removal = _group.TryRead(static (Depot depot) => depot.Parcels.Remove(0));

        Assert.Contains("a query tried to change the state", Assert.IsType<StateMachineFailed>(removal).Reason);
        Assert.Equal((0, 1), _group.Get(static (Depot depot) => (depot.Data.Total, depot.Parcels[0].Weight)));
    }

    [Fact]
    public void Use_that_would_lose_writes_is_refused()
    {
        Table<int, Parcel>? kept = null;
        _group.Do((Depot depot) => kept = depot.Parcels);

        Assert.Throws<InvalidOperationException>(() => kept!.Add(1, new Parcel()));
        Assert.Contains("replaced the table Parcels", _group.Fail(static (Depot depot) => depot.Data.Parcels = new()).Reason);
        Assert.Contains("replaced the table", _group.Fail(static (Depot depot) => depot.Data = new()).Reason);
    }

    [Fact]
    public void Tables_lazy_sequences_and_pages_can_be_results()
    {
        var group = new RaftTestGroup(1, static () => new Listing());

        Assert.Equal(["a", "b"], group.Read(new GetAll()).Keys);
        Assert.Equal([new Letter("1"), new Letter("2")], group.Read(new GetLazily()));
        Assert.Equal([new Letter("1"), new Letter("2")], group.Apply(new GetLazily()));
        Assert.Equal("b", Assert.Single(group.Read(new GetPage(group.Read(new GetPage(null)).Next)).Rows).Key);
    }

    private static void ChangeBoth(Depot depot, SortedDictionary<int, int> model, Random random)
    {
        var key = random.Next(-8, 8);
        var weight = random.Next(5);
        switch (random.Next(41) / 8)
        {
            case 0:
                Assert.Equal(model.TryAdd(key, weight), depot.Parcels.TryAdd(key, new Parcel { Weight = weight }));
                break;
            case 1:
                depot.Parcels[key] = new Parcel { Weight = model[key] = weight };
                break;
            case 2:
                Assert.Equal(model.Remove(key), depot.Parcels.Remove(key));
                break;
            case 3 when depot.Parcels.TryGetValue(key, out var parcel):
                parcel.Weight = model[key] = weight;
                break;
            case 4:
                AssertEqual(model, depot);
                break;
            case 5:
                model.Clear();
                depot.Parcels.Clear();
                break;
        }
    }

    private static void AssertEqual(SortedDictionary<int, int> model, Depot depot)
    {
        Assert.Equal(model.Count, depot.Parcels.Count);
        Assert.Equal([.. model], depot.Parcels.Select(static row => KeyValuePair.Create(row.Key, row.Value.Weight)));
        Assert.Equal(model.OrderBy(static row => row.Value).Select(static row => row.Key), depot.ByCity.Keys);
    }

    private List<int> KeysOf(Func<Depot, IEnumerable<int>> select) => _group.Get((Depot depot) => select(depot).ToList());

    private void Add(params (string City, int Weight)[] parcels) => _group.Do((Depot depot) =>
        Array.ForEach(
            parcels, one => depot.Parcels.Add(depot.Parcels.Count, new Parcel { City = one.City, Weight = one.Weight })));

    private sealed record GetAll : IRaftQuery<IReadOnlyDictionary<string, Letter>>;

    private sealed record GetLazily : IRaftQuery<IEnumerable<Letter>>, IRaftCommand<IEnumerable<Letter>>;

    private sealed record GetPage(string? Cursor) : IRaftQuery<RowPage<string, Letter>>;

    private sealed class Listing : TypedStateMachine<Table<string, Letter>>
    {
        public Listing()
            : base(new() { ["b"] = new("2"), ["a"] = new("1") })
        {
            Query<GetAll, IReadOnlyDictionary<string, Letter>>(_ => State);
            Query<GetLazily, IEnumerable<Letter>>(_ => State.Values);
            Command<GetLazily, IEnumerable<Letter>>(_ => State.Keys.Select(key => State[key]));
            Query<GetPage, RowPage<string, Letter>>(get => State.Page(get.Cursor, limit: 1));
        }
    }
}
