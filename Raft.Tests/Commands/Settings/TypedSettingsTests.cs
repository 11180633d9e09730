using System.Text;
using Akka.Configuration;
using Raft.Commands;
using Raft.Commands.Settings;
using Raft.Host.Security;
using Raft.Host.Settings;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Commands.Settings;

/// <summary>Tests that a setting or a file means what a person typed, or is refused by name.</summary>
public sealed class TypedSettingsTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("Raft { storage.directory = volume }", "Raft is not a known setting; the closest match is raft")]
    [InlineData("# lines end with CR\rRaft.server-id = n1\r", "Raft is not")]
    [InlineData("HOST.insecure = on", "HOST is not")]
    [InlineData("\"raft.storage.directory\" = volume", "the closest match is raft.storage.directory")]
    [InlineData("Raft__Storage__Directory = volume", "the closest match is raft.storage.directory")]
    [InlineData("raft.storage.directory = café", "not UTF-8")]
    [InlineData("ï»¿raft.storage.directory = café", "not UTF-8")]
    [InlineData("r\0a\0f\0t\0=\01\0", "UTF-16")]
    public void Configuration_file_that_would_be_misread_is_refused(string latin1, string reason)
    {
        var file = Write(Encoding.Latin1.GetBytes(latin1));

        AssertRefused(reason, () => ServerConfiguration.WithFiles(Config.Empty, [file]));
    }

    [Fact]
    public void Section_with_a_capital_is_unknown_to_the_library_but_the_applications_own_is_not() => Assert.Equal(
        new UnknownKey("Raft", "raft"),
        Assert.Single(ConfigurationKeys.FindUnknown("Raft.server-id = n1, raft_port = 1, Host.name = a")));

    [Theory]
    [InlineData("Raft__Storage__Directory", "\"/data\"", "raft.storage.directory contains a quotation mark")]
    [InlineData("Raft__Storage__Directory", "'/data'", "raft.storage.directory contains a quotation mark")]
    [InlineData("Raft__Storage__Directory", "/data # the volume", "raft.storage.directory contains a comment")]
    [InlineData("Raft__Storage__Directory", "/data\tmp", "raft.storage.directory contains an invisible character")]
    [InlineData("Raft__Storage__Directory", "/caf\uFFFD", "Raft:Storage:Directory has bytes that are not UTF-8")]
    [InlineData("Host__Http__Users", "anna:read:0123456789abcdef\uFFFD", "Host:Http:Users has bytes that are not UTF-8")]
    [InlineData("Raft__Servers", "n1@10.0.0.010:4053", "octal")]
    [InlineData("RAFT__SERVERID", "n2", "twice")]
    public void Variable_that_would_be_misread_is_refused(string variable, string value, string reason) =>
        AssertRefused(reason, () => RaftStorageSettings.Create(CreateNode(string.Empty, (variable, value)).System));

    [Fact]
    public void Letter_case_and_surrounding_white_space_are_accepted()
    {
        var node = CreateNode(
            "host.writes-on-follower = Forward",
            ("Raft__PreVote", "False\r"), ("Host__RequestTimeout", " 7S"), ("Host__Http__Users", "anna:Read: 0123456789abcdef"));

        Assert.False(node.Raft.PreVote);
        Assert.Equal(TimeSpan.FromSeconds(7), node.Host.RequestTimeout);
        Assert.NotNull(node.Host.Users.FindByToken("0123456789abcdef"));
    }

    [Theory]
    [InlineData("[0:0:0:0:0:0:0:1]", "::1", "[::1]")]
    [InlineData("[2001:DB8::0001]", "2001:db8:0::1", "[2001:db8::1]")]
    [InlineData("127.000.000.001", "127.0.0.1", "127.0.0.1")]
    public void Spellings_of_one_IP_address_are_equal(string listed, string bound, string advertised)
    {
        var expected = $"akka.tcp://raft@{advertised}:4053";
        var address = $"akka.tcp://raft@{listed}:4053";

        var node = CreateNode($"akka.remote.dot-netty.tcp.hostname = \"{bound}\"", ("Raft__Servers", $"n1@{listed}:4053"));
        var inHocon = RaftSettingsReader.ServersOf($"raft.servers = [{{ id = n1, address = \"{address}\", suffrage = Voter }}]");

        Assert.Equal((expected, advertised), (node.Raft.InitialConfiguration.Servers[0].Address, node.PublicHost));
        Assert.Equal(expected, inHocon.Servers[0].Address);
    }

    [Theory]
    [InlineData("0123456789abcdefé", "not UTF-8")]
    [InlineData("0123456789abcdef\n# anna", "line break")]
    public void Token_file_that_no_client_could_match_is_refused(string latin1, string reason)
    {
        var file = HoconText.Quote(Write(Encoding.Latin1.GetBytes(latin1)));

        AssertRefused(reason, () => UserList.Create($"host.http.users.anna {{ role = read, token-file = {file} }}"));
    }

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    [InlineData("utf-16BE")]
    public void Export_with_a_byte_order_mark_is_read_with_its_accents(string name)
    {
        var encoding = Encoding.GetEncoding(name);

        var file = Write([.. encoding.Preamble, .. encoding.GetBytes("\r\n" + RowWithKey("thé"))]);

        Assert.Equal("thé", Assert.Single(RowFile.Read(file)).Row.Key);
    }

    [Theory]
    [InlineData("")]
    [InlineData("ï»¿")]
    public void Export_that_is_not_UTF8_is_refused(string byteOrderMark)
    {
        var rows = RowFile.Read(Write(Encoding.Latin1.GetBytes(byteOrderMark + RowWithKey("thé"))));

        Assert.Contains("save it as UTF-8", Assert.Throws<IOException>(rows.ToList).Message, StringComparison.Ordinal);
    }

    private static string RowWithKey(string key) => $$"""{"table":"Memos","key":"{{key}}","value":1}""";

    private static void AssertRefused(string reason, Func<object> read) =>
        Assert.Contains(reason, Assert.Throws<RaftConfigurationException>(read).Message, StringComparison.Ordinal);

    private static NodeConfiguration CreateNode(string hocon, params (string Name, string Value)[] variables)
    {
        var environment = new Dictionary<string, string> { ["Raft__ServerId"] = "n1", ["Raft__Servers"] = "n1@127.0.0.1:4053" };
        foreach (var (name, value) in variables)
        {
            environment[name] = value;
        }

        var config = ConfigurationFactory.ParseString(hocon).WithFallback(NodeConfiguration.Defaults());
        return NodeConfiguration.Create(HostCommands.WithEnvironment(config, environment));
    }

    private string Write(byte[] content)
    {
        File.WriteAllBytes(_directory["file"], content);
        return _directory["file"];
    }
}
