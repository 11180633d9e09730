using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Serialization.Json;

[assembly: Raft.PayloadConverter(typeof(Raft.Tests.Actors.Protocol.Payloads.SingleReadTests.LevelConverter))]

namespace Raft.Tests.Actors.Protocol.Payloads;

/// <summary>Tests that a command is read only once per server, and that this loses none of the guards.</summary>
public sealed class SingleReadTests
{
    private static readonly PayloadCodec Codec = new([typeof(Order), typeof(Converted)]);

    public enum Size
    {
        Small,
        Large,
    }

    public enum Level
    {
        Low,
        High,
    }

    [Theory]
    [InlineData("""{"Size":1,"Lines":[{"Count":2}],"Stock":{"1":3},"Pair":{"Item1":1}}""", true)]
    [InlineData("""{"Extra":0}""", true)]
    [InlineData("""{"Extra":1}""", false)]
    [InlineData("""{"@unknown":{"a":1}}""", false)]
    [InlineData("""{"Lines":[{"Extra":1}]}""", false)]
    [InlineData("""{"Pair":{"Item3":1}}""", false)]
    [InlineData("""{"Size":7}""", false)]
    [InlineData("""{"Stock":{"7":3}}""", false)]
    public void Command_is_refused_only_if_an_unknown_member_holds_data(string json, bool isAccepted)
    {
        Assert.Equal(isAccepted, Record.Exception(() => Codec.Decode(PayloadOf<Order>(json))) is not PayloadException);
    }

    [Fact]
    public void Copy_that_the_client_read_back_is_used_only_once()
    {
        var order = new Order(Size.Large, [], [], default);
        var captured = Codec.Capture(order);
        var before = Order.Created;

        var first = Codec.EncodeReadable(captured).Copy;
        Assert.Equal(before, Order.Created);
        var second = Codec.EncodeReadable(captured).Copy;

        Assert.Equal(3, new HashSet<object?>([order, first, second], ReferenceEqualityComparer.Instance).Count);
    }

    [Fact]
    public void Copy_is_not_used_by_a_server_that_lacks_its_type_or_an_enum_value()
    {
        var valid = Codec.Capture(new Order(Size.Large, [], [], default));
        var undeclared = Codec.Capture(new Order((Size)7, [], [], default));

        Assert.Throws<PayloadException>(() => new PayloadCodec([]).EncodeReadable(valid));
        Assert.Throws<PayloadException>(() => Codec.EncodeReadable(undeclared));
    }

    [Fact]
    public void Undeclared_value_of_an_enum_with_its_own_converter_is_refused()
    {
        Assert.Throws<PayloadException>(() => Codec.Decode(PayloadOf<Converted>("""{"Level":7}""")));
        Assert.Throws<PayloadException>(() => Codec.EncodeReadable(Codec.Capture(new Converted((Level)7))));
    }

    private static EncodedPayload PayloadOf<T>(string json) =>
        new(PayloadFormat.Json, Encoding.UTF8.GetBytes($"{JsonContract.NameOf(typeof(T))} {json}"));

    public sealed record Order(Size Size, Line[] Lines, Dictionary<Size, int> Stock, (int, int) Pair)
    {
        [ThreadStatic]
        private static int _created;

        public static int Created => _created;

        [NotStored]
        public int Serial { get; } = _created++;
    }

    public sealed record Line(int Count);

    public sealed record Converted(Level Level);

    internal sealed class LevelConverter : JsonConverter<Level>
    {
        public override Level Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            (Level)reader.GetInt32();

        public override void Write(Utf8JsonWriter writer, Level value, JsonSerializerOptions options) =>
            writer.WriteNumberValue((int)value);
    }
}
