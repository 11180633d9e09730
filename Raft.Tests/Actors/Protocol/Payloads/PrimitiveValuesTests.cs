using Raft.Actors.Protocol.Payloads;

namespace Raft.Tests.Actors.Protocol.Payloads;

public sealed class PrimitiveValuesTests
{
    private const int MaxBytes = 1024;

    public static TheoryData<object> Values => new(
        0L, long.MinValue, long.MaxValue, 0, int.MinValue, int.MaxValue, true, false, 0.1, double.NaN, double.NegativeInfinity,
        string.Empty, "a", "grüße", "\ud83d\ude00",
        new string('x', 252), new string('x', 253), new string('x', 254), new string('x', 255),
        new string('ü', 127), new string('x', 300));

    [Theory]
    [MemberData(nameof(Values))]
    public void Primitive_value_round_trips(object value) =>
        Assert.Equal(value, PrimitiveValues.Read(PrimitiveValues.Write(value, MaxBytes)));

    [Theory]
    [MemberData(nameof(Values))]
    public void Truncated_value_or_trailing_bytes_are_rejected(object value)
    {
        var bytes = PrimitiveValues.Write(value, MaxBytes)!;

        for (var length = 0; length < bytes.Length; length++)
        {
            var truncated = bytes[..length];
            Assert.Throws<PayloadException>(() => PrimitiveValues.Read(truncated));
        }

        Assert.Throws<PayloadException>(() => PrimitiveValues.Read([.. bytes, 0]));
    }

    [Fact]
    public void Decimals_and_arrays_are_not_encoded_as_plain_values()
    {
        Assert.Null(PrimitiveValues.Write(1.5m, MaxBytes));
        Assert.Null(PrimitiveValues.Write(new[] { 1 }, MaxBytes));
        Assert.Throws<PayloadException>(() => PrimitiveValues.Read([252, 8, 0, 0, 0, 0]));
    }

    [Fact]
    public void Oversized_value_is_rejected_with_its_size()
    {
        Assert.Equal(MaxBytes, PrimitiveValues.Write(new string('x', MaxBytes - 6), MaxBytes)!.Length);
        Assert.Equal(MaxBytes + 1, Assert.Throws<PayloadException>(
            () => PrimitiveValues.Write(new string('x', MaxBytes - 5), MaxBytes)).Size);
    }

    // The bytes encode a long string whose four-byte length is negative.
    [Fact]
    public void Negative_string_length_is_rejected() =>
        Assert.Throws<PayloadException>(() => PrimitiveValues.Read([7, 255, 255, 255, 255, 255]));
}
