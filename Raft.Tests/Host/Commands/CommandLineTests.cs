using System.Net;
using System.Net.Sockets;
using Raft.Commands;
using Raft.Host.Commands;
using Raft.Tests.Host.Http;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Host.Commands;

public sealed class CommandLineTests
{
    [Fact]
    public async Task Later_configuration_file_overrides_an_earlier_one()
    {
        using var directory = new TemporaryDirectory();
        await File.WriteAllTextAsync(directory["a"], "raft.server-id = \"not a\"");
        await File.WriteAllTextAsync(directory["b"], "raft.server-id = \"not b\"");

        var (code, _, error) = await HostCommands.RunAsync(
            "offline", "inspect", "--config", directory["a"], $"--config={directory["b"]}");

        Assert.Equal(ExitCode.Failure, code);
        Assert.StartsWith("raft.server-id = 'not b'", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1, "member")]
    [InlineData(2, "--url", "http://127.0.0.1:2", "member", "list")]
    [InlineData(2, "member", "--url", "http://127.0.0.1:2", "transfer")]
    [InlineData(2, "member", "transfer", "-u", "http://127.0.0.1:2", "n1")]
    public async Task Url_option_is_accepted_in_any_position_and_overrides_the_environment(int port, params string[] arguments)
    {
        var environment = new Dictionary<string, string> { ["RAFT_URL"] = "http://127.0.0.1:1" };

        var (code, _, error) = await HostCommands.RunAsync(environment, arguments);

        Assert.Equal(ExitCode.Failure, code);
        Assert.StartsWith($"http://127.0.0.1:{port}/ did not respond", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--nonsense")]
    [InlineData("serve")]
    [InlineData("node", "--nonsense")]
    [InlineData("node", "file")]
    [InlineData("node", "--config")]
    [InlineData("node", "--config=")]
    [InlineData("dev", "-x")]
    [InlineData("--version", "--nonsense")]
    [InlineData("healthcheck", "not a url")]
    [InlineData("healthcheck", "ftp://a")]
    [InlineData("healthcheck", "http://a", "http://b")]
    [InlineData("offline", "inspect", "--from", "0")]
    [InlineData("offline", "inspect", "--to", "x")]
    [InlineData("offline", "inspect", "--last")]
    [InlineData("offline", "inspect", "--json=1")]
    [InlineData("offline", "inspect", "n1")]
    [InlineData("offline", "recover")]
    [InlineData("offline", "readmit", "n1")]
    [InlineData("offline", "recover", "--yes")]
    [InlineData("offline", "recover", "--servers", "n1@a:1", "--peers", "f")]
    [InlineData("offline", "readmit", "--url", "http://a")]
    [InlineData("--url", "http://a", "offline", "readmit")]
    [InlineData("offline", "inspect", "--config", "")]
    [InlineData("backup", "create", "--yes")]
    [InlineData("backup", "restore", "file", "--group", "a", "--url", "http://127.0.0.1:1/groups/b")]
    [InlineData("lock", "run", "l", "true")]
    [InlineData("lock", "run", "l", "--wiat", "5", "--", "true")]
    [InlineData("lock", "run", "l", "--ttl", "0", "--", "true")]
    [InlineData("lock", "run", "--", "sleep", "1")]
    public Task Invalid_arguments_produce_a_usage_error(params string[] arguments) =>
        HostCommands.AssertUsageErrorAsync(arguments);

    [Theory]
    [InlineData("certificates", "--help")]
    [InlineData("--insecure", "node", "--help")]
    [InlineData("certificates", "help")]
    [InlineData("--nonvoter", "help", "member", "add")]
    public async Task Help_is_printed_for_the_root_command_and_for_subcommands(string expected, params string[] arguments)
    {
        var (code, output, _) = await HostCommands.RunAsync(arguments);

        Assert.Equal(ExitCode.Success, code);
        Assert.Contains(expected, output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(null, null, "http://127.0.0.1:8080/health/ready")]
    [InlineData(null, "http://*:80", "http://127.0.0.1/health/ready")]
    [InlineData(null, "http://[::1]:81", "http://[::1]:81/health/ready")]
    [InlineData("http://a:82", null, "http://a:82/health/ready")]
    [InlineData("http://a:82/health/live", null, "http://a:82/health/live")]
    public void Healthcheck_targets_the_given_url_or_else_the_configured_one(string? url, string? variable, string expected)
    {
        Dictionary<string, string> environment = variable is null ? [] : new() { ["Host__HttpUrl"] = variable };

        Assert.Equal(new Uri(expected), HealthCheckCommand.Target(url is null ? null : new Uri(url), environment));
    }

    [Fact]
    public async Task Healthcheck_fails_with_a_one_line_error_when_the_server_is_unreachable()
    {
        var (code, _, error) = await HostCommands.RunAsync("healthcheck", "http://127.0.0.1:1");

        Assert.Equal(1, code);
        Assert.Single(error.TrimEnd().Split('\n'));
    }

    [Fact]
    public async Task Healthcheck_succeeds_against_a_ready_server()
    {
        await using var fixture = await HttpApiFixture.StartWithStateMachineAsync();

        Assert.Equal(0, (await HostCommands.RunAsync("healthcheck", $"{fixture.Client.BaseAddress}")).Code);
    }

    [Fact]
    public void Port_in_use_is_reported_in_a_one_line_error()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var port = ((IPEndPoint)listener.LocalEndpoint).Port;

        var refused = Assert.Throws<RaftConfigurationException>(() => PortCheck.RequireFree("127.0.0.1", port, "host.http-url"));

        Assert.Contains($"port {port}", refused.Message, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', refused.Message);
    }

    [Fact]
    public void Multiline_message_is_collapsed_into_one_line() => Assert.Equal("a b c", OneLine.Of("a\r\n  b\n\nc\n"));

    [Theory]
    [InlineData("Raft__Tls__Certficate", "the closest match is Raft:Tls:Certificate")]
    [InlineData("Host__Http__User", "the closest match is host.http.users")]
    public async Task Misspelled_security_setting_stops_the_start_before_any_file_exists(string name, string remedy)
    {
        using var directory = new TemporaryDirectory();
        Dictionary<string, string> environment = new() { [name] = "secret", ["Raft__Storage__Directory"] = directory.Path };

        var (code, _, error) = await HostCommands.RunAsync(environment, "node", "--config", HoconFiles.PathOf("node.conf"))
            .WaitAsync(TimeSpan.FromMinutes(1));

        Assert.Equal(ExitCode.Failure, code);
        Assert.Contains(remedy, error, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", error, StringComparison.Ordinal);
        Assert.Empty(Directory.GetFileSystemEntries(directory.Path));
    }
}
