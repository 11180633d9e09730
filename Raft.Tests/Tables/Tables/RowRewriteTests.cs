using System.Text.Json;
using Raft.Tables.Formats;
using Raft.Tables.Releases;
using Raft.Tables.Rows;
using Raft.Tables.Tables;
using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Tables.Tables;

/// <summary>Tests that a backfill, an import or a loop can write stored rows again.</summary>
public sealed class RowRewriteTests
{
    [Fact]
    public void Row_that_is_too_large_with_a_new_index_is_a_finding()
    {
        var group = new ScriptedGroup(1, static () => new Scripted<Table<int, List<string>>>());
        group.Do<Scripted<Table<int, List<string>>>>(static posts => posts.Data[1] = LongTags(1000));
        var row = Assert.Single(group.RowsOf(RowKind.Table));
        var schema = new Posts().Schema;

        Assert.Contains("index entries", RowCheck.Run(schema, new RowTree(), row, 1 << 20).Finding, StringComparison.Ordinal);
        Assert.Null(RowCheck.Run(schema, new RowTree(), row, 2 << 20).Finding);
    }

    [Fact]
    public void Row_cannot_grow_beyond_what_an_import_can_write()
    {
        var group = new ScriptedGroup(1, static () => new Posts());
        group.Do<Posts>(static posts => posts.Data[1] = LongTags(750));

        var failed = group.Fail<Posts>(static posts => posts.Data[1] = LongTags(900));

        Assert.Contains("index entries", failed.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public void Loop_over_distinct_values_does_not_meet_those_that_it_adds()
    {
        var group = new ScriptedGroup(1, static () => new Posts());
        group.Do<Posts>(static posts => posts.Data[1] = ["a", "b"]);

        group.Do<Posts>(static posts =>
        {
            foreach (var tag in posts.ByTag.DistinctValues.Take(5))
            {
                posts.Data[1].Add($"{tag}-old");
            }
        });

        Assert.Equal("a b a-old b-old", group.Get<Posts, string>(static posts => string.Join(' ', posts.Data[1])));
    }

    [Fact]
    public void Row_whose_opaque_value_repeats_a_property_can_be_replaced()
    {
        var group = new ScriptedGroup(1, static () => new Scripted<Table<int, Hook>>());
        group.Do<Scripted<Table<int, Hook>>>(static hooks => hooks.Data[1] = new Hook(JsonElement.Parse("""{"a":1,"a":2}""")));

        Assert.Equal(RowEditOutcome.Written, Import(group, new RowEdit("State", "1", """{"Body":{"a":2}}"""u8.ToArray())));
    }

    [Fact]
    public void Exported_row_that_awaits_its_migration_is_unchanged()
    {
        var group = new ScriptedGroup(1, static () => new Scripted<Table<int, int>>());
        group.Do<Scripted<Table<int, int>>>(static euros =>
        {
            for (var key = 1; key <= 5000; key++)
            {
                euros.Data[key] = 5;
            }
        });
        var first = group.RowsOf(RowKind.Table)[0].Key.ToArray();
        group.Deploy(static () => new Cents());
        var machine = (TypedStateMachine)group.Leader.StateMachine!;
        group.RunUntil(() => machine.Rows.Store.Seek(first, SeekMode.At) is { } row && RowValue.Decode(row.Value).Version == 1);

        var outcome = Import(group, new RowEdit("State", "5000", "5"u8.ToArray()) { Version = 0, Expected = [] });

        Assert.Equal(0, RowValue.Decode(group.RowsOf(RowKind.Table)[^1].Value).Version);
        Assert.Equal(RowEditOutcome.Unchanged, outcome);
    }

    private static List<string> LongTags(int count) => [.. Enumerable.Range(0, count).Select(static n => $"{n}".PadRight(400))];

    private static RowEditOutcome Import(ScriptedGroup group, RowEdit edit)
    {
        var applied = Assert.IsType<Applied>(group.Ask(new Apply(RowEditFormat.Write([edit], RowEditOptions.None))));
        return (RowEditOutcome)DataFormat.BytesOf(applied.Result)[0];
    }

    internal sealed record Hook(JsonElement Body);

    private sealed class Posts : Scripted<Table<int, List<string>>>
    {
        public Posts() => ByTag = IndexMany(static all => all, "by-tag", static tags => tags);

        public TableIndex<string, int, List<string>> ByTag { get; }
    }

    private sealed class Cents : Scripted<Table<int, long>>
    {
        public Cents() => Migrate(static all => all, 1, static (int euros) => 100L * euros, static cents => (int)(cents / 100));
    }
}
