using Raft.Commands;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Commands;

/// <summary>Tests that the command line sends neither a token nor all data over plain HTTP beyond loopback.</summary>
public sealed class PlainHttpTests
{
    // Not loopback, but no connection to it leaves this machine.
    private static readonly string Url = $"http://0.0.0.0:{HostGroup.FreePorts(1)[0]}";

    [Theory]
    [InlineData("status", "secret", "the token in RAFT_HTTP_TOKEN")]
    [InlineData("member remove n1", "secret", "the token in RAFT_HTTP_TOKEN")]
    [InlineData("backup create file", "", "the data")]
    [InlineData("backup restore file", "", "the data")]
    [InlineData("archive export file --latest", "", "the data")]
    [InlineData("archive verify", "", "the data")]
    [InlineData("table export", "", "the data")]
    [InlineData("table import file", "", "the data")]
    public async Task Command_is_refused_if_any_URL_would_expose_a_secret(string command, string token, string secret)
    {
        Dictionary<string, string> environment =
            new() { ["RAFT_URL"] = $"{Url.Replace("0.0.0.0", "127.0.0.1")} {Url}", ["RAFT_HTTP_TOKEN"] = token };

        var (code, _, error) = await HostCommands.RunAsync(environment, command.Split(' '));

        Assert.Equal(ExitCode.Usage, code);
        Assert.StartsWith($"{Url} would carry {secret} in clear text", error);
    }

    [Theory]
    [InlineData("http://localhost:1", "", "")]
    [InlineData("http://[::1]:1", "", "")]
    [InlineData("https://10.0.0.1:1", "", "")]
    [InlineData("http://10.0.0.1:1", "--allow-http", "")]
    [InlineData("http://10.0.0.1:1", "", "true")]
    public void Token_may_go_to_loopback_over_HTTPS_or_where_the_operator_allows(string url, string option, string variable)
    {
        var options = new ServerOptions(
            new Dictionary<string, string> { ["RAFT_URL"] = url, ["RAFT_HTTP_TOKEN"] = "a", ["RAFT_ALLOW_HTTP"] = variable });
        var command = new System.CommandLine.Command("any");
        options.AddTo(command);

        Assert.Equal(new Uri(url), Assert.Single(options.UrlsOf(command.Parse(option))));
    }
}
