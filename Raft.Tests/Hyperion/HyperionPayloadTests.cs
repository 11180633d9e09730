using CsCheck;
using Raft.Actors.Protocol.Payloads;
using Raft.Hyperion;
using Raft.Tests.Actors.Protocol.Serialization;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Hyperion;

public sealed class HyperionPayloadTests
{
    private static readonly PayloadCodec Codec = CodecOf(
        typeof(Deposit), typeof(Account), typeof(Everything), typeof(Point), typeof(Holder), typeof(Node), typeof(Derived),
        typeof(Circle), typeof(Shapes), typeof(OwnList), typeof(Strings));

    public static TheoryData<string> Values => [.. PayloadSamples.Objects.Keys];

    [Theory]
    [MemberData(nameof(Values))]
    public void Sample_value_round_trips(string name)
    {
        var value = PayloadSamples.Objects[name];
        var encoded = Codec.Encode(value);
        Assert.Equal(PrimitiveValues.Write(value, Codec.MaxBytes) is null, encoded.Format == PayloadFormat.Hyperion);
        var decoded = Codec.Decode(encoded);
        Assert.Equal(value.GetType(), decoded!.GetType());
        Assert.Equal(Dump.Of(value), Dump.Of(decoded));
    }

    [Fact]
    public void Number_of_any_type_round_trips_without_being_listed()
    {
        var codec = CodecOf();
        object[] numbers =
        [
            sbyte.MinValue, byte.MaxValue, short.MinValue, ushort.MaxValue, int.MinValue, uint.MaxValue, long.MinValue,
            ulong.MaxValue, 1.5f, 2.5, -12.50m,
        ];

        Assert.All(numbers, number => Assert.Equal(number, codec.Decode(codec.Encode(number))));
        Assert.Equal(new List<decimal> { 1.5m }, codec.Decode(codec.Encode(new List<decimal> { 1.5m })));
    }

    [Fact]
    public void Null_and_raw_bytes_bypass_the_serializer()
    {
        var bytes = new byte[] { 1, 2 };
        Assert.Equal(PayloadFormat.Null, Codec.Encode(null).Format);
        Assert.Null(Codec.Decode(Codec.Encode(null)));
        Assert.Equal(new EncodedPayload(PayloadFormat.Bytes, bytes), Codec.Encode(bytes));
        Assert.Equal(new ReadOnlyMemory<byte>(bytes), Codec.Decode(Codec.Encode(new ReadOnlyMemory<byte>(bytes))));
        var encoded = Codec.Encode("x");
        Assert.Equal(encoded, Codec.Encode(encoded));
        Assert.Throws<PayloadException>(() => Codec.Decode(new EncodedPayload((PayloadFormat)9, bytes)));
    }

    [Fact]
    public void Encoding_an_unlisted_type_fails_and_names_the_setting()
    {
        var failure = Assert.Throws<PayloadException>(() => Codec.Encode(new Unlisted("x")));
        Assert.Contains($"{typeof(Unlisted)}, Raft.Tests", failure.Message, StringComparison.Ordinal);
        Assert.Contains("raft.types", failure.Message, StringComparison.Ordinal);
        Assert.Throws<PayloadException>(() => Codec.Encode(Guid.Empty));
        Assert.Throws<PayloadException>(() => Codec.Encode(new object()));
        Assert.Throws<PayloadException>(() => Codec.Encode(typeof(Deposit)));
    }

    [Fact]
    public void Encoding_an_unlisted_type_nested_in_a_listed_one_fails()
    {
        var failure = Assert.Throws<PayloadException>(() => Codec.Encode(new Holder(new Unlisted("x"))));
        Assert.Contains("Raft.Tests.Actors.Protocol.Serialization.Unlisted", failure.Message, StringComparison.Ordinal);
        Assert.Throws<PayloadException>(() => Codec.Encode(new Holder(typeof(string))));
        Assert.Throws<PayloadException>(() => Codec.Encode(new Holder(new Action(() => { }))));
        Assert.Throws<PayloadException>(() => Codec.Encode(new Holder(new InvalidOperationException("x"))));
    }

    [Fact]
    public void Decoding_an_unlisted_type_fails_even_when_it_is_nested()
    {
        var other = CodecOf(typeof(Unlisted), typeof(Holder), typeof(Deposit));
        Assert.Throws<PayloadException>(() => Codec.Decode(other.Encode(new Unlisted("x"))));
        Assert.Throws<PayloadException>(() => Codec.Decode(other.Encode(new List<Unlisted> { new("x") })));
        var failure = Assert.Throws<PayloadException>(() => Codec.Decode(other.Encode(new Holder(new Unlisted("x")))));
        Assert.Contains(
            "'Raft.Tests.Actors.Protocol.Serialization.Holder, Raft.Tests', or a type that it contains",
            failure.Message, StringComparison.Ordinal);
        Assert.Equal(new Holder(new Deposit("a", 1)), Codec.Decode(other.Encode(new Holder(new Deposit("a", 1)))));

        // This byte is Hyperion's marker for a plain System.Object, which is not allowed as a top-level payload.
        Assert.Throws<PayloadException>(() => Codec.Decode(new EncodedPayload(PayloadFormat.Hyperion, new byte[] { 1 })));
    }

    [Fact]
    public void Hyperion_type_filter_rejects_an_unlisted_type()
    {
        var types = new PayloadTypes([typeof(Deposit)]);
        Assert.True(types.IsAllowed(PayloadShape.NameOf(typeof(Deposit))));
        Assert.True(types.IsAllowed(typeof(Deposit).AssemblyQualifiedName!));
        Assert.False(types.IsAllowed(PayloadShape.NameOf(typeof(Unlisted))));
        Assert.False(types.IsAllowed("System.Diagnostics.Process, System.Diagnostics.Process"));
    }

    [Fact]
    public void Reordered_or_extended_type_list_decodes_existing_payloads()
    {
        var first = CodecOf(typeof(Deposit), typeof(Account));
        var reordered = CodecOf(typeof(Account), typeof(Deposit));
        var grown = CodecOf(typeof(Account), typeof(Circle), typeof(Deposit), typeof(Everything));
        foreach (var value in new object[] { new Deposit("a", 7), new Account("a", [new Deposit("b", 1)]) })
        {
            var encoded = first.Encode(value);
            Assert.Equal(Convert.ToHexString(encoded.Bytes.Span), Convert.ToHexString(grown.Encode(value).Bytes.Span));
            Assert.Equal(Dump.Of(value), Dump.Of(reordered.Decode(encoded)));
            Assert.Equal(Dump.Of(value), Dump.Of(grown.Decode(encoded)));
        }
    }

    [Theory]
    [InlineData("09FFFFFF7F")]
    [InlineData("07FFFFFFFF70")]
    [InlineData("FC08FFFFFF1F")]
    [InlineData("FC07FFFFFF7F")]
    [InlineData("FC02FFFFFFFF")]
    [InlineData("FFFFFFFF7F")]
    [InlineData("FBFFFFFF7F")]
    [InlineData("10FFFFFFFF7F")]
    public void Hostile_length_is_rejected_without_a_large_allocation(string hex)
    {
        var payload = new EncodedPayload(PayloadFormat.Hyperion, Convert.FromHexString(hex));
        Assert.Throws<PayloadException>(() => Codec.Decode(payload));
        var before = GC.GetAllocatedBytesForCurrentThread();
        Assert.Throws<PayloadException>(() => Codec.Decode(payload));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 20_000);
    }

    [Theory]
    [InlineData("array of records")]
    [InlineData("list of records")]
    [InlineData("immutable list")]
    [InlineData("everything")]
    public void Hostile_count_at_any_offset_causes_bounded_allocation(string name)
    {
        var bytes = Codec.Encode(PayloadSamples.Objects[name]).Bytes.ToArray();
        var before = GC.GetAllocatedBytesForCurrentThread();
        for (var position = 0; position <= bytes.Length - 4; position++)
        {
            byte[] damaged = [.. bytes];
            damaged.AsSpan(position, 4).Fill(0x7F);
            TryDeserialize(damaged);
        }

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 100_000L * bytes.Length);
    }

    [Fact]
    [Trait("Category", TestSeed.Category)]
    public void Random_bytes_throw_only_PayloadException() =>
        Gen.Byte.Array[0, 100].TryEach(static bytes => { TryDeserialize(bytes); }, inputs: 20_000);

    [Fact]
    [Trait("Category", TestSeed.Category)]
    public void Corrupt_payloads_throw_only_PayloadException()
    {
        var encoded = PayloadSamples.Objects.Values.Select(static value => Codec.Encode(value).Bytes.ToArray())
            .Where(static bytes => bytes.Length < 5000).ToArray();
        Gen.Select(Gen.Int[0, encoded.Length - 1], Gen.Int[0, 10_000], Gen.Byte, Gen.Bool).TryEach(
            (which, position, value, truncate) =>
            {
                byte[] bytes = [.. encoded[which]];
                if (truncate)
                {
                    bytes = bytes[..(position % bytes.Length)];
                    Assert.False(TryDeserialize(bytes));
                    return;
                }

                bytes[position % bytes.Length] = value;
                TryDeserialize(bytes);
            },
            inputs: 20_000);
    }

    [Fact]
    public void Nesting_depth_is_limited_for_both_encoding_and_decoding()
    {
        var deep = Nested(PayloadInspector.MaxDepth);
        Assert.Equal(deep, Codec.Decode(Codec.Encode(deep)));
        Assert.Throws<PayloadException>(() => Codec.Encode(Nested(PayloadInspector.MaxDepth + 1)));

        // These 100 KB would make Hyperion recurse until the stack overflows.
        var start = Codec.Encode(new Node(0, null)).Bytes.ToArray()[..^1];
        byte[] hostile =
            [.. start, .. Enumerable.Repeat(new byte[] { 254, 0, 0, 0, 0, 0, 0 }, 15_000).SelectMany(static bytes => bytes), 0];
        Assert.Throws<PayloadException>(() => Codec.Decode(new EncodedPayload(PayloadFormat.Hyperion, hostile)));
    }

    [Fact]
    public void Number_of_values_is_limited_before_serialization()
    {
        var types = new PayloadTypes([]);

        ObjectGraph.Describe(new List<int> { 1, 2 }, types, maxValues: 3);
        var failure = Assert.Throws<PayloadException>(() => ObjectGraph.Describe(new List<int> { 1, 2, 3 }, types, maxValues: 3));

        Assert.Contains("more than 3 values", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Serialization_ends_at_the_size_limit()
    {
        var codec = new PayloadCodec([], 200, PayloadFormat.Hyperion);

        var failure = Assert.Throws<PayloadException>(() => codec.Encode(Enumerable.Range(0, 100).ToList()));

        Assert.InRange(failure.Size!.Value, 201, 210);
    }

    [Fact]
    public void Object_that_would_change_in_a_round_trip_is_refused()
    {
        var codec = CodecOf(typeof(Holder), typeof(HashSet<string>), typeof(SortedSet<string>), typeof(Dictionary<string, int>));
        object[] changing =
        [
            new HashSet<string>(StringComparer.OrdinalIgnoreCase) { "a" },
            new SortedSet<string>(StringComparer.Ordinal) { "a", "B" },
            new Dictionary<string, int>(StringComparer.OrdinalIgnoreCase) { ["a"] = 1 },
        ];

        codec.Encode(new Dictionary<string, int>(StringComparer.Ordinal) { ["a"] = 1 });
        foreach (var value in changing)
        {
            var failure = Assert.Throws<PayloadException>(() => codec.Encode(new Holder(value)));
            Assert.Contains($"would change a '{value.GetType()}'", failure.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Oversized_object_is_rejected_with_its_size()
    {
        var codec = new PayloadCodec([], 1000, PayloadFormat.Hyperion);
        Assert.Equal(1000, codec.Encode(new string('x', 994)).Length);
        var failure = Assert.Throws<PayloadException>(() => codec.Encode(new string('x', 1995)));
        Assert.Equal(2001, failure.Size);
        Assert.Equal(5000, codec.Encode(new byte[5000]).Length);
        Assert.Equal(new string('x', 1995), codec.Decode(Codec.Encode(new string('x', 1995))));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void New_codec_is_safe_for_concurrent_first_use()
    {
        for (var round = 0; round < 5; round++)
        {
            var codec = CodecOf(typeof(Deposit), typeof(Account), typeof(Everything));
            Parallel.For(0, 200, new ParallelOptions { MaxDegreeOfParallelism = 8 }, position =>
            {
                object value = (position % 3) switch
                {
                    0 => new Deposit("a", position),
                    1 => new Account("a", [new Deposit("b", position)]),
                    _ => Everything.Sample,
                };
                Assert.Equal(Dump.Of(value), Dump.Of(codec.Decode(codec.Encode(value))));
            });
        }
    }

    [Fact]
    public void Type_names_are_resolved_and_unknown_names_are_configuration_errors()
    {
        var types = PayloadCodec.ResolveTypes(["Raft.Tests.Actors.Protocol.Serialization.Deposit, Raft.Tests", "System.String"]);
        Assert.Equal<Type[]>([typeof(Deposit), typeof(string)], [.. types]);
        var failure = Assert.Throws<RaftConfigurationException>(() => PayloadCodec.ResolveTypes(["Bank.Gone, Raft.Tests"]));
        Assert.Contains("raft.types", failure.Message, StringComparison.Ordinal);
        Assert.Contains("Bank.Gone", failure.Message, StringComparison.Ordinal);
        Assert.Throws<RaftConfigurationException>(() => PayloadCodec.ResolveTypes([""]));
        Assert.Throws<RaftConfigurationException>(() => PayloadCodec.ResolveTypes(["No.Such, Assembly.At.All"]));
    }

    [Theory]
    [InlineData(typeof(Action))]
    [InlineData(typeof(IDisposable))]
    [InlineData(typeof(Type))]
    [InlineData(typeof(InvalidOperationException))]
    [InlineData(typeof(List<>))]
    [InlineData(typeof(int[,]))]
    [InlineData(typeof(Span<int>))]
    [InlineData(typeof(System.Collections.Concurrent.ConcurrentStack<int>))]
    [InlineData(typeof(PageWithTotal))]
    public void Unsupported_type_is_a_configuration_error(Type type)
    {
        var failure = Assert.Throws<RaftConfigurationException>(() => CodecOf(type));
        Assert.Contains("raft.types", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Type_with_changed_properties_is_rejected_with_a_descriptive_error()
    {
        // Simulate two builds of one type: the same name, but one more property.
        var old = new PayloadShape(typeof(Deposit), PayloadShape.NameOf(typeof(Deposit)), []);
        var head = HyperionHeader.Of([old with { Hash = old.Hash + 1 }]);
        byte[] bytes = [.. head, .. Codec.Encode(new Deposit("a", 1)).Bytes.Span[head.Length..]];
        var payload = new EncodedPayload(PayloadFormat.Hyperion, bytes);
        var failure = Assert.Throws<PayloadException>(() => Codec.Decode(payload));
        Assert.Contains("Deposit", failure.Message, StringComparison.Ordinal);
        Assert.Contains("different properties", failure.Message, StringComparison.Ordinal);

        // The leader checks in the same way that every server can read a command's types before it accepts the command.
        var type = Assert.Single(Codec.TypesIn(payload));
        Assert.False(Codec.GetCapabilities("x").SupportsType(type.Hash));
        Assert.Contains("Deposit", type.Name, StringComparison.Ordinal);
    }

    private static PayloadCodec CodecOf(params Type[] types) => new(types, formats: PayloadFormat.Hyperion);

    private static Node? Nested(int depth)
    {
        Node? node = null;
        for (var i = 0; i < depth; i++)
        {
            node = new Node(i, node);
        }

        return node;
    }

    private static bool TryDeserialize(byte[] bytes)
    {
        try
        {
            Codec.Decode(new EncodedPayload(PayloadFormat.Hyperion, bytes));
            return true;
        }
        catch (PayloadException)
        {
            return false;
        }
    }

    private sealed class PageWithTotal : List<int>
    {
        public int Total { get; set; }
    }
}
