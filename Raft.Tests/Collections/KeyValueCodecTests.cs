using CsCheck;
using Raft.Collections.StateMachine;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Collections;

public sealed class KeyValueCodecTests
{
    private static readonly Gen<KeyValueCondition> AnyCondition = Gen.OneOf(
        Gen.Const(KeyValueCondition.None),
        Gen.Const(KeyValueCondition.Absent),
        Gen.Const(KeyValueCondition.Present),
        Gen.Long.Select(KeyValueCondition.VersionIs),
        Gen.Byte.Array[0, 30].Select(static value => KeyValueCondition.ValueIs(value)));

    private static readonly Gen<KeyValueCommand> AnyCommand = Gen.Select(
        Gen.Bool, Gen.Byte.Array[1, 30], Gen.Byte.Array[0, 30], AnyCondition,
        static (put, key, value, condition) => put
            ? KeyValueCommand.Put(key, value, condition)
            : KeyValueCommand.Delete(key, condition));

    [Fact]
    [Trait("Category", TestSeed.Category)]
    public void Command_round_trips() => AnyCommand.TryEach(command =>
    {
        Assert.True(KeyValueCommandCodec.TryDecode(KeyValueCommandCodec.Encode(command), out var decoded, out _));
        Assert.Equal(command, decoded);
    });

    [Fact]
    [Trait("Category", TestSeed.Category)]
    public void Command_that_is_truncated_or_has_trailing_bytes_is_rejected() => AnyCommand.TryEach(command =>
    {
        var bytes = KeyValueCommandCodec.Encode(command);
        for (var length = 0; length < bytes.Length; length++)
        {
            Assert.False(KeyValueCommandCodec.TryDecode(bytes.AsMemory(0, length), out _, out var error));
            Assert.NotEmpty(error);
        }

        Assert.False(KeyValueCommandCodec.TryDecode((byte[])[.. bytes, 0], out _, out _));
    });

    [Fact]
    [Trait("Category", TestSeed.Category)]
    public void Decoding_arbitrary_bytes_never_throws() => Gen.Byte.Array[0, 60].TryEach(static bytes =>
    {
        if (KeyValueCommandCodec.TryDecode(bytes, out var command, out _))
        {
            Assert.Equal(bytes, KeyValueCommandCodec.Encode(command));
        }

        _ = KeyValueResult.Decode(bytes);
        _ = KeyValueQueryResult.Decode(bytes);
    });

    [Fact]
    public void Decoder_enforces_key_and_value_size_limits()
    {
        const int Key = KeyValueLimits.MaxKeyBytes;
        const int Value = KeyValueLimits.MaxValueBytes;
        const int Expected = KeyValueLimits.MaxExpectedValueBytes;

        Assert.True(Fits(Key, Value, Expected));
        Assert.False(Fits(0, 1, 1));
        Assert.False(Fits(Key + 1, Value, Expected));
        Assert.False(Fits(Key, Value + 1, Expected));
        Assert.False(Fits(Key, Value, Expected + 1));
        var largest = KeyValueCommand.Put(new byte[Key], new byte[Value], KeyValueCondition.ValueIs(new byte[Expected]));
        Assert.True(KeyValueCommandCodec.Encode(largest).Length <= KeyValueLimits.MaxCommandBytes);

        static bool Fits(int key, int value, int expected) => KeyValueCommandCodec.TryDecode(
            KeyValueCommandCodec.Encode(
                KeyValueCommand.Put(new byte[key], new byte[value], KeyValueCondition.ValueIs(new byte[expected]))),
            out _, out _);
    }

    [Fact]
    public void Command_encoding_matches_the_format_stored_in_existing_logs()
    {
        var put = KeyValueCommand.Put("k"u8.ToArray(), "v"u8.ToArray(), KeyValueCondition.VersionIs(258));

        Assert.Equal(
            "020103" + "016B" + "8404" + "0176", Convert.ToHexString(KeyValueCommandCodec.Encode(put)));
        Assert.Equal(
            "020200016B", Convert.ToHexString(KeyValueCommandCodec.Encode(KeyValueCommand.Delete("k"u8.ToArray()))));
    }

    [Fact]
    public void Command_and_query_results_round_trip()
    {
        var result = new KeyValueResult(KeyValueResultKind.ConditionFailed, true, 17, "why");
        Assert.Equal(result, KeyValueResult.Decode(result.Encode()));
        var count = new KeyValueQueryResult.Count(3, 77);
        Assert.Equal(count, KeyValueQueryResult.Decode(count.Encode()));
        var value = Assert.IsType<KeyValueQueryResult.Value>(
            KeyValueQueryResult.Decode(new KeyValueQueryResult.Value(9, "v"u8.ToArray()).Encode()));
        Assert.Equal((9L, "v"), (value.Version, System.Text.Encoding.ASCII.GetString(value.Bytes.Span)));
        var keys = Assert.IsType<KeyValueQueryResult.KeyList>(KeyValueQueryResult.Decode(
            new KeyValueQueryResult.KeyList(ImmutableArray.Create(new ListedKey("a"u8.ToArray(), 1)), true).Encode()));
        Assert.True(keys.Truncated);
        Assert.Equal(1, Assert.Single(keys.Entries).Version);
    }

    [Fact]
    public void Decoding_a_malformed_query_throws_FormatException() =>
        Assert.Throws<FormatException>(() => KeyValueQuery.Decode(new byte[] { 1, 9 }));
}
