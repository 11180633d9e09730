using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace Raft.Tests.Processes;

/// <summary>Tests that a host that cannot start reports the reason in one line, and exits.</summary>
[Collection(ProcessGroup.RestartCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class StartTests(ITestOutputHelper output)
{
    public static TheoryData<string, string> Mistakes => new()
    {
        { "raft.storage.provider = oracle", "raft.storage.provider" },
        { "raft.server-id = \"\"", "raft.server-id" },
        { "raft.server-id = n9", "n9" },
        { "raft { heartbeat-timeout = 2s, election-timeout = 1s }", "raft.election-timeout" },
        { "akka.remote.dot-netty.tcp.maximum-frame-size = 1MiB", "raft.admission.max-command-bytes" },
        { "raft.heartbeat-timeout = soon", "raft.heartbeat-timeout" },
        { "raft.storage.directory = \"/proc/nowhere\"", "raft.storage.directory" },
        {
            "raft { storage { provider = postgres, connection-string = \"Host=127.0.0.1;Port=1;Username=raft;Password=secret\" "
                + "} }",
            "raft.storage.connection-string"
        },
        { "host.http-url = \"ftp://x\"", "host.http-url" },
        { "raft.hartbeat-timeout = 1s", "the closest match is raft.heartbeat-timeout" },
        { "host.http-uri = \"http://*:1\"", "the closest match is host.http-url" },
        { "raft.reads { lease = on", "node.conf' is not valid HOCON: line " },
    };

    [Theory]
    [MemberData(nameof(Mistakes))]
    public async Task Invalid_configuration_is_reported_in_one_line(string mistake, string expected)
    {
        using var group = new HostGroup(
            output, options => options with { Configuration = options.Configuration + mistake }, size: 1);
        await AssertRefusesAsync(group.Hosts[0], expected);
        Assert.DoesNotContain("secret", group.Hosts[0].Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "", "akka.remote.dot-netty.tcp.ssl.certificate.path is not set")]
    [InlineData("/no/such.pfx", "x", "akka.remote.dot-netty.tcp.ssl.certificate.path = '/no/such.pfx': the file does not exist")]
    [InlineData(
        "node.conf",
        "x",
        ".pfx file (PKCS #12) within .NET's limits, and akka.remote.dot-netty.tcp.ssl.certificate.password must be its password")]
    [InlineData(
        "n1.pfx",
        "another",
        ".pfx file (PKCS #12) within .NET's limits, and akka.remote.dot-netty.tcp.ssl.certificate.password must be its password")]
    public async Task Unusable_certificate_is_reported_in_one_line(string path, string password, string expected)
    {
        using var authority = new Certificates("the group's authority");
        using var group = new HostGroup(
            output,
            options => options with
            {
                Configuration = options.Configuration
                    + $"akka.remote.dot-netty.tcp {{ enable-ssl = true, ssl.certificate {{ path = \"{path}\", password = "
                        + $"\"{password}\" }} }}",
            },
            size: 1,
            scheme: "akka.ssl.tcp");
        Directory.CreateDirectory(group.Hosts[0].Options.Directory);
        authority.WriteServer(Path.Combine(group.Hosts[0].Options.Directory, "n1.pfx"));
        await AssertRefusesAsync(group.Hosts[0], expected);
    }

    [Theory]
    [InlineData("host.http-url = \"http://0.0.0.0:{0}\"", "off", "HTTP at http://0.0.0.0:", "host.insecure = http")]
    [InlineData(
        "akka.remote.dot-netty.tcp {{ hostname = \"0.0.0.0\", public-hostname = \"127.0.0.1\" }}",
        "http",
        "Akka.Remote listens on 0.0.0.0",
        "host.insecure = on")]
    public async Task Host_exposed_to_the_network_without_TLS_starts_only_if_insecure_is_set(
        string setting, string insecureMode, string listenerText, string remedy)
    {
        using var group = new HostGroup(
            output,
            options => options with
            {
                Configuration = options.Configuration + string.Format(CultureInfo.InvariantCulture, setting, options.Http.Port),
                Environment = options.Environment.Add("Host__Insecure", insecureMode),
            },
            size: 1);
        var host = group.Hosts[0];
        await AssertRefusesAsync(host, listenerText);
        Assert.Contains(remedy, host.Error, StringComparison.Ordinal);
        Assert.Contains("anyone who can reach it can read and change all data", host.Error, StringComparison.Ordinal);

        host.Reconfigure(host.Options.Configuration + "\n" + remedy);
        host.SetEnvironment(host.Options.Environment.Remove("Host__Insecure"));
        host.Start();
        await group.LeaderAsync();
        var warnings = (host.Error + host.Output).Split('\n').Where(
            static line => line.Contains("INSECURE", StringComparison.Ordinal) && !line.Contains(
                "Host__Insecure=", StringComparison.Ordinal));
        Assert.Contains(listenerText, Assert.Single(warnings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Host_without_users_is_refused_on_loopback_too()
    {
        using var group = new HostGroup(
            output, static options => options with { Configuration = options.Configuration + "host.insecure = off" }, size: 1);

        await AssertRefusesAsync(group.Hosts[0], "Host__Http__Users");
    }

    [Fact]
    public async Task Port_in_use_is_reported_in_one_line()
    {
        using var group = new HostGroup(output, size: 1);
        using var listener = new TcpListener(IPAddress.Loopback, group.Hosts[0].Options.Http.Port);
        listener.Start();
        await AssertRefusesAsync(group.Hosts[0], $"port {group.Hosts[0].Options.Http.Port}");
    }

    [Fact]
    public async Task Second_process_on_the_same_directory_fails_to_start_and_the_first_keeps_serving()
    {
        using var first = new HostGroup(output, size: 1);
        await first.StartAsync();
        using var second = new HostGroup(
            output,
            options => options with
            {
                Configuration = options.Configuration + $"raft.storage.directory = \"{first.Hosts[0].Options.DataDirectory}\"",
            },
            size: 1);
        await AssertRefusesAsync(second.Hosts[0], $"pid {first.Hosts[0].ProcessId}");
        Assert.Equal(KnownOutcome.Done, (await first.Hosts[0].Client.PutAsync("a", "b")).Outcome);
    }

    /// <summary>
    /// The notice matters because electing a leader takes a few seconds, and a console without output looks hung.
    /// </summary>
    [Fact]
    public async Task Development_cluster_prints_a_startup_notice_and_then_its_URLs()
    {
        var ports = HostGroup.FreePorts(6);
        using var group = new HostGroup(
            output,
            options => options with
            {
                Command = "dev",
                Configuration =
                    $"host.development {{ remote-ports = [{string.Join(", ", ports[..3])}], http-ports = "
                        + $"[{string.Join(", ", ports[3..])}] }}\n",
                Http = new Uri($"http://127.0.0.1:{ports[3]}"),
            },
            size: 1);
        var host = group.Hosts[0];
        host.Start();
        await group.EventuallyAsync(() =>
        {
            Assert.Contains("Ctrl-C stops it.", host.Output, StringComparison.Ordinal);
            return Task.CompletedTask;
        });
        var lines = host.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Where(static line => !line.StartsWith("-- pid", StringComparison.Ordinal)).ToArray();
        Assert.StartsWith("Starting n1, n2, n3 of group kv in this process, with data in ", lines[0], StringComparison.Ordinal);
        Assert.Contains(lines, line => line.StartsWith($"n1: http://127.0.0.1:{ports[3]}", StringComparison.Ordinal));
        Assert.Equal(KnownOutcome.Done, (await host.Client.PutAsync("a", "b")).Outcome);
        Assert.Equal(0, await host.TerminateAsync());
    }

    private static async Task AssertRefusesAsync(HostProcess host, string expected)
    {
        host.Start();
        Assert.NotEqual(0, await host.ExitAsync());
        var line = Assert.Single(host.Error.Split('\n', StringSplitOptions.RemoveEmptyEntries));
        Assert.Contains(expected, line, StringComparison.Ordinal);
        Assert.DoesNotContain("   at ", host.Error + host.Output, StringComparison.Ordinal);
    }
}
