using System.Text;
using System.Text.Json.Serialization;
using Raft.Actors.Serialization.Json;
using Raft.Tables.Json;

namespace Raft.Tests.Actors.Serialization.Json;

/// <summary>The fast path may decline anything. What it accepts, the contract must treat in just the same way.</summary>
public sealed class DirectCodecTests
{
    public enum Shade
    {
        Light,
        Dark,
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Accepted_values_get_the_bytes_that_the_contract_verifies(bool isState)
    {
        var contract = isState ? JsonContract.States : JsonContract.Payloads;
        var codec = contract.FindDirectCodec(typeof(Sample))!;
        var generator = new Generator(new Random(1));
        var accepted = 0;

        for (var i = 0; i < 2000; i++)
        {
            var value = generator.Next();
            if (codec.TryWrite(value) is { } json)
            {
                accepted++;
                Assert.Equal(contract.WriteVerified(value, typeof(Sample)), json);
                AssertReadsAlike(contract, json, codec.TryRead(json)!);
            }
        }

        Assert.InRange(accepted, 500, 1800);
    }

    [Fact]
    public void Accepted_json_is_read_as_the_contract_reads_it()
    {
        string[] insertions = ["", "0", "9", "-", ".", "e1", "\"", "\\", ",", "}", "]", " ", "\n", "\u00ff", "null", ",\"X\":1"];
        var generator = new Generator(new Random(1));
        var codec = JsonContract.States.FindDirectCodec(typeof(Sample))!;
        var samples = Enumerable.Range(0, 100).Select(_ => codec.TryWrite(generator.Next())).OfType<byte[]>();
        var edits = from json in samples.Where(static json => json.Length < 1000).Take(2)
                    from position in Enumerable.Range(0, json.Length)
                    from insertion in insertions.Select(Encoding.Latin1.GetBytes)
                    from removed in Enumerable.Range(0, 2)
                    select (byte[])[.. json[..position], .. insertion, .. json[(position + removed)..]];
        var accepted = 0;

        foreach (var changed in edits)
        {
            if (codec.TryRead(changed) is { } value)
            {
                accepted++;
                AssertReadsAlike(JsonContract.States, changed, value);
            }
        }

        Assert.InRange(accepted, 200, 5000);
    }

    [Theory]
    [InlineData(typeof(Hiding))]
    [InlineData(typeof(Forgetting))]
    [InlineData(typeof(Omitting))]
    [InlineData(typeof(Notified))]
    [InlineData(typeof(Recursive))]
    [InlineData(typeof(SpecialPart))]
    [InlineData(typeof(HashSet<string>))]
    [InlineData(typeof(byte[]))]
    public void Type_with_more_than_its_properties_has_no_fast_path(Type type) =>
        Assert.Null(JsonContract.States.FindDirectCodec(type));

    [Fact]
    public void Value_that_a_constructor_would_alter_is_refused_on_the_fast_path_too()
    {
        Assert.Throws<RoundTripException>(static () => Write(new Generated.Clamping(1) with { Count = -1 }));
        Assert.Throws<RoundTripException>(static () => Write(new Swapping(1, 2, 3, 4, 5)));
        Assert.Equal("""[{"Name":"a"}]"""u8, Write(new List<Trimming> { new(" a") }));

        static byte[] Write(object row)
        {
            var codec = RowCodec.Of(row.GetType());
            Assert.NotNull(codec.Direct);
            return codec.Write(row);
        }
    }

    [Fact]
    public void Object_is_declined_once_its_constructor_fails()
    {
        Scoped.CurrentTenant.Value = "ann";
        var value = new Scoped { Tenant = "bob" };
        var codec = JsonContract.States.FindDirectCodec(typeof(Scoped))!;
        var json = codec.TryWrite(value)!;
        Assert.NotNull(codec.TryReadBack(json));

        Scoped.CurrentTenant.Value = null;

        Assert.Null(codec.TryReadBack(json));
    }

    private static void AssertReadsAlike(JsonContract contract, byte[] json, object value)
    {
        Assert.Equal(contract.Write(contract.Read(json, typeof(Sample)), typeof(Sample)), contract.Write(value, typeof(Sample)));
        Assert.Null(JsonUsage.FindUnknown(json, contract.ShapeOf(typeof(Sample))));
    }

    public sealed class Scoped
    {
        public static readonly AsyncLocal<string?> CurrentTenant = new();

        public string Tenant { get; set; } = CurrentTenant.Value ?? throw new InvalidOperationException("no tenant");
    }

    public sealed record Sample(
        string Text, string? Note, byte Small, long Large, int? Optional, decimal Amount, double Ratio, bool Flag, DateTime Time,
        DateTimeOffset? Offset, TimeSpan Span, Shade Shade, Key Key, List<Part?> Parts, string?[] Tags, string?[]? Others)
    {
        [JsonPropertyName("a \"\u00e4\"")]
        public Part? Main { get; init; }
    }

    public readonly record struct Key(Guid Value);

    public class Part
    {
        public int Count { get; set; } = 1;
    }

    public sealed class SpecialPart : Part;

    public sealed record Trimming(string Name)
    {
        public string Name { get; } = Name.Trim();
    }

    public sealed class Swapping(int a, int b, int c, int d, int e)
    {
        public int A { get; } = a;

        public int B { get; } = b;

        public int C { get; } = c;

        public int D { get; } = e;

        public int E { get; } = d;
    }

    public sealed class Clamping
    {
        public int Count { get; set => field = Math.Max(0, value); }
    }

    public sealed record Hiding(int Count)
    {
        internal int Secret { get; set; }
    }

    public sealed record Forgetting(int Count, [property: NotStored] int Cache);

    public sealed record Omitting([property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] int Count);

    public sealed record Recursive(int Count, Recursive? Next);

    public sealed class Notified : IJsonOnDeserialized
    {
        public int Count { get; set; }

        public void OnDeserialized() => Count++;
    }

    private sealed class Generator(Random random)
    {
        public Sample Next()
        {
            var kind = Pick(DateTimeKind.Utc, DateTimeKind.Unspecified, DateTimeKind.Local);
            var time = new DateTime(random.NextInt64(DateTime.MaxValue.Ticks / 2), kind);
            var part = Pick(new Part { Count = Pick(7, 0, 1) }, null, new SpecialPart { Count = 7 });
            var tags = Pick<string?[]>([Text(), Text()], null!, [], [null]);
            return new Sample(
                Text()!,
                Text(),
                (byte)random.Next(256),
                Pick(random.NextInt64() >> random.Next(64), long.MinValue, long.MaxValue, -1),
                Pick<int?>(random.Next(), null, 0),
                Pick(Amount(), decimal.MinValue, decimal.Negate(0.00m), 1e-28m, 0, 0.00m, 1.500m, 99_999_999_999_999.9999m),
                Pick(random.NextDouble(), double.NaN, double.NegativeZero, double.MaxValue, double.Epsilon),
                random.Next(2) == 0,
                Pick(time, time.Date, default, DateTime.MaxValue),
                Pick<DateTimeOffset?>(null, new DateTimeOffset(time.Ticks, TimeSpan.FromMinutes(-90))),
                Pick(time.TimeOfDay, TimeSpan.MinValue),
                Pick(Shade.Dark, Shade.Light, (Shade)9),
                Pick(new Key(Guid.AllBitsSet), default),
                Pick<List<Part?>>([part], [], [part, part], [part, null]),
                tags,
                Pick<string?[]?>(null, tags, []))
            {
                Main = Pick(new Part { Count = 2 }, null, part),
            };
        }

        private decimal Amount() => new(random.Next(), Pick(0, -1), 0, random.Next(2) == 0, (byte)random.Next(12));

        private string? Text() =>
            Pick($"a{(char)random.Next(160)}b", null, string.Empty, "\ud83d", "\ud83d\ude00\u2028", new string('x', 1100));

        private T Pick<T>(T usual, T rare, params T[] others)
        {
            T[] unusual = [rare, .. others];
            return random.Next(10) > 0 ? usual : unusual[random.Next(unusual.Length)];
        }
    }
}
