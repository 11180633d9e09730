using System.Collections.Frozen;
using System.Collections.ObjectModel;
using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Raft;
using Raft.Actors.Protocol.Payloads;
using Raft.Collections.Client;
using Raft.Tests.Actors.Serialization.Json;
using Raft.Tests.Actors.Serialization.Json.Generated;
using Raft.Tests.Actors.StateMachine.Verifying;
using Raft.Tests.Infrastructure;

[assembly: PayloadConverter(typeof(EndPointConverter))]

namespace Raft.Tests.Actors.Serialization.Json;

/// <summary>Tests that what is read back behaves as what was written, and that anything else is refused by name.</summary>
public sealed class RoundTripTests
{
    private static readonly Item[] Items = [new("a"), new("b")];

    private static readonly Dictionary<string, (Func<object> Create, string Message)> Unsound = new()
    {
        ["lossy converter"] = (static () => new Converted(IPAddress.Any, 1.5m, default, 1), "'Converted.Price'"),
        ["local time"] = (static () => Box(DateTime.UnixEpoch.ToLocalTime()), ".Value' is a local time; use UTC"),
        ["broken string"] = (static () => Box(new List<string> { "a", "\uD83D" }), ".Value[1]' contains half of a surrogate"),
        ["custom comparer"] = (static () => Box(new SortedSet<int>(Descending)), ".Value' has the comparer"),
        ["value comparer"] = (
            static () => Box(ImmutableDictionary.Create<int, string>(null, StringComparer.OrdinalIgnoreCase)),
            ".Value' has a value comparer"),
        ["cycle"] = (Cycle, "it has a cycle or more than 64 levels at $.Next.Next"),
        ["view of a member"] = (View, ".Item2' is shared with another member"),
        ["keys of a member"] = (Keys, ".Item2' is shared with another member"),
        ["slice after its array"] = (static () => Sliced(static all => (all, all.AsMemory(1))), ".Item2' is shared with"),
        ["slice before its array"] = (static () => Sliced(static all => (all.AsMemory(1), all)), ".Item2' is shared with"),
        ["names in any case"] = (
            static () => Box(new JsonArray(new JsonObject(new JsonNodeOptions { PropertyNameCaseInsensitive = true }))),
            ".Value' ignores the case of names"),
        ["Guid in JSON"] = (static () => Box(new JsonObject { ["id"] = Guid.Empty }), "that is read back as a string"),
        ["changed key"] = (ChangedKey, ".Value' cannot be read back: it has 2 items"),
        ["shared object"] = (static () => Box(Enumerable.Repeat(new Cell(), 2).ToList()), ".Value[1]' is shared with"),
        ["undeclared comparer"] = (static () => Box(new HashSet<string>(StringComparer.OrdinalIgnoreCase)), "has the comparer"),
        ["other than the declared comparer"] = (static () => new Ranking { Scores = [] }, ".Scores' has the comparer"),
    };

    private interface IEvent;

    public static TheoryData<string> UnsoundValues => [.. Unsound.Keys];

    private static Comparer<int> Descending => Comparer<int>.Create(static (x, y) => y - x);

    [Theory]
    [MemberData(nameof(UnsoundValues))]
    public void Value_that_would_change_is_refused_as_a_command_and_as_a_state_and_the_member_is_named(string name)
    {
        var (create, message) = Unsound[name];
        var value = create();

        var command = Assert.Throws<PayloadException>(() => new PayloadCodec([value.GetType()]).EncodeReadable(value));
        var state = Assert.Throws<NotSupportedException>(() => (object)Restored((dynamic)value));

        Assert.Contains(message, command.Message, StringComparison.Ordinal);
        Assert.Contains(message, state.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Null_in_a_non_nullable_member_is_refused_in_a_command_and_kept_in_a_state()
    {
        var refusal = Assert.Throws<PayloadException>(() => Sent(new Item(null!)));

        Assert.Contains("'Item.Name' is null, but is read back with a value", refusal.Message, StringComparison.Ordinal);
        Assert.Null(Restored(new Item(null!)).Name);
        Assert.True(Restored(Box(default(ImmutableArray<int>))).Value.IsDefault);
    }

    [Fact]
    public void Application_type_in_a_System_namespace_is_stored_like_any_other() =>
        Assert.Equal(5, Restored(System.Billing.SystemNamespaceType.Of(5)).Total);

    [Fact]
    public void String_command_with_half_of_a_surrogate_pair_is_refused() =>
        Assert.Throws<PayloadException>(() => new PayloadCodec([]).EncodeReadable("\U0001F600"[..1]));

    [Fact]
    public void Dictionary_value_that_would_change_is_refused()
    {
        var format = new DictionaryFormat<string, Clamping>("settings");

        var refusal = Assert.Throws<RaftRequestException>(() => format.WriteValue(new Clamping(1) with { Count = -1 }));

        Assert.Contains("'Clamping.Count'", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Unknown_property_is_found_behind_a_simple_and_a_composite_key()
    {
        var cell = new Cell { Value = 7 };
        var byName = new Dictionary<string, Cell> { ["a"] = cell };

        Assert.Throws<JsonException>(() => Restored<Dictionary<string, Cell>, Dictionary<string, Opened>>(byName));
        Assert.Throws<JsonException>(
            () => Restored<Dictionary<(int, int), Cell>, Dictionary<(int, int), Opened>>(new() { [(1, 2)] = cell }));
    }

    [Fact]
    public void Two_queries_of_a_list_that_is_not_part_of_the_command_are_accepted()
    {
        List<int> numbers = [1, 2];

        var (odd, even) = Sent((numbers.Where(static number => number == 1), numbers.Where(static number => number == 2)));

        Assert.Equal([1, 2], odd.Concat(even));
    }

    /// <summary>If each level were serialized twice, this test would not end.</summary>
    [Fact]
    public void Long_chain_is_restored()
    {
        var first = Enumerable.Range(0, 50).Aggregate(new Link(), static (next, _) => new Link { Next = next });

        var chain = Restored(first);

        Assert.NotNull(Enumerable.Range(0, 50).Aggregate(chain, static (link, _) => link.Next!));
    }

    [Fact]
    public void Priority_queue_breaks_ties_as_before_its_restore()
    {
        var queue = new PriorityQueue<int, int>();
        for (var item = 0; item < 50; item++)
        {
            queue.Enqueue(item, item % 3);
        }

        queue.Dequeue();
        var restored = Restored(queue);

        Assert.All(Enumerable.Range(0, 49), _ => Assert.Equal(queue.Dequeue(), restored.Dequeue()));
    }

    [Fact]
    public void Custom_comparer_of_an_initializer_is_kept()
    {
        var restored = Restored(new Ranking { Scores = { 1, 3 } });

        restored.Scores.Add(2);

        Assert.Equal([3, 2, 1], restored.Scores);
    }

    [Fact]
    public void Registered_converter_applies_to_commands_states_and_keys()
    {
        var endPoint = new IPEndPoint(IPAddress.Loopback, 80);

        Assert.Equal(endPoint, Sent(Box(endPoint)).Value);
        Assert.Equal(1, Restored(new Dictionary<IPEndPoint, int> { [endPoint] = 1 })[endPoint]);
    }

    [Fact]
    public void Stored_name_of_a_property_does_not_change_the_JSON_of_the_application()
    {
        var renamed = new Renamed(5) { Remark = "a" };

        var payload = new PayloadCodec([typeof(Renamed)]).Encode(renamed);

        Assert.EndsWith("""{"Amount":5,"Note":"a"}""", Encoding.UTF8.GetString(payload.Bytes.Span), StringComparison.Ordinal);
        Assert.Equal(renamed, Sent(renamed));
        Assert.Equal("""{"Cents":5,"remark":"a"}""", JsonSerializer.Serialize(renamed));
    }

    [Fact]
    public void Abstract_type_stands_for_the_types_of_its_assembly_when_listed_or_nested()
    {
        var codec = new PayloadCodec([typeof(IEvent)]);
        List<IEvent> events = [new Opened(), new Closed(5)];

        Assert.Equal(new Closed(5), codec.Decode(codec.Encode(new Closed(5))));
        Assert.Equal(events, codec.Decode(codec.Encode(events)));
        Assert.Equal(events, Restored(Box(events)).Value);
        var foreign = Encoding.UTF8.GetBytes($$"""{{typeof(IEvent)}}[] [{"$type":"{{typeof(Item)}}"}]""");
        Assert.Throws<PayloadException>(() => codec.Decode(new EncodedPayload(PayloadFormat.Json, foreign)));
    }

    [Fact]
    public void Any_value_of_a_listed_type_is_read_as_a_value_of_that_type()
    {
        Assert.Equal(Items, Sent<IReadOnlyList<Item>>([.. Items]));
        Assert.Equal(Items, Sent(Items.Where(static item => item.Name != string.Empty)));
        Assert.Equal(Items, Sent<IReadOnlyCollection<Item>>(Items.ToImmutableList()));
        Assert.Equal(Items, Sent(Items.ToImmutableArray()).ToArray());
        Assert.Equal(1, Sent<IReadOnlyDictionary<string, int>>(new OrderedDictionary<string, int> { ["a"] = 1 })["a"]);
        Assert.Equal([new Opened()], Sent(Box<IEvent[]>(new[] { new Opened() })).Value);
        Assert.Equal((1, "a"), Sent((1, "a")));
        Assert.Equal(DayOfWeek.Monday, Sent<DayOfWeek?>(DayOfWeek.Monday));
        Assert.Equal(new Money(5), Sent(Box<Money?>(new Money(5))).Value);
    }

    [Fact]
    public void Value_that_fits_several_listed_interfaces_is_read_as_a_value_that_fits_them_all()
    {
        var codec = new PayloadCodec([typeof(IEnumerable<Item>), typeof(IReadOnlySet<Item>), typeof(IReadOnlyCollection<Item>)]);

        Assert.IsAssignableFrom<IReadOnlySet<Item>>(codec.Decode(codec.Encode(Items.ToHashSet())));
    }

    [Fact]
    public void Collections_and_tuples_of_listed_types_are_results_but_not_commands()
    {
        var codec = new PayloadCodec([typeof(Item)]);
        var nested = new Dictionary<string, (int?, Item[])> { ["a"] = (null, Items) };

        Assert.Equal(Items, Returned<Dictionary<string, (int?, Item[])>>(nested)["a"].Item2);
        Assert.Equal(Items, Returned<IReadOnlyList<Item>>([.. Items]));
        Assert.Equal(Items, Returned(Items.Select(static item => item)));
        Assert.Contains(Items[0], (IReadOnlySet<Item>)Returned(Items.ToFrozenSet()));
        Assert.Throws<PayloadException>(() => codec.EncodeResult((1, new Cell())));
        Assert.Throws<PayloadException>(() => codec.EncodeReadable(nested));
        Assert.Throws<PayloadException>(() => codec.Decode(codec.EncodeResult(nested).Payload));
    }

    [Theory]
    [InlineData("System.Lazy`1<System.Int32> {}")]
    [InlineData("System.Collections.Generic.HashSet`1<System.Uri> []")]
    [InlineData("System.Collections.Generic.HashSet`1<System.Int32,System.Int32> []")]
    [InlineData("System.Nullable`1<System.String> 1")]
    [InlineData("System.Int32[][][][][][][][][] []")]
    public void Result_that_names_another_type_is_refused(string text) => Assert.Throws<PayloadException>(
        () => new PayloadCodec([]).DecodeResult(new EncodedPayload(PayloadFormat.Json, Encoding.UTF8.GetBytes(text))));

    [Fact]
    public void Result_keeps_its_items_in_order_whatever_its_comparer_and_may_share_objects()
    {
        var byName = Comparer<Item>.Create(static (x, y) => string.CompareOrdinal(y.Name, x.Name));
        var byReference = EqualityComparer<Item>.Create(ReferenceEquals, static _ => 0);
        List<int> shared = [1];

        Assert.Equal(Items.Reverse(), Returned(new SortedSet<Item>(Items, byName)).ToList());
        Assert.Throws<PayloadException>(() => Returned(new HashSet<Item>([new("a"), new("a")], byReference)));
        Assert.Equal([1], Returned((shared, shared)).Item2);
    }

    [Fact]
    public void Untyped_member_of_a_message_may_only_be_null()
    {
        var codec = new PayloadCodec([typeof(Untyped)]);

        Assert.Equal(new Untyped(null), codec.EncodeResult(new Untyped(null)).Copy);
        Assert.Throws<PayloadException>(() => codec.EncodeResult(new Untyped(5)));
        Assert.Throws<PayloadException>(() => codec.EncodeReadable(new Untyped(5)));
    }

    private static Boxed<T> Box<T>(T value) => new(value);

    private static T Sent<T>(T command)
    {
        var codec = new PayloadCodec([typeof(T)]);
        return (T)codec.Decode(codec.EncodeReadable(command).Payload)!;
    }

    private static T Returned<T>(T result) =>
        (T)new PayloadCodec([typeof(Item)]).DecodeResult(new PayloadCodec([typeof(Item)]).EncodeResult(result).Payload)!;

    private static T Restored<T>(T state)
        where T : notnull => Restored<T, T>(state);

    private static TRead Restored<TWritten, TRead>(TWritten state)
        where TWritten : notnull
        where TRead : notnull
    {
        var restored = default(TRead);
        CanonicalHash.Restore(JsonSnapshot.Of(state), JsonSnapshot.Restore<TRead>(read => restored = read));
        return restored!;
    }

    private static Link Cycle()
    {
        var link = new Link();
        link.Next = link;
        return link;
    }

    private static object View()
    {
        List<int> items = [1];
        return (items, new ReadOnlyCollection<int>(items));
    }

    private static Boxed<T> Sliced<T>(Func<byte[], T> both) => Box(both([1, 2, 3]));

    private static object Keys()
    {
        var items = new Dictionary<int, int> { [1] = 2 };
        return (items, (IEnumerable<int>)items.Keys);
    }

    private static Boxed<HashSet<Counter>> ChangedKey()
    {
        var key = new Counter { Count = 1 };
        HashSet<Counter> set = [new Counter(), key];
        key.Count = 0;
        return Box(set);
    }

    private sealed record Boxed<T>(T Value);

    private sealed record Item(string Name);

    private readonly record struct Money(decimal Amount);

    private sealed record Opened : IEvent;

    private sealed record Closed(int Reason) : IEvent;

    private sealed record Renamed([PayloadName("Amount")] long Cents)
    {
        [PayloadName("Note")]
        [JsonPropertyName("remark")]
        public string? Remark { get; init; }
    }

    private sealed record Counter
    {
        public int Count { get; set; }
    }

    private sealed class Link
    {
        public Link? Next { get; set; }
    }

    private sealed class Ranking
    {
        public SortedSet<int> Scores { get; init; } = new(Descending);
    }
}

internal sealed class EndPointConverter : JsonConverter<IPEndPoint>
{
    public override IPEndPoint Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        IPEndPoint.Parse(reader.GetString()!);

    public override void Write(Utf8JsonWriter writer, IPEndPoint value, JsonSerializerOptions options) =>
        writer.WriteStringValue(value.ToString());
}
