using System.Collections.ObjectModel;
using System.Text;
using System.Text.Json.Serialization;
using Raft.Actors.Serialization.Json;

namespace Raft.Tests.Actors.Serialization.Json;

/// <summary>Tests the stored names of members, and the values of missing ones, in rows and in messages.</summary>
public sealed class StoredMembersTests
{
    private static readonly JsonContract[] Contracts = [JsonContract.States, JsonContract.Payloads];

    private enum Speed
    {
        Slow,
        Fast,
    }

    [Theory]
    [InlineData(typeof(Basket), """{"Items":[1]}""")]
    [InlineData(typeof(PassedBasket), """{"Items":[1]}""")]
    [InlineData(typeof(ViewedBasket), """{"items":[1]}""")]
    [InlineData(typeof(Product), """{"Price":5}""")]
    [InlineData(typeof(PassedProduct), """{"Cost":5}""")]
    [InlineData(typeof(Converting), """{"_price":500}""")]
    public void Included_field_has_the_name_of_the_property_that_shows_its_value(Type type, string json) =>
        Assert.All(Contracts, contract => Assert.Equal(json, Rewrite(contract, type, json)));

    [Theory]
    [InlineData(typeof(Line), """ "Price":0,"Count":1,"Speed":1}""")]
    [InlineData(typeof(Initialized), """ "Count":1,"Unit":"EUR"}""")]
    [InlineData(typeof(Parsed), """ "Length":0}""")]
    [InlineData(typeof(Member), """ "IsActive":true}""")]
    [InlineData(typeof(Declared), """ "Count":2,"Rate":1.50,"Speed":1,"Tags":["a"]}""")]
    public void Missing_property_has_the_value_that_the_code_declares_at_any_depth(Type type, string expected)
    {
        var derived = JsonContract.NameOf(typeof(Held<>).MakeGenericType(type));
        (Type Type, string Json)[] holders =
        [
            (type, "{}"),
            (type.MakeArrayType(), "[{}]"),
            (typeof(Dictionary<,>).MakeGenericType(typeof(string), type), """{"a":{}}"""),
            (typeof(Dictionary<,>).MakeGenericType(typeof((int, int)), type), """[{"Key":{},"Value":{}}]"""),
            (typeof(Holder<>).MakeGenericType(type), $$$"""{"$type":"{{{derived}}}","Value":{}}"""),
        ];

        foreach (var contract in Contracts)
        {
            Assert.All(holders, holder => Assert.Contains(expected.Trim(), Rewrite(contract, holder.Type, holder.Json)));
        }
    }

    [Fact]
    public void Stored_zero_is_not_taken_for_a_missing_value()
    {
        Assert.Equal(0, ((Line)JsonContract.States.Read("""{"Count":0}"""u8, typeof(Line))).Count);
        Assert.Equal(0, ((Declared)JsonContract.States.Read("""{"Count":0}"""u8, typeof(Declared))).Count);
    }

    private static string Rewrite(JsonContract contract, Type type, string json)
    {
        contract.Require(type);
        return Encoding.UTF8.GetString(contract.WriteVerified(contract.Read(Encoding.UTF8.GetBytes(json), type), type));
    }

    private abstract record Holder<T>;

    private sealed record Held<T>(T Value) : Holder<T>;

    private readonly record struct Line(int Price, int Count = 1, Speed? Speed = StoredMembersTests.Speed.Fast);

    private readonly record struct Initialized(int Count = 1)
    {
        public string Unit { get; init; } = "EUR";
    }

    private readonly struct Parsed(ReadOnlySpan<char> text)
    {
        public int Length { get; } = text.Length;
    }

    private sealed class Member
    {
        public Member(bool isActive = true) => IsActive = isActive;

        private Member()
        {
        }

        public bool IsActive { get; private set; }
    }

    private sealed record Declared(
        [MissingValue(2)] int Count, [MissingValue("1.50")] decimal Rate, [MissingValue(Speed.Fast)] Speed Speed)
    {
        [MissingValue(Json = """["a"]""")]
        public List<string> Tags { get; init; } = [];
    }

    private sealed class Basket
    {
        [JsonInclude]
        private readonly List<int> _items = [];

        public IReadOnlyList<int> Items => _items;
    }

    private sealed class PassedBasket(IReadOnlyList<int> items)
    {
        [JsonInclude]
        private readonly List<int> _items = [.. items];

        public IReadOnlyList<int> Items => _items;
    }

    private sealed class ViewedBasket
    {
        [JsonInclude]
        private readonly List<int> _items = [];

        [JsonPropertyName("items")]
        public ReadOnlyCollection<int> Items => _items.AsReadOnly();
    }

    private sealed class Product
    {
        [field: JsonInclude]
        public int Price { get; set => field = Math.Abs(value); }
    }

    private sealed class PassedProduct(int price)
    {
        [JsonInclude]
        private readonly int _price = price > 0 ? price : throw new ArgumentOutOfRangeException(nameof(price));

        [PayloadName("Cost")]
        public int Price => _price;
    }

    private sealed class Converting
    {
        [JsonInclude]
        private long _price;

        public decimal Price
        {
            get => _price / 100m;
            set => _price = (long)(value * 100);
        }
    }
}
