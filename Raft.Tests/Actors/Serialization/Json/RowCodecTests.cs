using System.Net;
using System.Reflection;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Serialization.Json;
using Raft.Tables.Json;
using Raft.Tests.Actors.Serialization.Json.Generated;

namespace Raft.Tests.Actors.Serialization.Json;

/// <summary>Tests how rows and roots are written, read and found unchanged.</summary>
public sealed class RowCodecTests
{
    private enum Stage
    {
        Open,
    }

    private interface IMark;

    [Fact]
    public void Tables_of_a_root_are_neither_written_nor_compared()
    {
        var codec = RowCodec.OfRoot(typeof(Root));
        var root = new Root(new() { [1] = 1 }, 5) { Inherited = { [2] = 2 } };

        var json = codec.Write(root);

        Assert.Equal("""{"Count":5}""", Encoding.UTF8.GetString(json));
        Assert.Equal(5, ((Root)codec.Read(json)).Count);
        Assert.Null(codec.Rewrite(root, json));
    }

    [Theory]
    [InlineData("Old")]
    [InlineData("Inherited")]
    public void Collection_that_became_a_table_is_reported_and_not_skipped(string name)
    {
        var stored = Encoding.UTF8.GetBytes($$$"""{"{{{name}}}":{"1":1}}""");

        var failure = Assert.Throws<JsonException>(() => RowCodec.OfRoot(typeof(Root)).Read(stored));

        Assert.Contains($"'Root.{name}'", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Stored_name_of_a_table_is_its_property_or_its_payload_name()
    {
        var fields = typeof(Root).GetFields(BindingFlags.Instance | BindingFlags.NonPublic);

        Assert.Equal(["Count", "Exposed", "Old"], fields.Select(ValueModel.StoredNameOf).Order());
    }

    [Theory]
    [InlineData(typeof(Rows))]
    [InlineData(typeof(List<Rows>))]
    [InlineData(typeof(Box<Root>))]
    [InlineData(typeof(Box<Dictionary<int, Rows>>))]
    [InlineData(typeof(Recursive))]
    public void Nested_table_is_refused(Type type)
    {
        Assert.Contains("a table can only", Assert.Throws<NotSupportedException>(() => RowCodec.OfRoot(type)).Message);
        Assert.Throws<NotSupportedException>(() => RowCodec.Of(type));
    }

    [Fact]
    public void Table_in_a_result_is_refused_unless_it_is_declared_as_a_dictionary()
    {
        var codec = new PayloadCodec([typeof(Box<IDictionary<int, int>>)]);
        var rows = new Rows { [1] = 2 };

        var copy = (Box<IDictionary<int, int>>)codec.EncodeResult(new Box<IDictionary<int, int>>(rows)).Copy!;

        Assert.Equal(2, copy.Value[1]);
        Assert.Throws<RaftConfigurationException>(static () => new PayloadCodec([typeof(Box<Rows>)]));
    }

    [Theory]
    [InlineData(typeof(long), true)]
    [InlineData(typeof(string), true)]
    [InlineData(typeof(Box<ImmutableList<Either<Guid?, (int, Stage)>>>), true)]
    [InlineData(typeof(byte[]), false)]
    [InlineData(typeof(Box<IReadOnlyList<int>>), false)]
    [InlineData(typeof(Either<int, Cell>), false)]
    [InlineData(typeof(Box<IPEndPoint>), false)]
    [InlineData(typeof(IMark), false)]
    public void Type_is_immutable_only_if_none_of_its_values_can_change(Type type, bool isImmutable) =>
        Assert.Equal(isImmutable, ValueModel.Of(type).IsImmutable);

    [Theory]
    [InlineData(typeof(Box<Stage>), "7")]
    [InlineData(typeof(Box<Dictionary<Stage, int>>), """{"7":1}""")]
    [InlineData(typeof(Box<IMark>), """{"$type":"Newer"}""")]
    [InlineData(typeof(Box<Animal>), """{"$type":"Newer","Legs":4}""")]
    [InlineData(typeof(Box<Cell>), "\"text\"")]
    [InlineData(typeof(Box<Dictionary<Box<int>, Named>>), """[{"Name":"a"},{"Name":"b"}]""")]
    [InlineData(typeof(Box<Dictionary<int, Named>>), """[{"Name":"a"}]""")]
    public void Unreadable_row_is_reported_with_its_property_and_the_remedy(Type type, string value)
    {
        var stored = Encoding.UTF8.GetBytes($$"""{"Value":{{value}}}""");

        var failure = Assert.Throws<JsonException>(() => RowCodec.Of(type).Read(stored));

        Assert.Matches(@"'Box`1\.Value.*roll back.*Migrate", failure.Message);
    }

    [Fact]
    public void Undeclared_enum_value_is_neither_written_nor_overwritten()
    {
        var codec = RowCodec.Of(typeof(Stage));

        Assert.Throws<RoundTripException>(() => codec.Write((Stage)7));
        Assert.Throws<JsonException>(() => codec.Rewrite(Stage.Open, "7"u8));
    }

    [Theory]
    [InlineData("{}")]
    [InlineData("""{"Newer":1,"Value":[{"Value":1,"Newer":2}]}""")]
    public void Row_of_another_release_is_not_rewritten_after_a_mere_read(string json)
    {
        var codec = RowCodec.Of(typeof(Box<List<Cell>>));
        var stored = Encoding.UTF8.GetBytes(json);

        Assert.Null(codec.Rewrite(codec.Read(stored), stored));
    }

    [Fact]
    public void Change_that_Equals_overlooks_is_written()
    {
        var cell = new Cell();

        Assert.True(IsChange(1.0m, 1.00m));
        Assert.True(IsChange(new Uri("http://host/#a"), new Uri("http://host/#b")));
        Assert.Throws<RoundTripException>(() => IsChange<Cell[]>([cell, new()], [cell, cell]));

        static bool IsChange<T>(T before, T after) =>
            RowCodec.Of(typeof(T)).Rewrite(after!, RowCodec.Of(typeof(T)).Write(before!)) is not null;
    }

    [Theory]
    [InlineData("""{"a":1,"b":["x",null]}""", """{"a":-2.5e3,"b":["\":{\\",true]}""", true)]
    [InlineData("""{"a":1}""", """{"b":1}""", false)]
    [InlineData("""{"a" :1}""", """{"b" :1}""", false)]
    [InlineData("""{"a\",":1}""", """{"b\",":1}""", false)]
    [InlineData("""{"a":"\\","b":1}""", """{"a":"\\","c":1}""", false)]
    [InlineData("""{"a":{"b":1}}""", """{"a":null}""", false)]
    [InlineData("""{"a":1,"b":2}""", """{"a":1}""", false)]
    [InlineData("""{"$type":"x","a":1}""", """{"$type":"y","a":1}""", false)]
    [InlineData("""{"@nulls":["a"]}""", """{"@nulls":["b"]}""", false)]
    public void Structure_is_the_same_only_with_the_same_properties(string one, string other, bool isSame) =>
        Assert.Equal(isSame, JsonStructure.DifferOnlyInScalars(Encoding.UTF8.GetBytes(one), Encoding.UTF8.GetBytes(other)));

    [Theory]
    [InlineData("""{"Count":1,"Rate":0.5,"Text":""}""", 1, """{"Count":2,"Rate":0.5,"Text":""}""")]
    [InlineData("""{"Count":1,"Rate":0.5,"Text":"","Newer":1}""", 1, null)]
    [InlineData("""{"Count":1,"Rate":0.12345678901234,"Text":""}""", 0, null)]
    [InlineData("""{"Count":"1","Rate":"NaN","Text":""}""", 0, null)]
    public void Update_is_short_only_for_a_real_change_without_unknown_properties(string json, int change, string? expected)
    {
        var codec = RowCodec.Of(typeof(Tally));
        var stored = Encoding.UTF8.GetBytes(json);
        var row = (Tally)codec.Read(stored);
        var original = codec.Remember(row)!;

        row.Count += change;

        Assert.Equal(expected, codec.TryUpdate(row, original, stored) is { } updated ? Encoding.UTF8.GetString(updated) : null);
    }

    [Fact]
    public void Short_update_is_read_back_too()
    {
        var codec = RowCodec.Of(typeof(Tally));
        var stored = codec.Write(new Tally());

        Assert.Throws<RoundTripException>(() => codec.TryUpdate(new Tally { Text = "\uD800" }, new Tally(), stored));
    }

    private sealed class Tally
    {
        public int Count { get; set; }

        public float Rate { get; set; }

        public string Text { get; set; } = string.Empty;
    }

    private record struct Mark(int Count) : IMark;

    [JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
    private sealed record Box<T>(T Value);

    private sealed class Rows : Dictionary<int, int>, ITable;

    private abstract record RootBase
    {
        public Rows Inherited { get; } = [];
    }

    private sealed record Root([PayloadName("Old")] Rows Positional, int Count) : RootBase
    {
        private readonly Rows _exposed = [];

        public IReadOnlyDictionary<int, int> Exposed => _exposed;
    }

    private sealed record Recursive(Rows Rows, Recursive? Next);
}
