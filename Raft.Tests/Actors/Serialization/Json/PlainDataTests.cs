using System.Collections;
using System.Collections.ObjectModel;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.FSharp.Collections;
using Microsoft.FSharp.Core;
using Raft;
using Raft.Actors.Protocol.Payloads;
using Raft.Tables.Json;
using Raft.Tests.Actors.Serialization.Json;
using Raft.Tests.Actors.Serialization.Json.Generated;

[assembly: NotStoredMember(typeof(PlainDataTests.Entity<>), "_events")]

namespace Raft.Tests.Actors.Serialization.Json;

/// <summary>Tests that a type which is not plain data is refused at startup, wherever it is nested.</summary>
public sealed class PlainDataTests
{
    // Each is closed over the type under test.
    private static readonly Type[] Holders =
    [
        typeof(Box<>), typeof(List<>), typeof(ImmutableArray<>), typeof(IReadOnlySet<>), typeof(Tuple<>), typeof(Stack<>),
        typeof(Keyed<>), typeof(Choice<>), typeof(Included<>),
    ];

    [Theory]
    [InlineData(typeof(Secretive<int>), "'Secretive<Int32>._secret' is a private field; add [JsonInclude] to store it")]
    [InlineData(typeof(Rounding), "'Rounding.Price' has hand-written accessors; add [field: JsonInclude]")]
    [InlineData(typeof(Caching), "'Caching.Total' has hand-written accessors")]
    [InlineData(typeof(Capturing), "'Capturing.Count' is a constructor parameter")]
    [InlineData(typeof(Inheriting), "'Rounding.Price' has hand-written accessors")]
    [InlineData(typeof(Internal), "'Internal.Count' is not public; add [JsonInclude]")]
    [InlineData(typeof(Unit), "static instances, such as 'Units.Metre' and 'Units.Second'")]
    [InlineData(typeof(Team), "static instances, such as 'Team.Red' and 'Team.Blue'")]
    [InlineData(typeof(Stage), "static instances, such as 'Stage.Open' and 'Stage.Closed'")]
    [InlineData(typeof(Shelf), "'Shelf.View' is a view of the collection in 'Items'")]
    [InlineData(typeof(Store), "'Store.Names' is a view of the collection in 'Stock'")]
    [InlineData(typeof(ILookup<int, int>), "it is no standard collection")]
    [InlineData(typeof(IGrouping<int, int>), "it is no standard collection")]
    [InlineData(typeof(BitArray), "it is no standard collection")]
    [InlineData(typeof(FSharpChoice<int, string>), "has no JSON form")]
    [InlineData(typeof(FSharpMap<Tuple<int, int>, int>), "the keys of an F# map must be")]
    [InlineData(typeof(IActorRef), "store its path as a string")]
    [InlineData(typeof(Misdeclared), "the [MissingValue] of 'Count', many, is no Int32")]
    [InlineData(typeof(Basket), "it is no standard collection; use a List<T>")]
    [InlineData(typeof(BigInteger), "write a class MyConverter : JsonConverter<BigInteger>")]
    [InlineData(typeof(Lazy<int>), "that type has no JSON form")]
    [InlineData(typeof(int[,]), "use an array of arrays")]
    [InlineData(typeof(Triple), "only its first element would be stored")]
    [InlineData(typeof(Action), "means nothing in another process")]
    [InlineData(typeof(IComparable), "declare a concrete type")]
    [InlineData(typeof(Table<int, int>), "a table can only be")]
    public void Type_is_refused_at_any_depth_with_its_member_and_its_replacement(Type type, string message)
    {
        foreach (var outer in Nest(type))
        {
            Assert.Contains(message, Assert.Throws<NotSupportedException>(() => RowCodec.Of(outer)).Message);
            Assert.Contains(message, Assert.Throws<RaftConfigurationException>(() => new PayloadCodec([outer])).Message);
        }
    }

    [Theory]
    [InlineData(typeof(Untyped))]
    [InlineData(typeof(Dictionary<string, object>))]
    [InlineData(typeof(ArrayList))]
    public void Row_with_an_untyped_member_is_refused(Type type) => Assert.All(
        Nest(type),
        outer => Assert.Contains("or JsonElement", Assert.Throws<NotSupportedException>(() => RowCodec.Of(outer)).Message));

    [Theory]
    [InlineData(typeof(Money))]
    [InlineData(typeof(Status))]
    [InlineData(typeof(Rate))]
    [InlineData(typeof(Template))]
    [InlineData(typeof(Parcel))]
    [InlineData(typeof(LazyShelf))]
    [InlineData(typeof(PassedShelf))]
    [InlineData(typeof(FSharpMap<string, FSharpSet<int>>))]
    [InlineData(typeof(Currency))]
    [InlineData(typeof(Extensible))]
    [InlineData(typeof(Encapsulated<int, string>))]
    [InlineData(typeof(Settable<int, string>))]
    [InlineData(typeof(Converted))]
    [InlineData(typeof(Collection<Uri>))]
    [InlineData(typeof(Vector2))]
    [InlineData(typeof(KeyValuePair<Half, Version>))]
    public void Plain_type_is_accepted_at_any_depth(Type type) => Assert.All(Nest(type), static outer => RowCodec.Of(outer));

    [Theory]
    [InlineData(typeof(Plan), "'Plan.Pro'")]
    [InlineData(typeof(Label), "'Label.Open'")]
    [InlineData(typeof(Tariff), "'Tariffs.Night'")]
    [InlineData(typeof(Signal), "'Signal.Stop'")]
    public void Static_instances_that_mislead_only_in_rows_are_accepted_in_messages(Type type, string instance)
    {
        foreach (var outer in Nest(type))
        {
            var refusal = Assert.Throws<NotSupportedException>(() => RowCodec.Of(outer));

            Assert.Contains(instance, refusal.Message);
            Assert.Contains("[StoredAsCopy]", refusal.Message);
            _ = new PayloadCodec([outer]);
        }
    }

    [Fact]
    public void Singleton_messages_are_sent()
    {
        var codec = new PayloadCodec([typeof(GetCount), typeof(Signal), typeof(Plan)]);

        Assert.All<object>(
            [GetCount.Instance, Signal.Stop, Plan.Pro],
            message => Assert.IsType(message.GetType(), codec.Decode(codec.EncodeRequest(message))));
    }

    [Fact]
    public void Refusal_lists_every_problem_also_within_a_refused_field()
    {
        var message = Assert.Throws<NotSupportedException>(() => RowCodec.Of(typeof(Order))).Message;

        string[] parts = ["4 problems", "'Order._lines'", "'Order._buyer'", "'Rounding.Price'", "'Order.Total'"];
        Assert.All(parts, part => Assert.Contains(part, message));
    }

    [Fact]
    public void Private_field_of_a_package_is_refused_with_the_line_that_excludes_it()
    {
        var refusal = Assert.Throws<NotSupportedException>(() => RowCodec.Of(typeof(Unexcluded)));
        var row = new Excluded { Count = 1 };
        row.Raise(5);

        Assert.Contains("""[assembly: NotStoredMember(typeof(Component), "_events")]""", refusal.Message);
        Assert.Equal("""{"Count":1}"""u8, RowCodec.Of(typeof(Excluded)).Write(row));
    }

    [Fact]
    public void View_that_only_the_public_constructor_creates_is_refused() =>
        Assert.Contains("is a view", Record.Exception(() => RowCodec.Of(typeof(Rack)).Write(new Rack(1))).Message);

    [Fact]
    public void FSharp_option_is_judged_and_stored_as_its_value()
    {
        var row = new Box<FSharpOption<Box<FSharpValueOption<FSharpList<int>>>>>(new(new(ListModule.Singleton(7))));
        var codec = RowCodec.Of(row.GetType());

        Assert.Equal(row, codec.Read(codec.Write(row)));
        Assert.Contains("Rounding.Price", Record.Exception(() => RowCodec.Of(typeof(Box<FSharpOption<Rounding>>))).Message);
    }

    [Fact]
    public void Property_that_only_converts_another_is_not_stored() =>
        Assert.Equal("""{"Cents":150}"""u8, RowCodec.Of(typeof(Money)).Write(new Money { Euros = 1.5m }));

    private static IEnumerable<Type> Nest(Type type)
    {
        var once = Holders.Select(holder => holder.MakeGenericType(type)).ToList();
        return [type, .. once, .. once.Zip(Holders.Reverse(), static (inner, holder) => holder.MakeGenericType(inner))];
    }

    private sealed record Box<T>(T Value);

    [InlineArray(3)]
    internal struct Triple
    {
        public int Element;
    }

    private sealed record Keyed<T>(Dictionary<int, T>? Values);

    private abstract record Choice<T>;

    private sealed record Chosen<T>(T Value) : Choice<T>;

    private sealed class Included<T>
    {
        [JsonInclude]
        internal T? Value { get; set; }
    }

    private class Rounding
    {
        public decimal Price { get; set => field = Math.Round(value, 2); }
    }

    private sealed class Inheriting : Rounding;

    private sealed class Caching
    {
        public List<int> Prices { get; } = [];

        public int? Total => field ??= Prices.Sum();
    }

    private sealed class Capturing(int count)
    {
        public int Count => count;
    }

    private sealed class Internal
    {
        internal int Count { get; set; }
    }

    private sealed class Status(string code)
    {
        private static readonly Status _open = new("open");

        public static Status Open => _open;

        public string Code { get; } = code;
    }

    private sealed record Plan(string Code, decimal Price)
    {
        public static Plan Free { get; } = new("free", 0);

        public static Plan Pro { get; } = new("pro", 10);
    }

    private readonly record struct Rate(string Code, int Percent)
    {
        public static readonly Rate Low = new("low", 7);
        public static readonly Rate High = new("high", 19);
    }

    private sealed class Unit(string symbol)
    {
        public string Symbol { get; } = symbol;
    }

    private static class Units
    {
        public static readonly Unit Metre = new("m");

        public static Unit Second { get; set; } = new("s");
    }

    private sealed class Team
    {
        public static readonly Team Red = new() { Id = 1 };
        public static readonly Team Blue = new() { Id = 2 };

        public int Id { get; set; }
    }

    private sealed record Money
    {
        public static readonly Money Zero = new();

        public long Cents { get; set; }

        public decimal Euros
        {
            get => Cents / 100m;
            set => Cents = (long)(value * 100);
        }
    }

    private sealed record Currency(string Code)
    {
        public static readonly Currency Euro = new("EUR");
        public static readonly Currency Dollar = new("USD");
    }

    private sealed record Label(string Code, string Text)
    {
        public static Label Open => new("open", "Open");

        public static Label Closed => new("closed", "Closed");
    }

    private sealed record Tariff(string Code, decimal Price);

    private static class Tariffs
    {
        public static readonly Tariff Day = new("day", 2);
        public static readonly Tariff Night = new("night", 1);
    }

    [StoredAsCopy]
    private sealed record Template(string Code, decimal Price)
    {
        public static readonly Template Small = new("small", 1);
        public static readonly Template Large = new("large", 2);
    }

    private sealed class GetCount
    {
        public static readonly GetCount Instance = new();

        private GetCount()
        {
        }
    }

    private abstract class Signal
    {
        public static readonly Signal Go = new GoSignal();
        public static readonly Signal Stop = new StopSignal();
    }

    private abstract class Stage
    {
        public static readonly Stage Open = new NamedStage { Name = "open" };
        public static readonly Stage Closed = new NamedStage { Name = "closed" };
    }

    private sealed class NamedStage : Stage
    {
        public string Name { get; init; } = string.Empty;
    }

    private sealed record Parcel(int Width, int Weight);

    private static class ParcelFixtures
    {
        private static readonly Parcel Small = new(1, 1);

        public static int TotalWeight => Small.Weight + Large.Weight;

        private static Parcel Large { get; } = new(9, 9);
    }

    private sealed class GoSignal : Signal;

    private sealed class StopSignal : Signal;

    private sealed class Shelf
    {
        public Shelf() => View = Items.AsReadOnly();

        public List<int> Items { get; } = [];

        [NotStored]
        public IReadOnlyList<int> View { get; }
    }

    private sealed class Store
    {
        public Store() => Names = Stock.Value.Keys.Where(static name => name.Length > 0);

        public Box<Dictionary<string, int>> Stock { get; } = new([]);

        [NotStored]
        public IEnumerable<string> Names { get; }
    }

    private sealed class LazyShelf
    {
        public List<int> Items { get; } = [];

        [NotStored]
        public IReadOnlyList<int> View => field ??= Items.AsReadOnly();
    }

    private sealed class PassedShelf(List<int> items)
    {
        public List<int> Items { get; } = items;

        [NotStored]
        public IReadOnlyList<int> View { get; } = items.AsReadOnly();
    }

    private sealed class Rack
    {
        public Rack(int item)
        {
            Items.Add(item);
            View = Items.AsReadOnly();
        }

        private Rack()
        {
        }

        public List<int> Items { get; } = [];

        [NotStored]
        public IReadOnlyList<int>? View { get; }
    }

    private sealed record Misdeclared([MissingValue("many")] int Count);

    private sealed class Order
    {
        private readonly List<Rounding> _lines = [];
        private int _buyer;

        public IReadOnlyList<Rounding> Lines => _lines;

        public BigInteger Total { get; set; }

        public int NextBuyer() => ++_buyer;
    }

    internal abstract class Entity<TEvent>
    {
        private readonly List<TEvent> _events = [];

        public void Raise(TEvent raised) => _events.Add(raised);
    }

    private sealed class Excluded : Entity<int>
    {
        public int Count { get; set; }
    }

    private sealed class Unexcluded : System.ComponentModel.Component;

    private sealed class Extensible
    {
        [JsonExtensionData]
        public Dictionary<string, JsonElement>? Others { get; set; }
    }
}
