using System.Buffers.Binary;
using Raft.Backups.Stores;

namespace Raft.Tests.Backups.Stores;

public sealed class ObjectCodecTests
{
    internal const string OldKey = "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f";
    internal const string NewKey = "bmV3IGtleSBuZXcga2V5IG5ldyBrZXkgbmV3IGtleSE=";
    private const int HeaderBytes = 46;

    private static readonly byte[] Text = "the secret order, and the next order"u8.ToArray();

    public static TheoryData<string?> Keys => [null!, NewKey];

    [Theory]
    [MemberData(nameof(Keys))]
    public async Task Every_changed_bit_and_every_truncation_is_reported_as_damage(string? key)
    {
        var encoded = await EncodeAsync(CodecOf(key), Text, Text, Text);
        var flipped = Enumerable.Range(0, 8 * encoded.Length).Select(bit =>
            encoded.Select((value, position) => position == bit / 8 ? (byte)(value ^ (1 << (bit % 8))) : value).ToArray());
        var cut = Enumerable.Range(0, encoded.Length).Select(length => encoded[..length]);

        foreach (var damaged in flipped.Concat(cut).Append([.. encoded, 0]).Append([.. encoded, .. encoded]))
        {
            var failure = await Assert.ThrowsAsync<InvalidDataException>(() => DecodeAsync(CodecOf(key), damaged));
            Assert.DoesNotContain("encrypted with the key of ID", failure.Message);
        }
    }

    [Theory]
    [MemberData(nameof(Keys))]
    public async Task Only_the_original_sequence_of_chunks_is_accepted(string? key)
    {
        var encoded = await EncodeAsync(CodecOf(key), [1], [2]);
        var own = ChunksOf(encoded, key);
        byte[][] pool = [.. own, .. ChunksOf(await EncodeAsync(CodecOf(key), [3], [4]), key)];
        var sequences = Enumerable.Range(1, 4).SelectMany(length => Enumerable.Range(0, (int)Math.Pow(5, length))
            .Select(number => Enumerable.Range(0, length).Select(digit => pool[number / (int)Math.Pow(5, digit) % 5]).ToArray()));

        foreach (var chunks in sequences)
        {
            var failure = await Record.ExceptionAsync(
                () => DecodeAsync(CodecOf(key), [.. encoded[..HeaderBytes], .. chunks.SelectMany(static one => one)]));
            Assert.True(chunks.SequenceEqual(own) ? failure is null : failure is InvalidDataException, $"{failure}");
        }
    }

    [Fact]
    public async Task Appended_bytes_are_reported_to_a_reader_that_stops_at_the_end_of_its_content()
    {
        using var encoded = new MemoryStream();
        await CodecOf(NewKey).EncodeAsync(encoded, static output => output.WriteAsync(Text).AsTask(), default);
        await using var input = CodecOf(NewKey).Decode(new MemoryStream([.. encoded.ToArray(), 0]));

        await Assert.ThrowsAsync<InvalidDataException>(() => input.ReadExactlyAsync(new byte[Text.Length]).AsTask());
        await Assert.ThrowsAsync<InvalidDataException>(() => input.ReadExactlyAsync(new byte[1]).AsTask());
    }

    [Theory]
    [InlineData(OldKey, $"{NewKey},{OldKey}", false, null)]
    [InlineData($"{NewKey},{OldKey}", NewKey, false, null)]
    [InlineData($"{NewKey}\r\n{OldKey}\n", OldKey, true, "is encrypted with the key of ID")]
    [InlineData(OldKey, null, false, "this process has no key")]
    [InlineData(null, NewKey, false, "allow-unencrypted")]
    [InlineData(null, NewKey, true, null)]
    public async Task First_key_writes_and_all_keys_read(string? writer, string? reader, bool allowsUnencrypted, string? error)
    {
        var encoded = await EncodeAsync(CodecOf(writer), Text);

        var failure = await Record.ExceptionAsync(
            async () => Assert.Equal(Text, await DecodeAsync(CodecOf(reader, allowsUnencrypted), encoded)));

        Assert.True(error is null ? failure is null : failure!.Message.Contains(error, StringComparison.Ordinal), $"{failure}");
    }

    [Fact]
    public async Task Content_is_compressed_and_never_encrypted_twice_in_the_same_way()
    {
        var first = await EncodeAsync(CodecOf(NewKey), Text);
        var second = await EncodeAsync(CodecOf(NewKey), Text);

        Assert.NotEqual(first[HeaderBytes..], second[HeaderBytes..]);
        Assert.Equal(-1, first.AsSpan().IndexOf("secret"u8));
        Assert.InRange((await EncodeAsync(CodecOf(NewKey), new byte[1_000_000])).Length, 1, 1000);
    }

    [Fact]
    public void Large_object_allocates_little()
    {
        var content = new Random(1).Bytes(8 * 1024 * 1024);
        var codec = CodecOf(NewKey);
        var allocated = Enumerable.Range(0, 3).Min(_ =>
        {
            var before = GC.GetAllocatedBytesForCurrentThread();
            var encoding = codec.EncodeAsync(Stream.Null, output => output.WriteAsync(content).AsTask(), default);
            Assert.True(encoding.IsCompletedSuccessfully);
            return GC.GetAllocatedBytesForCurrentThread() - before;
        });

        Assert.InRange(allocated, 0, 20_000);
    }

    [Theory]
    [InlineData("")]
    [InlineData("correct horse battery staple")]
    [InlineData($"{OldKey}00")]
    [InlineData($"{OldKey},c2hvcnQ=")]
    public void Malformed_key_is_refused_without_being_quoted(string text) => Assert.Matches(
        "^source: key [12] is not 32 bytes in hexadecimal or Base64; create one with 'openssl rand -hex 32'$",
        Assert.Throws<RaftConfigurationException>(() => EncryptionKeys.Parse("source", text)).Message);

    internal static ObjectCodec CodecOf(string? keys, bool allowsUnencrypted = false) =>
        new(EncryptionKeys.Read(("keys", keys), file: default), allowsUnencrypted);

    /// <summary>Encodes an object with a chunk for each array, and an empty last one.</summary>
    private static async Task<byte[]> EncodeAsync(ObjectCodec codec, params byte[][] chunks)
    {
        using var encoded = new MemoryStream();
        await codec.EncodeAsync(encoded, WriteAsync, default);
        return encoded.ToArray();

        async Task WriteAsync(Stream output)
        {
            foreach (var chunk in chunks)
            {
                await output.WriteAsync(chunk);
                await output.FlushAsync();
            }
        }
    }

    private static async Task<byte[]> DecodeAsync(ObjectCodec codec, byte[] encoded)
    {
        await using var input = codec.Decode(new MemoryStream(encoded));
        using var content = new MemoryStream();
        await input.CopyToAsync(content);
        return content.ToArray();
    }

    private static List<byte[]> ChunksOf(byte[] encoded, string? key)
    {
        var chunks = new List<byte[]>();
        for (var start = HeaderBytes; start < encoded.Length; start += chunks[^1].Length)
        {
            var frameBytes = BinaryPrimitives.ReadInt32LittleEndian(encoded.AsSpan(start)) & int.MaxValue;
            chunks.Add(encoded[start..(start + 4 + frameBytes + (key is null ? 4 : 16))]);
        }

        return chunks;
    }
}
