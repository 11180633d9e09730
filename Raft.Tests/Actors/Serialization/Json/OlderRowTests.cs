using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Raft.Actors.Serialization.Json;
using Raft.Tables.Json;

namespace Raft.Tests.Actors.Serialization.Json;

/// <summary>Tests rows that were stored before their type became stricter.</summary>
public sealed class OlderRowTests
{
    [Fact]
    public void Added_value_object_without_a_default_stays_missing_until_it_is_set()
    {
        var codec = RowCodec.Of(typeof(Order));
        var stored = """{"Count":1}"""u8;
        var order = (Order)codec.Read(stored);

        Assert.Null(codec.Rewrite(order, stored));
        Assert.Equal("""{"Count":2}"""u8, codec.Rewrite(order with { Count = 2 }, stored)!);
        Assert.Equal("""{"Count":1,"Customer":7}"""u8, codec.Rewrite(new Order(1, new CustomerId(7)), stored)!);
    }

    [Fact]
    public void Value_that_its_converter_rejects_is_refused_with_its_member()
    {
        var failure = Assert.Throws<RoundTripException>(() => RowCodec.Of(typeof(Tour)).Write(new Tour(1, [default])));

        Assert.Contains("uninitialized (at $.Customers)", failure.Message);
    }

    [Theory]
    [InlineData("Declared", """["a","A"]""")]
    [InlineData("Immutable", """{"a":1,"A":1}""")]
    [InlineData("Tours", """[{"Item1":1,"Newer":1},{"Item1":1,"Newer":2}]""")]
    public void Collection_that_would_merge_stored_items_is_unreadable(string name, string items)
    {
        var stored = Encoding.UTF8.GetBytes($$"""{"Owner":"ann","{{name}}":{{items}}}""");

        Assert.Contains($"Tags.{name}", Assert.Throws<JsonException>(() => RowCodec.Of(typeof(Tags)).Read(stored)).Message);
    }

    [Fact]
    public void Comparer_is_restored_although_the_constructor_validates()
    {
        var codec = RowCodec.Of(typeof(Tags));

        var tags = (Tags)codec.Read(codec.Write(new Tags("ann") { Declared = { "a" } }));

        Assert.False(tags.Declared.Add("A"));
    }

    [Fact]
    public void Constructor_that_would_change_a_stored_value_is_reported()
    {
        var codec = RowCodec.Of(typeof(List<Generated.Clamping>));
        var stored = """[{"Count":"1"},{"Count":-1}]"""u8.ToArray();

        Assert.Contains("[1].Count", Assert.Throws<JsonException>(() => codec.Rewrite(codec.Read(stored), stored)).Message);
    }

    [Theory]
    [InlineData("Limit", """{"Limit":null,"Labels":["A"],"Stock":{"A":1}}""")]
    [InlineData("Labels", """{"Limit":1,"Labels":["a"],"Stock":{"A":1}}""")]
    [InlineData("Stock", """{"Limit":1,"Labels":["A"],"Stock":{"a":1}}""")]
    public void Constructor_that_would_replace_a_null_an_item_or_a_key_is_reported(string name, string json)
    {
        var codec = RowCodec.Of(typeof(Normalizing));
        var stored = Encoding.UTF8.GetBytes(json);
        var row = codec.Read(stored);

        Assert.Contains($"Normalizing.{name}", Assert.Throws<JsonException>(() => codec.RequireUnalteredIn(row, stored)).Message);
    }

    private sealed class Normalizing(int? limit, IReadOnlyCollection<string> labels, Dictionary<string, int> stock)
    {
        public int? Limit { get; } = limit ?? 0;

        public IReadOnlyCollection<string> Labels { get; } = labels.Select(static one => one.ToUpperInvariant()).ToList();

        public Dictionary<string, int> Stock { get; } =
            stock.ToDictionary(static one => one.Key.ToUpperInvariant(), static one => one.Value);
    }

    [JsonConverter(typeof(CustomerIdConverter))]
    private readonly record struct CustomerId(int? Number)
    {
        public int Value => Number ?? throw new InvalidOperationException("uninitialized");

        public bool Equals(CustomerId other) => Value == other.Value;

        public override int GetHashCode() => Value;
    }

    private sealed record Order(int Count, CustomerId Customer);

    private sealed record Tour(int Day, CustomerId[] Customers);

    private sealed class Tags
    {
        public Tags(string owner)
        {
            ArgumentException.ThrowIfNullOrEmpty(owner);
            Owner = owner;
        }

        public string Owner { get; }

        public HashSet<string> Declared { get; } = new(StringComparer.OrdinalIgnoreCase);

        public ImmutableDictionary<string, int> Immutable { get; } =
            ImmutableDictionary.Create<string, int>(StringComparer.OrdinalIgnoreCase);

        public HashSet<ValueTuple<int>> Tours { get; } = [];
    }

    private sealed class CustomerIdConverter : JsonConverter<CustomerId>
    {
        public override CustomerId Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            new(reader.GetInt32());

        public override void Write(Utf8JsonWriter writer, CustomerId value, JsonSerializerOptions options) =>
            writer.WriteNumberValue(value.Value);
    }
}
