using Raft.Commands.Settings;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Commands.Settings;

/// <summary>
/// Tests that invalid HOCON is reported with its line number. Akka's parser would silently accept part of such a file, or
/// hang.
/// </summary>
public sealed class HoconSyntaxCheckTests
{
    [Theory]
    [InlineData("raft {\n group = kv\n", "line 1: this '{' is never closed")]
    [InlineData("raft {\n a = 1\n}\n}\n", "line 4: this '}' has no matching opening bracket")]
    [InlineData("raft {\n group = \"kv\n}\n", "line 2: a quote is not closed")]
    [InlineData("hello world\nthis is text\n", "line 1: 'hello world' is not a setting")]
    [InlineData("<xml>\n<a b=\"c\"/>\n</xml>", "line 1: '<xml>' is not a setting")]
    [InlineData("raft {\n servers = [ { id = n1 }\n}\n", "line 2: this '[' is never closed")]
    [InlineData("raft {\n servers = [\n { id = n1 },\n", "line 2: this '[' is never closed")]
    [InlineData("a = 1\nb 2\nc = 3\n", "line 2: 'b 2' is not a setting")]
    [InlineData("a = ]\n", "line 1: 'a' has no value")]
    [InlineData("a = 1\n= 3\n", "line 2: '= 3' is not a setting")]
    [InlineData("a = \"\"\"x\n\n", "line 1: these three quotes are never closed")]
    [InlineData("a {\n b = 1 ]\n}\n", "line 2: this ']' has no matching opening bracket")]
    [InlineData("# \u00e4\n\na = ${x\n", "line 3: this '${' is never closed")]
    [InlineData("{ a = 1 }\nb = 2", "line 2: unexpected 'b' after the closing brace")]
    [InlineData("raft.group", "line 1: 'raft.group' is not a setting")]
    [InlineData("a = 1\na = ${?PORT}", "line 2: Akka.NET clears a setting that contains '${?PORT}'")]
    [InlineData("a = [ 1 ]\na += 2", "line 2: Akka.NET ignores '+='; write a = followed by the whole list")]
    [InlineData(
        "raft.groups {\n kv {},\n locks {}\n}", "line 2: Akka.NET does not accept a comma here; remove it, or write kv = {")]
    [InlineData("a {\n b = ${a.b} [ 2 ]\n}", "line 2: 'a.b' refers to itself")]
    public void Syntax_error_is_reported_with_its_line(string text, string expected)
    {
        var exception = Assert.Throws<RaftConfigurationException>(() => HoconSyntaxCheck.Require(text, "node.conf"));
        Assert.StartsWith(
            $"the configuration file 'node.conf' is not valid HOCON: {expected}", exception.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("")]
    [InlineData("# nothing\n// at all")]
    [InlineData("{ \"raft\": { \"group\": \"kv\", \"servers\": [] } }")]
    [InlineData("raft:\n  { group: kv }\n")]
    [InlineData("a.b = 1, c = \"x } y\" // z }\nd = 2\ne = ${a.b}/${x} {f = 1}\ng = [1, 2\n3] [4]\nh = \"\"\"a \" {\n\"\"\"\n")]
    [InlineData("a { b = 1 }\na = ${a} { c = 2 }")]
    [InlineData("a = \"\\\"}\\\\\"\nb {\n\n}\n\"c.d\" = e f g\n")]
    public void Valid_HOCON_is_accepted(string text) => HoconSyntaxCheck.Require(text, "node.conf");

    [Fact]
    public void All_shipped_configuration_files_are_accepted()
    {
        foreach (var file in HoconFiles.All)
        {
            HoconSyntaxCheck.Require(File.ReadAllText(file), file);
        }
    }
}
