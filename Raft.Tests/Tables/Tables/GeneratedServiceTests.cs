using System.Text;
using Raft.Tables.Formats;
using Raft.Tables.Json;
using Raft.Tables.Rows;
using Raft.Tables.Tables;
using Raft.Tables.Transactions;
using Raft.TestKit;
using Raft.TestKit.Groups;
using Raft.Tests.Infrastructure;
using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Tables.Tables;

/// <summary>Mixes random handlers with keys, repeats and operators' writes, and compares a followed range with a model.</summary>
public sealed class GeneratedServiceTests
{
    private const int FirstKey = 3;
    private const int EndKey = 12;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [Trait("Category", LongTest.Category)]
    public async Task Followed_range_matches_the_model_through_repeats_imports_and_restores(int seed)
    {
        var random = new Random(seed);
        var group = new ScriptedGroup(1, static () => new Yard(hasLoads: true));
        var model = new Dictionary<int, Crate>();
        var clock = TimeSpan.Zero;
        var client = new TestClient((request, _) => group.Ask(request), () => clock += TimeSpan.FromSeconds(1), release: null);
        await using var updates = client
            .FollowAsync<int, Crate>("State", static rows => rows.From(FirstKey).Before(EndKey).Reverse())
            .GetAsyncEnumerator();
        Assert.True(await updates.MoveNextAsync());
        var backup = (Bytes: group.BackUp(), Model: model);
        var mirror = new Dictionary<int, Crate>();
        for (var step = 0; step < 60; step++)
        {
            switch (random.Next(8))
            {
                case 0:
                    backup = (group.BackUp(), model);
                    break;
                case 1:
                    group.Restore(backup.Bytes);
                    model = backup.Model;
                    break;
                case 2 or 3:
                    model = RunTwice(group, model, random, $"{step}");
                    break;
                default:
                    model = Import(group, model, random);
                    break;
            }

            group.Do<Yard>(yard => new RandomHandler(yard, model, random).CompareAll());
            var expected = Show(model.Where(static row => row.Key is >= FirstKey and < EndKey).OrderBy(static row => -row.Key));
            if (expected != Show(updates.Current.Rows))
            {
                Assert.True(await updates.MoveNextAsync());
                Apply(updates.Current.Changes, mirror);
                Assert.Equal(expected, Show(updates.Current.Rows));
                Assert.Equal(expected, Show(mirror.OrderBy(static row => -row.Key)));
            }
        }
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Followed_table_shows_its_initial_rows_until_a_command_removes_them()
    {
        var group = new RaftTestGroup(1, static () => new Scripted<Table<int, string>>(new() { [1] = "initial" }));
        await using var updates = group.Client().FollowAsync<int, string>("State").GetAsyncEnumerator();
        await updates.MoveNextAsync();
        var first = updates.Current;

        group.Apply(Scripts.Command<Scripted<Table<int, string>>>(static (notes, _) => $"{notes.Data.Remove(1)}"));
        await updates.MoveNextAsync();

        Assert.Equal("initial", first.Rows[1]);
        Assert.True(Assert.Single(updates.Current.Changes).IsRemoved);
    }

    [Fact]
    public async Task First_update_is_one_state_although_all_rows_change_between_its_pages()
    {
        var group = new ScriptedGroup(1, static () => new Depot());
        var generation = 0;
        var client = new TestClient(ChangeAndAsk, static () => TimeSpan.Zero, release: null);

        var update = await client.FollowAsync<string, string>("Notes").FirstAsync();

        Assert.Equal(["a", "b", "c"], update.Rows.Keys);
        Assert.Single(update.Rows.Values.Select(static note => note.TrimEnd()).Distinct());

        object ChangeAndAsk(IRaftRequest request, TimeSpan timeout)
        {
            if (request is Read)
            {
                var note = $"{++generation}".PadRight(TablePage.MaxBytes);
                group.Do<Depot>(depot => Array.ForEach(["a", "b", "c"], key => depot.Data.Notes[key] = note));
            }

            return group.Ask(request);
        }
    }

    [Fact]
    public void Unique_index_of_several_values_refuses_a_shared_value_and_too_many()
    {
        var group = new ScriptedGroup(1, static () => new Aliases());
        group.Do<Aliases>(static aliases => aliases.Data[1] = ["a", "b", "a", null]);

        var shared = group.Fail<Aliases>(static aliases => aliases.Data[2] = ["c", "b"]);
        var tooMany = group.Fail<Aliases>(static aliases => aliases.Data[2] = [.. Enumerable.Repeat("c", 1001)]);

        Assert.Equal(2, group.RowsOf(RowKind.Index).Count);
        Assert.Equal("System.Data.ConstraintException", shared.ExceptionType);
        Assert.Contains("more than 1000 values", tooMany.Reason, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"Weight":"heavy"}""", "Weight")]
    [InlineData("""{"weight":5}""", "--keep-unknown")]
    [InlineData("""{"Label":"taken"}""", "unique index")]
    [InlineData("[1]", "does not fit 'Parcel'")]
    public void Import_refuses_a_value_that_the_leader_would_misread(string json, string reason)
    {
        var group = new ScriptedGroup(1, static () => new Depot());
        group.Do<Depot>(static depot => depot.Parcels[1] = new Parcel { Label = "taken" });
        var import = new Apply(RowEditFormat.Write([new("Parcels", "2", Encoding.UTF8.GetBytes(json))], RowEditOptions.None));

        Assert.Contains(reason, ((RaftFailure)group.Ask(import)).Message, StringComparison.Ordinal);
        var restricted = Assert.IsType<InvalidRequest>(group.Ask(import with { IsRestricted = true }));
        Assert.Contains("operate", restricted.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public void Import_keeps_the_row_of_another_release_as_it_is()
    {
        var group = new ScriptedGroup(1, static () => new Depot());
        var json = """{"City":"Rome","Later":1.50}"""u8.ToArray();

        group.Ask(new Apply(RowEditFormat.Write([new("Parcels", "2", json) { Version = 0 }], RowEditOptions.KeepUnknown)));

        Assert.Equal(json, RowValue.Decode(Assert.Single(group.RowsOf(RowKind.Table)).Value).Json.ToArray());
    }

    [Fact]
    public void Import_migrates_an_older_row()
    {
        var group = new ScriptedGroup(1, static () => new Cents());
        group.Advance(seconds: 10);
        RowEdit[] edits =
            [new("State", "1", "5"u8.ToArray()) { Version = 0 }, new("State", "2", "700"u8.ToArray()) { Version = 1 }];

        Assert.IsType<Applied>(group.Ask(new Apply(RowEditFormat.Write(edits, RowEditOptions.None))));

        Assert.Equal([500L, 700L], group.Get<Cents, long[]>(static cents => [.. cents.Data.Values]));
    }

    [Fact]
    public void Row_without_a_version_is_refused_once_its_table_has_a_migration()
    {
        var group = new ScriptedGroup(1, static () => new Cents());
        group.Advance(seconds: 10);

        var response = group.Ask(new Apply(RowEditFormat.Write([new("State", "1", "5"u8.ToArray())], RowEditOptions.None)));

        Assert.Matches("--row-version.* 1 ", Assert.IsType<InvalidRequest>(response).Reason);
        Assert.Empty(group.Get<Cents, long[]>(static cents => [.. cents.Data.Values]));
        Assert.IsType<Applied>(group.Ask(new Apply(RowEditFormat.Write([new("State", "1", default)], RowEditOptions.None))));
    }

    private static string Show(IEnumerable<KeyValuePair<int, Crate>> rows) => string.Join('\n', rows);

    private static byte[] Serialize(Crate? crate) => crate is null ? [] : RowCodec.Of(typeof(Crate)).Write(crate);

    private static void Apply(IEnumerable<Change<int, Crate>> changes, Dictionary<int, Crate> rows)
    {
        foreach (var change in changes)
        {
            rows.Remove(change.Key);
            if (change.Value is { } crate)
            {
                rows.Add(change.Key, crate);
            }
        }
    }

    private static Dictionary<int, Crate> RunTwice(ScriptedGroup group, Dictionary<int, Crate> model, Random random, string key)
    {
        var runs = new List<Dictionary<int, Crate>>();
        var command = new Apply(Scripts.Command<Yard>((yard, _) =>
        {
            runs.Add(new RandomHandler(yard, model, random).Run());
            return null;
        }));
        var keyed = command with { IdempotencyKey = key };
        Assert.All(group.AskTogether(keyed, keyed), static response => Assert.IsType<Applied>(response));
        return Assert.Single(runs);
    }

    private static Dictionary<int, Crate> Import(ScriptedGroup group, Dictionary<int, Crate> model, Random random)
    {
        var next = new Dictionary<int, Crate>(model);
        var edits = new List<RowEdit>();
        while (random.Next(6) > 0)
        {
            var key = random.Next(16);
            var crate = random.Next(3) == 0 ? null : new Crate { Rank = random.Next(4), Bins = [new(), new() { Load = 2 }] };
            var expected = next.GetValueOrDefault(random.Next(2) == 0 ? key : random.Next(16));
            edits.Add(new RowEdit("State", $"{key}", Serialize(crate)) { Expected = RowEdit.Hash(Serialize(expected)) });
            if ($"{expected}" == $"{next.GetValueOrDefault(key)}")
            {
                Apply([new(key, crate, crate is null, 0)], next);
            }
        }

        var options = random.Next(4) == 0 ? RowEditOptions.DryRun : RowEditOptions.None;
        Assert.IsType<Applied>(group.Ask(new Apply(RowEditFormat.Write(edits, options))));
        return options == RowEditOptions.DryRun ? model : next;
    }

    private sealed class Aliases : Scripted<Table<int, List<string?>>>
    {
        public Aliases() => IndexMany(static all => all, "alias", static names => names, unique: true);
    }

    private sealed class Cents : Scripted<Table<int, long>>
    {
        public Cents() => Migrate(static all => all, 1, static (int euros) => 100L * euros, static cents => (int)(cents / 100));
    }
}
