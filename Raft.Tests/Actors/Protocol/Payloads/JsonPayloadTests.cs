using System.Text;
using System.Text.Json.Serialization;
using CsCheck;
using Raft.Actors.Protocol.Payloads;
using Raft.Tests.Actors.Protocol.Serialization;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Protocol.Payloads;

/// <summary>Tests JSON payloads, including compatibility between application releases.</summary>
public sealed class JsonPayloadTests
{
    private static readonly PayloadCodec Codec = new(
    [
        typeof(Deposit), typeof(Account), typeof(Everything), typeof(Point), typeof(Serialization.Node), typeof(Derived),
        typeof(Strings),
    ]);

    public enum Size
    {
        Small,
        Large,
    }

    [JsonDerivedType(typeof(Put), "put")]
    [JsonDerivedType(typeof(Take), "take")]
    public interface IStep;

    public interface IUnimplemented;

    public static TheoryData<string> Values =>
        [.. PayloadSamples.Objects.Keys.Where(static name => !name.StartsWith("held", StringComparison.Ordinal))
            .Except(["interfaces", "own collection", "nulls"])];

    [Theory]
    [MemberData(nameof(Values))]
    public void Sample_value_round_trips(string name)
    {
        var value = PayloadSamples.Objects[name];
        var decoded = Codec.Decode(Codec.Encode(value));
        Assert.Equal(value.GetType(), decoded!.GetType());
        Assert.Equal(Dump.Of(value), Dump.Of(decoded));
    }

    [Fact]
    public void Payload_is_the_type_name_followed_by_plain_JSON() => Assert.Equal(
        $$"""{{typeof(Deposit)}} {"Account":"ä","Amount":7}""", TextOf(Codec.Encode(new Deposit("ä", 7))));

    [Fact]
    public void Property_added_by_a_later_release_gets_its_default_in_old_payloads()
    {
        var read = Read<Order2>("""{"Item":"nail","Count":2}""");
        Assert.Equal("nail", read.Item);
        Assert.Null(read.Customer);
        Assert.Equal(9, read.Priority);
        Assert.Equal("none", read.Note);

        // Missing non-nullable members default to empty values, because null would make a state machine throw.
        Assert.Equal(string.Empty, read.Remark);
        Assert.Empty(read.Tags);
        Assert.Empty(read.Parts);
        Assert.Empty(read.Prices);
        Assert.Equal(string.Empty, read.Needed);
        read.Parts.Add("own list");
        Assert.Empty(Read<Order2>("{}").Parts);
    }

    [Fact]
    public void Unknown_properties_and_enum_values_are_tolerated_in_a_result()
    {
        Assert.Equal(new Deposit("a", 7), Read<Deposit>("""{"Later":{"X":[1]},"Amount":7,"Account":"a","Last":null}"""));
        Assert.Equal((Size)7, Read<Order2>("""{"Size":7}""").Size);
    }

    [Fact]
    public void Decoding_error_names_the_property_path_or_the_unknown_type()
    {
        var failure = Assert.Throws<PayloadException>(() => Read<Account>("""{"Name":"a","Deposits":[{"Amount":"much"}]}"""));
        Assert.Contains($"{typeof(Account)}.Deposits[0].Amount", failure.Message, StringComparison.Ordinal);
        failure = Assert.Throws<PayloadException>(() => Codec.Decode(Codec.Encode(new Deposit("a", 1)) is var payload
            ? payload with { Bytes = Encoding.UTF8.GetBytes("Bank.Gone {}") }
            : default));
        Assert.Contains("Bank.Gone", failure.Message, StringComparison.Ordinal);
        Assert.Contains("[PayloadName]", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Renamed_type_keeps_its_old_name_through_PayloadName()
    {
        var before = new PayloadCodec([typeof(Deposit)]);
        var after = new PayloadCodec([typeof(Payment)]);
        Assert.Equal(new Payment("a", 7), after.Decode(before.Encode(new Deposit("a", 7))));
        Assert.Equal(new Deposit("a", 7), before.Decode(after.Encode(new Payment("a", 7))));
        var failure = Assert.Throws<RaftConfigurationException>(() => new PayloadCodec([typeof(Deposit), typeof(Payment)]));
        Assert.Contains($"have the same name, '{typeof(Deposit)}'", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Unlisted_type_is_rejected_on_encoding_and_decoding()
    {
        var failure = Assert.Throws<PayloadException>(() => Codec.Encode(new Unlisted("x")));
        Assert.Contains(
            $"add '{typeof(Unlisted)}, Raft.Tests' to raft.types", failure.Message, StringComparison.Ordinal);
        var other = new PayloadCodec([typeof(Unlisted)]);
        Assert.Throws<PayloadException>(() => Codec.Decode(other.Encode(new Unlisted("x"))));
        Assert.Throws<PayloadException>(() => Codec.Decode(other.Encode(new List<Unlisted> { new("x") })));
    }

    [Fact]
    public void Listed_base_type_allows_its_derived_types_and_payloads_report_those_used()
    {
        var codec = new PayloadCodec([typeof(IStep), typeof(Plan)]);
        Assert.Equal(new Put(3), codec.Decode(codec.Encode(new Put(3))));
        var plan = codec.Encode(new Plan([new Put(3), new Take("all")]));
        Assert.Equal([new Put(3), new Take("all")], Assert.IsType<Plan>(codec.Decode(plan)).Steps);
        Assert.Equal(
            ["Plan", "Plan:put", "Plan:take"],
            codec.TypesIn(plan).Select(static type => type.Name.Split('+')[^1])
                .Where(static name => !name.Contains('.')).Order());
        var capabilities = codec.GetCapabilities("x");
        Assert.All(codec.TypesIn(plan), type => Assert.True(capabilities.SupportsType(type.Hash)));
        Assert.All(
            codec.TypesIn(codec.Encode(new List<Plan> { new([new Put(1)]) })),
            type => Assert.True(capabilities.SupportsType(type.Hash)));
    }

    [Fact]
    public void Local_DateTime_is_converted_to_UTC()
    {
        var local = new DateTime(2024, 1, 2, 3, 4, 5, DateTimeKind.Local);
        Assert.EndsWith("Z\"", TextOf(Codec.Encode(local)), StringComparison.Ordinal);
        var read = Assert.IsType<DateTime>(Codec.Decode(Payload("""System.DateTime "2024-01-02T03:04:05+05:00" """)));
        Assert.Equal((new DateTime(2024, 1, 1, 22, 4, 5), DateTimeKind.Utc), (read, read.Kind));
        var codec = new PayloadCodec([typeof(Dictionary<DateTime, int>)]);
        var sent = new Dictionary<DateTime, int> { [local] = 1 };
        var days = Assert.IsType<Dictionary<DateTime, int>>(codec.Decode(codec.Encode(sent)));
        Assert.Equal(local.ToUniversalTime(), Assert.Single(days).Key);
    }

    [Fact]
    public void Timestamp_without_an_offset_is_read_as_UTC()
    {
        // Simulates a release that changes a command's DateTime property to DateTimeOffset.
        var read = Read<Moments>(
            """{"At":"2024-07-02T03:04:05","By":{"2024-07-02T03:04:05":1},"Then":"2024-07-02T03:04:05+05:00"}""");
        var moment = new DateTimeOffset(2024, 7, 2, 3, 4, 5, TimeSpan.Zero);
        Assert.Equal((moment, TimeSpan.Zero), (read.At, read.At.Offset));
        Assert.Equal(moment, Assert.Single(read.By).Key);
        Assert.Equal(TimeSpan.FromHours(5), read.Then.Offset);
    }

    [Fact]
    public void Enums_are_written_as_numbers_even_as_keys_or_with_a_string_converter()
    {
        var codec = new PayloadCodec([typeof(Sizes)]);
        var sent = new Sizes(new() { [Size.Large] = 2 }, Colour.Red);
        Assert.EndsWith("""{"Counts":{"1":2},"Colour":1}""", TextOf(codec.Encode(sent)), StringComparison.Ordinal);
        var later = Read<Sizes>("""{"Counts":{"7":2},"Colour":7}""");
        Assert.Equal(((Size)7, (Colour)7), (Assert.Single(later.Counts).Key, later.Colour));
        var named = Read<Sizes>("""{"Counts":{"Large":2},"Colour":"Red"}""");
        Assert.Equal((Size.Large, Colour.Red), (Assert.Single(named.Counts).Key, named.Colour));
    }

    [Fact]
    public void Key_value_pairs_and_tuples_round_trip()
    {
        var codec = new PayloadCodec([typeof(Pairs)]);
        var read = Assert.IsType<Pairs>(codec.Decode(codec.Encode(new Pairs([new("a", 1)], Tuple.Create(2, "b"), (3, "c")))));
        Assert.Equal(new("a", 1), Assert.Single(read.All));
        Assert.Equal((Tuple.Create(2, "b"), (3, "c")), (read.Tuple, read.Values));
    }

    [Theory]
    [InlineData(typeof(Mismatch), "'other'")]
    [InlineData(typeof(IUnimplemented), "no type in Raft.Tests derives from it")]
    [InlineData(typeof(Action), "means nothing in another process")]
    [InlineData(typeof(Type), "means nothing in another process")]
    [InlineData(typeof(List<>), "open generic, pointer or by-ref type")]
    [InlineData(typeof(int[,]), "dimension")]
    [InlineData(typeof(Span<int>), "open generic, pointer or by-ref type")]
    public void Type_of_which_no_value_can_be_read_is_a_configuration_error(Type type, string reason)
    {
        var failure = Assert.Throws<RaftConfigurationException>(() => new PayloadCodec([type]));
        Assert.Contains("raft.types", failure.Message, StringComparison.Ordinal);
        Assert.Contains(reason, failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Missing_struct_members_default_to_empty_values()
    {
        var read = Read<Measure>("{}");
        Assert.Equal((string.Empty, 0), (read.Unit, read.Parts.Count));
    }

    [Fact]
    public void Ignored_fields_and_computed_properties_are_allowed_and_not_serialized()
    {
        var codec = new PayloadCodec([typeof(Cached)]);
        var payload = codec.Encode(new Cached(3));
        Assert.EndsWith("""{"Number":3}""", TextOf(payload), StringComparison.Ordinal);
        Assert.Equal(9, Assert.IsType<Cached>(codec.Decode(payload)).Square);
    }

    [Fact]
    public void Payload_in_a_disabled_format_fails_and_names_the_setting()
    {
        var hyperion = new PayloadCodec([typeof(Deposit)], formats: PayloadFormat.Hyperion);
        var both = new PayloadCodec([typeof(Deposit)], formats: [PayloadFormat.Json, PayloadFormat.Hyperion]);
        var old = hyperion.Encode(new Deposit("a", 1));
        Assert.Equal(new Deposit("a", 1), both.Decode(old));
        Assert.Equal(PayloadFormat.Json, both.Encode(new Deposit("a", 1)).Format);
        var failure = Assert.Throws<PayloadException>(() => Codec.Decode(old));
        Assert.Contains("raft.object-formats", failure.Message, StringComparison.Ordinal);
        Assert.All(Codec.TypesIn(old), type => Assert.False(Codec.GetCapabilities("x").SupportsType(type.Hash)));
        Assert.All(Codec.TypesIn(old), type => Assert.True(both.GetCapabilities("x").SupportsType(type.Hash)));
    }

    [Fact]
    public void Nesting_depth_and_size_are_limited_on_encoding()
    {
        Serialization.Node? deep = null;
        for (var i = 0; i < 100; i++)
        {
            deep = new Serialization.Node(i, deep);
        }

        Assert.Throws<PayloadException>(() => Codec.Encode(deep));
        var failure = Assert.Throws<PayloadException>(
            () => new PayloadCodec([typeof(Deposit)], 100).Encode(new Deposit(new string('x', 200), 1)));
        Assert.Equal(274, failure.Size);
    }

    [Fact]
    [Trait("Category", TestSeed.Category)]
    [Trait("Category", LongTest.Category)]
    public void Corrupt_payloads_throw_only_PayloadException()
    {
        var list = new Serialization.Node(1, new Serialization.Node(2, null));
        var encoded = new object[] { Everything.Sample, new Account("a", [new Deposit("b", 1)]), list }
            .Select(static value => Codec.Encode(value).Bytes.ToArray()).ToArray();
        Gen.Select(Gen.Int[0, encoded.Length - 1], Gen.Int[0, 10_000], Gen.Byte, Gen.Bool).TryEach(
            (which, offset, value, truncate) =>
            {
                byte[] bytes = [.. encoded[which]];
                offset %= bytes.Length;
                bytes[offset] = value;
                try
                {
                    Codec.Decode(new EncodedPayload(PayloadFormat.Json, truncate ? bytes[..offset] : bytes));
                }
                catch (PayloadException)
                {
                }
            },
            inputs: 20_000);
    }

    private static string TextOf(EncodedPayload payload) => Encoding.UTF8.GetString(payload.Bytes.Span);

    private static EncodedPayload Payload(string text) => new(PayloadFormat.Json, Encoding.UTF8.GetBytes(text.Trim()));

    private static T Read<T>(string json) =>
        Assert.IsType<T>(new PayloadCodec([typeof(T)]).DecodeResult(Payload($"{typeof(T).FullName} {json}")));

    public sealed record Order2(
        string Item,
        int Count,
        string? Customer,
        string Remark,
        ImmutableArray<string> Tags,
        List<string> Parts,
        int Priority = 9)
    {
        public string Note { get; init; } = "none";

        public Size Size { get; init; }

        public IReadOnlyDictionary<string, int> Prices { get; init; } = null!;

        public required string Needed { get; init; }
    }

    public readonly record struct Measure(string Unit, List<int> Parts);

    [PayloadName("Raft.Tests.Actors.Protocol.Serialization.Deposit")]
    public sealed record Payment(string Account, long Amount);

    public sealed record Moments(DateTimeOffset At, Dictionary<DateTimeOffset, int> By, DateTimeOffset Then);

    [JsonConverter(typeof(JsonStringEnumConverter))]
    public enum Colour
    {
        Blue,
        Red,
    }

    public sealed record Sizes(Dictionary<Size, int> Counts, Colour Colour);

    public sealed record Pairs(List<KeyValuePair<string, int>> All, Tuple<int, string> Tuple, (int Number, string Text) Values);

    public sealed record Put(int Count) : IStep;

    public sealed record Take(string What) : IStep;

    public sealed record Plan(IStep[] Steps);

    public sealed class Mismatch(int other)
    {
        public int Count { get; } = other;
    }

    public sealed record Cached(int Number)
    {
        [NotStored]
        private readonly int _square = Number * Number;

        public int Square => _square == 0 ? Number * Number : _square;
    }
}
