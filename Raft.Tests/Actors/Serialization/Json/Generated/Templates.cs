using System.Net;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Raft.Tests.Actors.Serialization.Json.Generated;

/// <summary>A way to declare a type. The generator closes the generic ones over random types.</summary>
internal interface ITemplate
{
    /// <summary>Returns everything that a program could observe in the object, including what is private.</summary>
    object?[] Observe();
}

/// <summary>A template whose instances a program can tell apart.</summary>
internal interface IHasIdentity;

[Flags]
internal enum Rights : byte
{
    None = 0,
    Read = 1,
    Write = 2,
}

internal sealed record Positional<TA, TB>(TA First, TB Second) : ITemplate
{
    public object?[] Observe() => [First, Second];
}

internal readonly record struct PositionalStruct<TA, TB>(TA First, [PayloadName("Old")] TB Second) : ITemplate
{
    public object?[] Observe() => [First, Second];
}

internal sealed class Settable<TA, TB>() : ITemplate, IHasIdentity
{
    public Settable(TA first, TB second)
        : this() => (First, Second) = (first, second);

    [JsonPropertyName("first one")]
    public TA? First { get; set; }

    [JsonPropertyOrder(-1)]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public TB? Second { get; init; }

    [NotStored]
    public Guid Cache { get; set; } = Guid.NewGuid();

    public object?[] Observe() => [First, Second];
}

internal sealed class Encapsulated<TA, TB> : ITemplate, IHasIdentity
{
    [JsonInclude]
    private readonly List<TB> _items = [];

    public Encapsulated(TA first, TB second)
    {
        First = first;
        _items.Add(second);
    }

    [JsonConstructor]
    private Encapsulated()
    {
    }

    public TA? First { get; private set; }

    public IReadOnlyList<TB> Items => _items;

    public int Count => _items.Count;

    public object?[] Observe() => [First, _items];
}

internal sealed class GetOnly<TA, TB>() : ITemplate, IHasIdentity
{
    public GetOnly(TA first, TB second)
        : this()
    {
        Queue.Enqueue(first);
        ByLength["key"] = second;
    }

    public Queue<TA?> Queue { get; } = new();

    public SortedDictionary<string, TB> ByLength { get; } = new(Comparer<string>.Create(static (x, y) => x.Length - y.Length));

    public object?[] Observe() => [Queue, ByLength];
}

internal sealed class WithFields<TA, TB>(TA first, TB second) : ITemplate, IHasIdentity
{
    [JsonInclude]
    internal readonly TA First = first;

    [JsonInclude]
    internal TB Second = second;

    public object?[] Observe() => [First, Second];
}

internal abstract record Either<TA, TB> : ITemplate
{
    public abstract object?[] Observe();
}

internal sealed record Left<TA, TB>(TA Value) : Either<TA, TB>
{
    public override object?[] Observe() => [Value];
}

internal sealed record Right<TA, TB>(TB Value) : Either<TA, TB>
{
    public override object?[] Observe() => [Value];
}

/// <summary>Loses its private field unless that is 0, although <c>Equals</c> finds the copy equal.</summary>
internal sealed class Secretive<T>(T value) : ITemplate, IHasIdentity
{
    private int _secret;

    public T Value { get; } = value;

    public void Keep(int secret) => _secret = secret;

    public object?[] Observe() => [Value, _secret];

    public override bool Equals(object? obj) => obj is Secretive<T>;

    public override int GetHashCode() => 0;
}

internal sealed class Cell : ITemplate, IHasIdentity
{
    public int Value { get; set; }

    public object?[] Observe() => [Value];
}

internal sealed record Named(string Name) : ITemplate
{
    public object?[] Observe() => [Name];
}

/// <summary>Omits a 0 from the application's own JSON, where it is then read as 3.</summary>
internal sealed record Omitting : ITemplate
{
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int Retries { get; init; } = 3;

    public object?[] Observe() => [Retries];
}

/// <summary>Loses a negative number, which its constructor corrects.</summary>
internal sealed record Clamping(int Count) : ITemplate
{
    public int Count { get; init; } = Math.Max(0, Count);

    public object?[] Observe() => [Count];
}

internal sealed record Untyped(object? Value) : ITemplate
{
    public object?[] Observe() => [Value];
}

internal record Animal(int Legs) : ITemplate
{
    public virtual object?[] Observe() => [Legs];
}

internal sealed record Dog(int Legs, string Name) : Animal(Legs)
{
    public override object?[] Observe() => [Legs, Name];
}

/// <summary>Loses the fraction of its price.</summary>
internal sealed record Converted(
    [property: JsonConverter(typeof(AddressConverter))] IPAddress Address,
    [property: JsonConverter(typeof(RoundingConverter))] decimal Price,
    [property: JsonConverter(typeof(JsonStringEnumConverter))] Rights Rights,
    [property: JsonNumberHandling(JsonNumberHandling.WriteAsString | JsonNumberHandling.AllowReadingFromString)] long Id)
    : ITemplate
{
    public object?[] Observe() => [Address.ToString(), Price, Rights, Id];
}

/// <summary>Loses its owner, because only the items of a collection are stored.</summary>
internal sealed class Basket : List<int>, ITemplate, IHasIdentity
{
    public string? Owner { get; set; }

    public object?[] Observe() => [Owner, string.Join(',', this)];
}

internal sealed class AddressConverter : JsonConverter<IPAddress>
{
    public override IPAddress Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        IPAddress.Parse(reader.GetString()!);

    public override void Write(Utf8JsonWriter writer, IPAddress value, JsonSerializerOptions options) =>
        writer.WriteStringValue(value.ToString());
}

internal sealed class RoundingConverter : JsonConverter<decimal>
{
    public override decimal Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        reader.GetDecimal();

    public override void Write(Utf8JsonWriter writer, decimal value, JsonSerializerOptions options) =>
        writer.WriteNumberValue(decimal.Round(value));
}
