using System.Collections;
using System.Collections.ObjectModel;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.FSharp.Collections;
using Microsoft.FSharp.Core;
using Raft.Actors.Protocol.Serialization;
using Raft.Tables.Json;
using Raft.Tests.Actors.Serialization.Json.Generated;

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
    [InlineData(typeof(Secretive<int>), "'Secretive<Int32>._secret' is a private field; write 'public Int32 Secret { get;")]
    [InlineData(typeof(Rounding), "'Rounding.Price' has hand-written accessors; write 'public Decimal Price { get;")]
    [InlineData(typeof(Caching), "'Caching.Total' has hand-written accessors")]
    [InlineData(typeof(Capturing), "'Capturing.count' is a private field")]
    [InlineData(typeof(Inheriting), "'Rounding.Price' has hand-written accessors")]
    [InlineData(typeof(Internal), "'Internal.Count' is not public; add [JsonInclude]")]
    [InlineData(typeof(Status), "the static instance 'Status.Open'; store an enum")]
    [InlineData(typeof(Plan), "the static instance 'Plan.Free'")]
    [InlineData(typeof(Rate), "the static instance 'Rate.Low'")]
    [InlineData(typeof(Unit), "the static instance 'Units.Metre'")]
    [InlineData(typeof(Team), "the static instance 'Team.Red'")]
    [InlineData(typeof(Basket), "it is no standard collection; use a List<T>")]
    [InlineData(typeof(BigInteger), "write a class MyConverter : JsonConverter<BigInteger>")]
    [InlineData(typeof(Lazy<int>), "that type of .NET has no JSON form")]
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
    [InlineData(typeof(Currency))]
    [InlineData(typeof(Extensible))]
    [InlineData(typeof(Encapsulated<int, string>))]
    [InlineData(typeof(Settable<int, string>))]
    [InlineData(typeof(Converted))]
    [InlineData(typeof(Collection<Uri>))]
    [InlineData(typeof(Vector2))]
    [InlineData(typeof(KeyValuePair<Half, Version>))]
    public void Plain_type_is_accepted_at_any_depth(Type type) => Assert.All(Nest(type), static outer => RowCodec.Of(outer));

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
        public static readonly Status Open = new("open");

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

    private sealed class Extensible
    {
        [JsonExtensionData]
        public Dictionary<string, JsonElement>? Others { get; set; }
    }
}
