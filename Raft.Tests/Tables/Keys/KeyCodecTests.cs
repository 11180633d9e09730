using Raft.Tables.Keys;

namespace Raft.Tests.Tables.Keys;

public sealed class KeyCodecTests
{
    private static readonly DateTimeOffset Noon = new(2026, 1, 1, 12, 0, 0, TimeSpan.Zero);

    [Fact]
    public void Long_has_the_bytes_of_a_wider_integer_at_each_change_of_length()
    {
        var numbers = Enumerable.Range(0, 64).SelectMany(static bit => new[] { 1L << bit, (1L << bit) - 1 });

        Assert.All(
            numbers.SelectMany(static number => new[] { number, ~number }),
            static number => Assert.Equal(
                KeyCodec.Of(typeof(Int128)).Encode((Int128)number), KeyCodec.Of(typeof(long)).Encode(number)));
    }

    [Fact]
    public void Keys_are_read_back_and_their_bytes_sort_as_they_do()
    {
        AssertAscending(long.MinValue, -32769, -257, -256, -129, -128, -1, 0, 1, 127, 128, 255, 256, long.MaxValue);
        AssertAscending(0UL, 1UL << 63, ulong.MaxValue);
        AssertAscending(decimal.MinValue, -1.5m, -1e-28m, 0m, 1e-28m, 0.1m, 2m, 10m, decimal.MaxValue);
        AssertAscending(double.NegativeInfinity, -1.5, -double.Epsilon, 0, double.Epsilon, 2, double.PositiveInfinity);
        AssertAscending(Half.NegativeInfinity, Half.MinValue, Half.NegativeOne, -Half.Epsilon, Half.Zero);
        AssertAscending(Half.Zero, Half.Epsilon, Half.One, Half.MaxValue, Half.PositiveInfinity);
        AssertAscending("", "\0", "\0\0", "\u0001", "\u0002", "\u0003", "B", "a", "a\0", "ab", "é");
        AssertAscending(DateTimeOffset.MinValue, Noon.ToOffset(TimeSpan.FromHours(9)), Noon.AddTicks(1), DateTimeOffset.MaxValue);
        AssertAscending(DateOnly.MinValue, new DateOnly(2026, 1, 1));
        AssertAscending(TimeSpan.MinValue, TimeSpan.Zero, TimeSpan.FromDays(1));
        AssertAscending(Guid.Empty, Guid.CreateVersion7(Noon), Guid.CreateVersion7(Noon.AddYears(1)), Guid.AllBitsSet);
        AssertAscending(DayOfWeek.Sunday, DayOfWeek.Saturday);
        AssertAscending<(string?, int?)>((null, 5), ("", null), ("a", null), ("a", -1), ("a", 9), ("a\0", 0), ("ab", 0));
        AssertAscending(new Seat(new Hall(1), 9), new Seat(new Hall(2), 1), new Seat(new Hall(2), 10));
        AssertAscending((1, 1, 1, 1, 1, 1, 1, false), (1, 1, 1, 1, 1, 1, 1, true));
    }

    [Fact]
    public void Equal_keys_and_compatible_types_have_the_same_bytes()
    {
        Assert.Equal(BytesOf(1.5m), BytesOf(1.500m));
        Assert.Equal(BytesOf(0.0), BytesOf(-0.0));
        Assert.Equal(BytesOf(Half.Zero), BytesOf(Half.NegativeZero));
        Assert.Equal(BytesOf(Noon), BytesOf(Noon.ToOffset(TimeSpan.FromHours(2))));
        Assert.Equal(BytesOf(7L), BytesOf(new Hall(7)));
        Assert.Equal(KeyCodec.Of(typeof(long)).Signature, KeyCodec.Of(typeof(Hall)).Signature);
    }

    [Fact]
    public void Key_that_would_change_or_collide_is_refused()
    {
        Assert.Throws<ArgumentException>(() => BytesOf("a\uD83D"));
        Assert.Throws<ArgumentException>(() => BytesOf(Noon.LocalDateTime));
        Assert.Throws<ArgumentException>(() => BytesOf(double.NaN));
        Assert.Throws<ArgumentException>(() => BytesOf(Half.NaN));
        Assert.Throws<NotSupportedException>(() => KeyCodec.Of(typeof(int[])));
        Assert.Throws<NotSupportedException>(() => KeyCodec.Of(typeof(Folder)));
    }

    private static byte[] BytesOf<T>(T key) => KeyCodec.Of(typeof(T)).Encode(key);

    private static void AssertAscending<T>(params T[] keys)
    {
        Assert.Equal(keys, keys.Select(static key => (T)KeyCodec.Of(typeof(T)).Decode(BytesOf(key))));
        Assert.All(
            Enumerable.Zip(keys, keys.Skip(1)),
            static pair => Assert.True(BytesOf(pair.First).AsSpan().SequenceCompareTo(BytesOf(pair.Second)) < 0, $"{pair}"));
    }

    private readonly record struct Hall(int Value);

    private sealed record Seat(Hall Hall, int Number);

    private sealed record Folder(Folder Parent, string Name);
}
