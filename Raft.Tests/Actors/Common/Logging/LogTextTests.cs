using Raft.Actors.Common.Logging;

namespace Raft.Tests.Actors.Common.Logging;

public sealed class LogTextTests
{
    [Fact]
    public void Printable_text_is_unchanged() =>
        Assert.Equal("akka.tcp://raft@höst:1/user/$a", LogText.Sanitize("akka.tcp://raft@höst:1/user/$a"));

    [Theory]
    [InlineData("\u001b[2Jx", "?[2Jx")]
    [InlineData("a\r\nb\tc", "a??b?c")]
    [InlineData("a\u2028b\u202ec\u0085d", "a?b?c?d")]
    public void Control_characters_and_line_breaks_are_replaced(string text, string clean) =>
        Assert.Equal(clean, LogText.Sanitize(text));

    [Fact]
    public void Unpaired_surrogate_is_replaced() => Assert.Equal("a?b", LogText.Sanitize($"a{(char)0xD800}b"));

    [Fact]
    public void Long_text_is_truncated()
    {
        var clean = LogText.Sanitize(new string('x', 1_000_000));
        Assert.Equal($"{new string('x', LogText.MaxLength)}… (1000000 characters)", clean);
    }
}
