using Raft.Tables.Keys;

namespace Raft.Tests.Tables.Keys;

public sealed class KeyTextTests
{
    [Fact]
    public void Keys_of_every_type_are_readable_and_parse_back()
    {
        Check("Ann Doe", "Ann Doe");
        Check("null", "\"null\"");
        Check(" a\n", "\" a\\n\"");
        Check((-7, UInt128.MaxValue, DayOfWeek.Monday), $"-7,{UInt128.MaxValue},1");
        Check((1.25m, 0.1, 0.1f, true, ','), "1.25,0.1,0.1,True,\",\"");
        Check(((Half)0.1, Half.NegativeInfinity), "0.1,-Infinity");
        Check((Guid.Empty, new DateOnly(2026, 1, 31)), $"{Guid.Empty},2026-01-31");
        Check((new TimeOnly(8, 0, 1, 5), TimeSpan.FromHours(25)), "08:00:01.005,1.01:00:00");
        Check(DateTime.UnixEpoch, "1970-01-01T00:00:00Z");
        Check(DateTimeOffset.UnixEpoch.AddTicks(1), "1970-01-01T00:00:00.0000001Z");
        Check(new Seat("a\",(", (1, string.Empty)), "\"a\\\",(\",(1,\"\")");
        Check(new Seat(null, null), "null,null");
        Check(((1, 2), new Seat("a", (3, "b"))), "(1,2),(a,(3,b))");
    }

    [Theory]
    [InlineData(typeof(int), "x")]
    [InlineData(typeof((int, string)), "1")]
    [InlineData(typeof((int, string)), "1,a,b")]
    [InlineData(typeof(string), "\"open")]
    public void Text_that_is_no_key_is_refused_with_the_expected_type(Type type, string text)
    {
        var codec = KeyCodec.Of(type);

        var refused = Assert.Throws<FormatException>(() => KeyText.Parse(codec.Format, text));

        Assert.Contains(codec.Signature, refused.Message, StringComparison.Ordinal);
    }

    private static void Check<T>(T key, string text)
    {
        var codec = KeyCodec.Of(typeof(T));
        Assert.Equal(text, KeyText.Format(codec.Format, codec.Encode(key)));
        Assert.Equal(codec.Encode(key), KeyText.Parse(codec.Format, text));
    }

    private sealed record Seat(string? Hall, (int, string)? Position);
}
