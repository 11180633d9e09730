using System.Text;
using Raft.AspNetCore.Keys;
using Raft.Collections;
using Raft.Collections.StateMachine;
using Raft.Tests.AspNetCore.Keys;

namespace Raft.Tests.Collections;

/// <summary>Tests that a key's text, in a terminal and in a URL, names that key and no other.</summary>
public sealed class KeySpellingTests
{
    [Theory]
    [InlineData("café 100% 😀")]
    [InlineData("tmp/../a+b%41")]
    [InlineData("a=b")]
    [InlineData("C:\\x41")]
    [InlineData("\"quoted\"")]
    [InlineData("--yes")]
    public void Printable_key_is_spelled_as_typed(string key) =>
        Assert.Equal(key, KeySpelling.Format(Encoding.UTF8.GetBytes(key)));

    [Theory]
    [InlineData("line\nbreak", "\"line\\x0Abreak\"")]
    [InlineData("tea ", "\"tea\\x20\"")]
    [InlineData("a = b", "\"a \\x3D b\"")]
    [InlineData("", "\"\"")]
    [InlineData("\"\"", "\"\\x22\\x22\"")]
    [InlineData("\"\\x0A\"", "\"\\x22\\x5Cx0A\\x22\"")]
    public void Other_key_is_quoted(string key, string text) =>
        Assert.Equal(text, KeySpelling.Format(Encoding.UTF8.GetBytes(key)));

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Generated_key_is_read_back_from_its_line(bool isAsciiOnly)
    {
        foreach (var key in GeneratedKeys.Create(seed: 1, count: 30_000))
        {
            var text = KeySpelling.Format(key, isAsciiOnly);

            Assert.Equal(key, KeySpelling.Parse($"{text} = a = b".Split(" = ")[0].Trim()));
            Assert.False(GeneratedKeys.HasHidden(text) || text.Contains('\n', StringComparison.Ordinal), text);
            Assert.True(!isAsciiOnly || Ascii.IsValid(text), text);
        }
    }

    [Fact]
    public void Argument_that_has_lost_its_bytes_names_no_key()
    {
        Assert.Null(KeySpelling.Parse("caf\uFFFD"));
        Assert.Null(KeySpelling.Parse("caf\uD800"));
    }

    [Fact]
    public void Generated_key_survives_the_normalization_of_a_URL()
    {
        foreach (var key in GeneratedKeys.Create(seed: 2, count: 30_000).Where(static key => key is not ([46] or [46, 46])))
        {
            var path = new Uri($"http://localhost/kv/{PercentEncoding.Encode(key)}").AbsolutePath;

            Assert.DoesNotContain("//", path, StringComparison.Ordinal);
            Assert.Equal([.. "/kv/"u8, .. key], PercentEncoding.Decode(path, "path", int.MaxValue));
        }
    }

    [Fact]
    public void Archive_log_spells_keys_like_a_list()
    {
        ICommandDescriber describer = new KeyValueStateMachine();

        var text = describer.Describe(KeyValueCommandCodec.Encode(KeyValueCommand.Delete(new byte[] { 0x1B, 0xFF })));

        Assert.Equal("Delete \"\\x1B\\xFF\"", text);
    }
}
