using Akka.Configuration;

namespace Raft.Tests.Actors.Api.Settings;

public sealed class HoconTextTests
{
    [Theory]
    [InlineData("")]
    [InlineData(@"C:\Users\new\temp\u0041\")]
    [InlineData(@"\\server\share")]
    [InlineData("\"\"\"quotes\"")]
    [InlineData("${substitution} # comment // comment, [a] { b = c }")]
    [InlineData("Zoë 日本 🙂")]
    public void Quoted_value_round_trips(string value) => AssertRoundTrips(value);

    [Fact]
    public void Control_characters_are_escaped_and_round_trip()
    {
        var value = $"<{string.Concat(Enumerable.Range(0, ' ').Select(static code => (char)code))}>";

        Assert.DoesNotContain(HoconText.Quote(value), char.IsControl);
        AssertRoundTrips(value);
    }

    private static void AssertRoundTrips(string value)
    {
        var quoted = HoconText.Quote(value);
        var config = ConfigurationFactory.ParseString($"value = {quoted}, list = [{quoted}, next]");

        Assert.Equal(value, config.GetString("value"));
        Assert.Equal([value, "next"], config.GetStringList("list"));
    }
}
