using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Raft.Actors.Serialization.Json;
using Raft.Tables.Json;
using Raft.Tests.Actors.Serialization.Json.Generated;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Serialization.Json;

/// <summary>Tests that an old release that changes a row keeps the properties of a new one, or refuses by name.</summary>
public sealed class CarryOverTests
{
    private static readonly RowCodec Old = RowCodec.Of(typeof(Row<OldLine>));
    private static readonly RowCodec New = RowCodec.Of(typeof(Row<NewLine>));

    private interface ILine
    {
        int Count { get; set; }
    }

    /// <summary>Each item is a count, followed by a note that only the new release knows.</summary>
    [Theory]
    [InlineData("1a 2b", "1 2 3", "1a 2b 3")]
    [InlineData("1a 2b", "3 1 2", "3 1a 2b")]
    [InlineData("1a 2b", "2", "2b")]
    [InlineData("1a 2b", "2 1", "2b 1a")]
    [InlineData("1a 2", "1 3", "1a 3")]
    [InlineData("1a 1b", "1 1 1", "1a 1b 1")]
    [InlineData("2c 1a 1b", "1 1", "1a 1b")]
    [InlineData("1a 1a", "1", "1a")]
    [InlineData("1a 2b", "1 3", null)]
    [InlineData("1a 2b", "2 2", null)]
    [InlineData("1 2b", "2 3", null)]
    [InlineData("1a 1b", "1", null)]
    [InlineData("1a 1", "1 2", null)]
    [InlineData("2b 1a", "1 2 1", null)]
    public void List_items_keep_their_data_unless_it_is_ambiguous_whose_it_is(string before, string after, string? expected)
    {
        var lines = before.Split(' ').Select(static item => new NewLine { Count = item[0] - '0', Note = item[1..] });
        var row = new Row<NewLine> { List = [.. lines] };

        if (expected is null)
        {
            AssertRefused(row, Replace);
            return;
        }

        Assert.Equal(expected, string.Join(' ', Change(row, Replace).List.Select(static line => $"{line.Count}{line.Note}")));

        void Replace(Row<OldLine> old) => old.List = [.. after.Split(' ').Select(item => new OldLine { Count = item[0] - '0' })];
    }

    [Fact]
    public void Loaded_object_keeps_its_data_when_it_moves_and_a_new_one_under_a_new_key_has_none()
    {
        var row = new Row<NewLine> { ByName = { ["a"] = new() { Note = "moved" }, ["b"] = new() { Note = "removed" } } };

        var changed = Change(row, static old =>
        {
            old.List.Add(old.ByName["a"]);
            old.ByName.Clear();
            old.ByName["c"] = new OldLine();
        });

        Assert.Equal(("moved", string.Empty), (changed.List[0].Note, changed.ByName["c"].Note));
    }

    [Fact]
    public void Equal_list_items_keep_their_own_data_when_they_change_in_place()
    {
        var row = new Row<NewLine> { List = [new() { Note = "a" }, new() { Note = "b" }] };

        var changed = Change(row, static old =>
        {
            old.List[0].Count++;
            old.List = [new(), old.List[1], old.List[0]];
        });

        Assert.Equal(["0", "0b", "1a"], changed.List.Select(static line => $"{line.Count}{line.Note}"));
    }

    [Theory]
    [InlineData(0, "OldLine.Retries")]
    [InlineData(3, null)]
    public void Stated_default_is_carried_with_its_property(int retries, string? unknown)
    {
        var stored = New.Write(new Row<NewLine> { ByName = { ["a"] = new() { Retries = retries } } });

        Assert.Equal(unknown, Old.FindUnknown(Rewrite(stored, static old => old.ByName["a"].Count++)));
    }

    [Fact]
    public void Removed_property_is_discarded_and_an_unknown_one_is_kept_exactly()
    {
        var json = RowCodec.Of(typeof(OldLine)).Rewrite(new OldLine(), """{"Count":1,"Gone":1,"New":[1.50,1e400,"<ä>"]}"""u8);

        Assert.Equal("""{"Count":0,"New":[1.50,1e400,"<ä>"]}""", Encoding.UTF8.GetString(json!));
    }

    [Fact]
    public void Data_of_a_derived_type_is_kept_and_without_its_schema_the_type_cannot_change()
    {
        var codec = RowCodec.Of(typeof(Step));
        var stored = """{"$type":"wait","@defaults":{"New":1},"Days":1,"New":0}"""u8.ToArray();

        var json = codec.Rewrite(new Wait(2), stored);

        Assert.Equal("""{"$type":"wait","@defaults":{"New":1},"Days":2,"New":0}""", Encoding.UTF8.GetString(json!));
        Assert.Contains("'Wait.New'", Assert.Throws<RoundTripException>(() => codec.Rewrite(new Stop(), stored)).Message);
        Assert.Equal(codec.Write(new Stop()), codec.Rewrite(new Stop(), """{"$type":"wait","Days":1,"New":0}"""u8));
    }

    [Fact]
    public void Data_within_a_shared_property_is_kept_when_the_derived_type_changes()
    {
        var stored = """{"a":{"$type":"wait","Days":1,"Line":{"Count":1,"New":5}}}"""u8;
        var steps = new Dictionary<string, IStaffed> { ["a"] = new StaffedStop(new OldLine { Count = 2 }) };

        var json = RowCodec.Of(steps.GetType()).Rewrite(steps, stored);

        Assert.Equal("""{"a":{"$type":"stop","Line":{"Count":2,"New":5}}}""", Encoding.UTF8.GetString(json!));
    }

    [Fact]
    public void Data_that_a_converter_skips_is_kept_while_its_value_is_unchanged()
    {
        var codec = RowCodec.Of(typeof(Plan));
        var stored = """{"Count":1,"Wait":{"Days":1,"New":5}}"""u8.ToArray();

        var json = codec.Rewrite(new Plan(2, new(1)), stored);

        Assert.Equal("""{"Count":2,"Wait":{"Days":1,"New":5}}""", Encoding.UTF8.GetString(json!));
        var refusal = Assert.Throws<RoundTripException>(() => codec.Rewrite(new Plan(1, new(2)), stored));
        Assert.Contains("'Wait.New'", refusal.Message);
    }

    /// <summary>The oracle is an object of the new release that receives the same edits, and is never serialized.</summary>
    [Fact]
    [Trait("Category", TestSeed.Category)]
    [Trait("Category", LongTest.Category)]
    public void Random_edits_by_two_releases_yield_what_the_new_release_alone_would()
    {
        var random = new Random(TestSeed.Value);
        for (var run = 0; run < 50; run++)
        {
            var expected = new Row<NewLine>();
            var stored = New.Write(expected);
            for (var step = 0; step < 60; step++)
            {
                var edit = new Edit(Kind: random.Next(12), Seed: random.Next());
                if (random.Next(2) == 0)
                {
                    edit.Apply(expected, NewLine.Random);
                    stored = New.Rewrite(expected, stored) ?? stored;
                    continue;
                }

                stored = Rewrite(stored, old => edit.Apply(old, static _ => new OldLine()));
                edit.Apply(expected, static _ => new NewLine());
                Assert.Equal(JsonSerializer.Serialize(expected.Observe()), JsonSerializer.Serialize(ReadNew(stored).Observe()));
            }
        }
    }

    private static Row<NewLine> ReadNew(byte[] stored) => (Row<NewLine>)New.Read(stored);

    private static Row<NewLine> Change(Row<NewLine> row, Action<Row<OldLine>> change) => ReadNew(Rewrite(New.Write(row), change));

    private static byte[] Rewrite(byte[] stored, Action<Row<OldLine>> change)
    {
        var row = (Row<OldLine>)Old.Read(stored);
        var origins = new RowMatcher();
        Old.AddOrigins(row, stored, origins);
        change(row);
        return Old.Rewrite(row, stored, origins) ?? stored;
    }

    private static void AssertRefused(Row<NewLine> row, Action<Row<OldLine>> change) =>
        Assert.Contains("'OldLine.Note'", Assert.Throws<RoundTripException>(() => Change(row, change)).Message);

    private sealed record Edit(int Kind, int Seed)
    {
        public void Apply<T>(Row<T> row, Func<Random, T> create)
            where T : class, ILine
        {
            var random = new Random(Seed);
            while (random.Next(4) == 0)
            {
                row = row.Nested ??= new();
            }

            var key = $"{random.Next(3)}";
            var index = random.Next(row.List.Count);
            var line = create(random);
            line.Count = Seed;
            Action? edit = Kind switch
            {
                0 => () => row.List.Add(line),
                1 => () => row.List.Insert(index, line),
                2 => row.List.Reverse,
                3 => () => row.ByName.TryAdd(key, line),
                4 => () => row.ByName.Remove(key),
                5 => () => row.ByPair.TryAdd((key, 1), line),
                6 => () => row.ByName.Values.Concat(row.ByPair.Values).ToList().ForEach(static one => one.Count++),
                7 => () => row.Set = row.Set.Add(line),
                8 => () => row.Cells = [new Cell { Value = Seed }],
                _ when row.List.Count == 0 => null,
                9 => () => row.List.RemoveAt(index),
                10 => () => row.List[index].Count++,
                _ => () => (row.Set, row.List) = (row.Set.Add(row.List[0]), row.List[1..]),
            };
            edit?.Invoke();
        }
    }

    private sealed class Row<T>
        where T : ILine
    {
        public List<T> List { get; set; } = [];

        public Dictionary<string, T> ByName { get; set; } = new(StringComparer.OrdinalIgnoreCase);

        public Dictionary<(string, int), T> ByPair { get; } = [];

        public ImmutableHashSet<T> Set { get; set; } = [];

        public Cell[] Cells { get; set; } = [];

        public Row<T>? Nested { get; set; }

        public object?[] Observe() =>
        [
            List, ByName.OrderBy(static one => one.Key), ByPair.Values, Set.OrderBy(static one => one.Count), Cells,
            Nested?.Observe(),
        ];
    }

    [RemovedProperty("Gone")]
    private sealed class OldLine : ILine
    {
        public int Count { get; set; }
    }

    private sealed class NewLine : ILine
    {
        public string Note { get; init; } = string.Empty;

        public int Count { get; set; }

        public int Retries { get; init; } = 3;

        public int? Limit { get; init; }

        public Cell[] Cells { get; init; } = [];

        public static NewLine Random(Random random) => new()
        {
            Note = new[] { string.Empty, "a", null! }[random.Next(3)],
            Retries = random.Next(2) * 3,
            Limit = random.Next(2) == 0 ? null : 0,
            Cells = [.. Enumerable.Repeat(new Cell { Value = random.Next() }, random.Next(2))],
        };
    }

    [JsonDerivedType(typeof(Wait), "wait")]
    [JsonDerivedType(typeof(Stop), "stop")]
    private abstract record Step;

    private sealed record Wait(int Days) : Step;

    private sealed record Stop : Step;

    [JsonDerivedType(typeof(StaffedWait), "wait")]
    [JsonDerivedType(typeof(StaffedStop), "stop")]
    private interface IStaffed;

    private sealed record StaffedWait(int Days, OldLine Line) : IStaffed;

    private sealed record StaffedStop(OldLine Line) : IStaffed;

    private sealed record Plan(int Count, [property: JsonConverter(typeof(WaitConverter))] Wait Wait);

    private sealed class WaitConverter : JsonConverter<Wait>
    {
        public override Wait? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            JsonSerializer.Deserialize<Wait>(ref reader);

        public override void Write(Utf8JsonWriter writer, Wait value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, value);
    }
}
