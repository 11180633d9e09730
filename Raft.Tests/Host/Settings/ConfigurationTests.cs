using Akka.Configuration;
using Raft.AspNetCore.Requests;
using Raft.Collections.StateMachine;
using Raft.Commands.Settings;
using Raft.Host.Commands;
using Raft.Host.Http;
using Raft.Host.Settings;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Host.Settings;

/// <summary>Tests how the host reads and validates its configuration files and environment variables.</summary>
public sealed class ConfigurationTests
{
    private static readonly Dictionary<string, string> ThreeServers = new()
    {
        ["Raft__ServerId"] = "n2",
        ["Raft__Group"] = "kv",
        ["Raft__Servers"] = "n1@a.example:4053, n2@b.example:4063, n3@[::1]:4053",
    };

    [Fact]
    public void Node_can_be_configured_from_environment_variables_alone()
    {
        var node = FromEnvironment([]);

        Assert.Equal("kv", node.Raft.Group);
        Assert.Equal("n2", node.Raft.ServerId.Value);
        Assert.Equal(
            ["akka.tcp://raft@a.example:4053", "akka.tcp://raft@b.example:4063", "akka.tcp://raft@[::1]:4053"],
            node.Raft.InitialConfiguration.Servers.Select(static server => server.Address));
        Assert.Equal(("b.example", 4063), (node.RemoteHost, node.RemotePort));
        Assert.Equal("http://127.0.0.1:8080", node.Host.Http.ToString());
        Assert.Equal(ApplyOnFollower.Forward, node.Raft.ApplyOnFollower);
        Assert.True(node.Raft.Admission.MaxCommandBytes >= KeyValueLimits.MaxCommandBytes);
    }

    [Fact]
    public void Akka_Remote_runs_in_untrusted_mode_with_only_group_and_cluster_paths_trusted()
    {
        var remote = FromEnvironment([]).System.GetConfig("akka.remote");
        Assert.True(remote.GetBoolean("untrusted-mode"));
        Assert.Equal(
            ["/user/raft-kv", "/user/raft-kv-discovery", "/system/cluster/core/daemon", "/system/cluster/heartbeatReceiver"],
            remote.GetStringList("trusted-selection-paths"));
    }

    [Fact]
    public void Environment_variables_map_to_their_settings()
    {
        var node = FromEnvironment(new()
        {
            ["Raft__Listen"] = "0.0.0.0:4063",
            ["Host__HttpUrl"] = "http://*:9000",
            ["Host__HttpAddresses__n1"] = "http://a.example:80",
            ["HOST__HTTPADDRESSES__n2"] = "http://b.example",
            ["Host__Http__AllowedHosts"] = "raft.example.com, *.svc.cluster.local",
            ["Host__WritesOnFollower"] = "redirect",
            ["Raft__Storage__Directory"] = "/a \"b\"\\c",
            ["Raft__Storage__Provider"] = "postgres",
            ["Raft__Storage__ConnectionString"] = "Host=db;Password=a\"b\\n$c{}#",
            ["Logging__LogLevel__Default"] = "debug",
        });

        Assert.Equal("0.0.0.0", node.RemoteHost);
        Assert.Equal("b.example", node.System.GetString("akka.remote.dot-netty.tcp.public-hostname"));
        Assert.Equal("http://*:9000", node.Host.Http.ToString());
        Assert.Equal("raft.example.com *.svc.cluster.local", string.Join(' ', node.Host.AllowedHosts));
        Assert.Equal(
            ["*.svc.cluster.local", "a.example", "b.example", "raft.example.com"],
            HttpApiSettings.Create(node).AllowedHosts.Remove(System.Net.Dns.GetHostName()).Distinct()
                .Order(StringComparer.Ordinal));
        Assert.Equal(WritesOnFollower.Redirect, node.Host.WritesOnFollower);
        Assert.Equal(ApplyOnFollower.Redirect, node.Raft.ApplyOnFollower);
        Assert.Equal(new Uri("http://b.example"), node.Host.HttpAddresses["n2"]);
        Assert.Equal("/a \"b\"\\c", node.System.GetString("raft.storage.directory"));
        Assert.Equal("postgres", node.System.GetString("raft.storage.provider"));
        Assert.Equal("Host=db;Password=a\"b\\n$c{}#", node.System.GetString("raft.storage.connection-string"));
        Assert.Equal("DEBUG", node.System.GetString("akka.loglevel"));
    }

    [Theory]
    [InlineData("Raft__Servers", "n1", "Raft:Servers")]
    [InlineData("Raft__Servers", "n1@host", "Raft:Servers")]
    [InlineData("Raft__Servers", "n 1@host:1", "Raft:Servers")]
    [InlineData("Raft__Servers", "n1@host:1,n1@host:2", "n1")]
    [InlineData("Host__RequestTimeout", "10", "Host:RequestTimeout")]
    [InlineData("Host__Seeds", "n1", "Host:Seeds")]
    [InlineData("Raft__Discovery__BootstrapExpect", "three", "Raft:Discovery:BootstrapExpect")]
    [InlineData("Raft__Address", "tcp://10.0.0.1:4053", "Raft:Address")]
    [InlineData("Raft__Address", "b.example:4054", "raft.servers lists 'n2' at")]
    [InlineData("Raft__Address", "c.example:4063", "raft.servers lists 'n2' at")]
    [InlineData("Host__HttpUrl", "https://127.0.0.1:8080", "host.http-url")]
    [InlineData("Host__HttpUrl", "http://example.com:8080", "host.http-url")]
    [InlineData("Host__HttpUrl", "http://127.0.0.1", "host.http-url")]
    [InlineData("Logging__LogLevel__Default", "loud", "Logging:LogLevel:Default")]
    [InlineData("Raft__ServerId", "n/1", "raft.server-id")]
    [InlineData("Raft__ServerId", "n9", "akka.remote.dot-netty.tcp.hostname")]
    [InlineData("Raft__Group", "a b", "raft.group")]
    [InlineData("Host__WritesOnFollower", "ignore", "host.writes-on-follower")]
    [InlineData("Host__WritesOnFollower", "redirect", "host.http-addresses")]
    [InlineData("Host__Http__AllowedHosts", "http://raft.example.com", "host.http.allowed-hosts")]
    [InlineData("Host__Http__AllowedHosts", "raft.example.com:80", "host.http.allowed-hosts")]
    [InlineData("Host__Http__AllowedHosts", "*", "host.http.allowed-hosts")]
    [InlineData("Host__HttpAddresses__n1", "ftp://a", "host.http-addresses.n1")]
    public void Invalid_environment_variable_is_rejected_with_an_error_that_identifies_it(
        string variable, string value, string named)
    {
        var refused = Assert.Throws<RaftConfigurationException>(() => FromEnvironment(new() { [variable] = value }));

        Assert.Contains(named, refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Host_settings_accept_the_forms_of_dotnet_configuration()
    {
        var host = FromEnvironment(new()
        {
            ["Host__RequestTimeout"] = "00:00:07",
            ["Host__Insecure"] = "True",
            ["Host__WritesOnFollower"] = "Forward",
        }).Host;

        Assert.Equal((TimeSpan.FromSeconds(7), InsecureMode.On), (host.RequestTimeout, host.Insecure));
    }

    [Fact]
    public void Empty_environment_variable_is_treated_as_unset() =>
        Assert.Equal("kv", FromEnvironment(new() { ["Raft__Address"] = string.Empty }).Raft.Group);

    [Fact]
    public void Enabling_TLS_changes_the_scheme_of_server_addresses()
    {
        var config = ConfigurationFactory.ParseString("akka.remote.dot-netty.tcp.enable-ssl = true")
            .WithFallback(NodeConfiguration.Defaults());

        var node = NodeConfiguration.Create(HostCommands.WithEnvironment(config, ThreeServers));

        Assert.Equal("akka.ssl.tcp://raft@a.example:4053", node.Raft.InitialConfiguration.Servers[0].Address);
    }

    [Theory]
    [InlineData("host.request-timeout = 0s", "host.request-timeout")]
    [InlineData("host.request-timeout = soon", "host.request-timeout")]
    [InlineData("host.http.max-connections = 0", "host.http.max-connections")]
    [InlineData("host.http.max-watchers = many", "host.http.max-watchers")]
    [InlineData("host.http.max-sessions-per-client = -1", "host.http.max-sessions-per-client")]
    [InlineData("host.http.max-memory = 1MiB", "host.http.max-memory")]
    [InlineData("host.http.max-memory = much", "host.http.max-memory")]
    [InlineData("host.http.allowed-hosts = raft.example.com", "host.http.allowed-hosts")]
    [InlineData("akka.remote.dot-netty.tcp.port = many", "akka.remote.dot-netty.tcp.port")]
    [InlineData("akka.remote.dot-netty.tcp.maximum-frame-size = 128000b", "maximum-frame-size")]
    public void Invalid_setting_is_rejected_with_an_error_that_names_it(string hocon, string named)
    {
        var config = ConfigurationFactory.ParseString(hocon).WithFallback(NodeConfiguration.Defaults());

        var refused = Assert.Throws<RaftConfigurationException>(
            () => NodeConfiguration.Create(HostCommands.WithEnvironment(config, ThreeServers)));

        Assert.Contains(named, refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Shipped_node_conf_configures_one_of_three_voters()
    {
        var config = ServerConfiguration.WithFiles(NodeConfiguration.Defaults(), [HoconFiles.PathOf("node.conf")]);

        var node = NodeConfiguration.Create(config);

        Assert.Equal("n1", node.Raft.ServerId.Value);
        Assert.Equal(3, node.Raft.InitialConfiguration.Voters.Length);
    }

    [Fact]
    public void Shipped_discovery_conf_needs_no_server_id_or_server_list()
    {
        var file = ServerConfiguration.WithFiles(NodeConfiguration.Defaults(), [HoconFiles.PathOf("discovery.conf")]);
        var environment = new Dictionary<string, string>
        {
            ["Host__Seeds"] = "n1:4053, n2:4054",
            ["Raft__Listen"] = "0.0.0.0:4053",
            ["Raft__Discovery__BootstrapExpect"] = "5",
        };
        var node = NodeConfiguration.Create(HostCommands.WithEnvironment(file, environment));
        Assert.Equal(System.Net.Dns.GetHostName(), node.Raft.ServerId.Value);
        Assert.Equal(
            (true, "raft", 5), (node.Raft.Discovery.Enabled, node.Raft.Discovery.Role, node.Raft.Discovery.BootstrapExpect));
        Assert.Equal(
            ["akka.tcp://raft@n1:4053", "akka.tcp://raft@n2:4054"], node.System.GetStringList("akka.cluster.seed-nodes"));
        Assert.Equal(System.Net.Dns.GetHostName(), node.System.GetString("akka.remote.dot-netty.tcp.public-hostname"));
        Assert.Equal("", node.System.GetString("akka.cluster.downing-provider-class"));

        environment["Raft__ServerId"] = "n7";
        environment["Raft__Address"] = "n7.example:4053";
        var named = NodeConfiguration.Create(HostCommands.WithEnvironment(file, environment));
        Assert.Equal(
            ("n7", "n7.example"),
            (named.Raft.ServerId.Value, named.System.GetString("akka.remote.dot-netty.tcp.public-hostname")));
    }

    [Fact]
    public void Syntax_error_found_only_by_the_Akka_parser_is_reported_with_its_line()
    {
        using var directory = new TemporaryDirectory();
        File.WriteAllText(directory["bad.conf"], "a = 1\nb { c { d = 1 }, e = 2 }\n");

        var refused = Assert.Throws<RaftConfigurationException>(
            () => ServerConfiguration.WithFiles(Config.Empty, [directory["bad.conf"]]));

        Assert.Contains("bad.conf' is not valid HOCON: line 2: ", refused.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("raft.hartbeat-timeout = 1s", "raft.heartbeat-timeout")]
    [InlineData("host.http-uri = x", "host.http-url")]
    [InlineData("host.development.http-port = 3", "host.development.http-ports")]
    [InlineData("host.http.allowed-host = []", "host.http.allowed-hosts")]
    public void Misspelled_key_is_rejected_with_the_closest_match(string hocon, string nearest)
    {
        var config = ConfigurationFactory.ParseString(hocon).WithFallback(NodeConfiguration.Defaults());

        var refused = Assert.Throws<RaftConfigurationException>(
            () => NodeConfiguration.Create(HostCommands.WithEnvironment(config, ThreeServers)));

        Assert.Contains($"the closest match is {nearest}", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Missing_configuration_file_is_reported_with_its_path()
    {
        var refused = Assert.Throws<RaftConfigurationException>(
            () => ServerConfiguration.WithFiles(Config.Empty, ["/no/such.conf"]));

        Assert.Contains("/no/such.conf", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Development_cluster_has_three_voters_on_consecutive_ports()
    {
        var servers = DevelopmentGroup.Configurations(
            NodeConfiguration.Development().WithFallback(NodeConfiguration.Defaults()));

        Assert.Equal(["n1", "n2", "n3"], servers.Select(static server => server.Raft.ServerId.Value));
        Assert.Equal([4053, 4054, 4055], servers.Select(static server => server.RemotePort));
        Assert.Equal([8080, 8081, 8082], servers.Select(static server => server.Host.Http.Port));
        Assert.All(servers, static server => Assert.Equal(3, server.Raft.InitialConfiguration.Voters.Length));
    }

    [Theory]
    [InlineData("host.development.http-ports = [1, 2]")]
    [InlineData("host.development.http-ports = [4053, 2, 3]")]
    [InlineData("host.development.http-ports = [1, 2, x]")]
    [InlineData("host.development.http-ports = [1, 2, 70000]")]
    public void Invalid_development_ports_are_rejected(string hocon) => Assert.Throws<RaftConfigurationException>(
        () => DevelopmentGroup.Configurations(
        ConfigurationFactory.ParseString(hocon).WithFallback(NodeConfiguration.Development())
            .WithFallback(NodeConfiguration.Defaults())));

    [Theory]
    [InlineData(128000, 100 * 1024, true)]
    [InlineData(104 * 1024, 100 * 1024, true)]
    [InlineData((104 * 1024) - 1, 100 * 1024, false)]
    public void Maximum_command_size_must_fit_into_a_remoting_frame(int frame, int command, bool fits)
    {
        var config = ConfigurationFactory.ParseString(
            $"akka.remote {{ enabled-transports = [\"akka.remote.dot-netty.tcp\"], dot-netty.tcp.maximum-frame-size = {frame}b "
                + $"}}");
        var settings = new RaftSettings
        {
            Group = "kv",
            ServerId = new("n1"),
            Admission = new AdmissionSettings { MaxCommandBytes = command },
        };

        var refused = Record.Exception(() => FrameSizeCheck.Validate(config, settings));

        Assert.Equal(fits, refused is null);
        Assert.True(fits || (refused is RaftConfigurationException && refused.Message.Contains(
            "raft.admission.max-command-bytes", StringComparison.Ordinal)));
    }

    [Fact]
    public void Maximum_replication_message_size_must_fit_into_a_remoting_frame()
    {
        var config = ConfigurationFactory.ParseString(
            "akka.remote { enabled-transports = [\"akka.remote.dot-netty.tcp\"], dot-netty.tcp.maximum-frame-size = 128000b }");
        var settings = new RaftSettings
        {
            Group = "kv",
            ServerId = new("n1"),
            Replication = new ReplicationSettings { MaxBytesPerMessage = 128 * 1024 },
        };

        var refused = Assert.Throws<RaftConfigurationException>(() => FrameSizeCheck.Validate(config, settings));

        Assert.Contains("raft.replication.max-bytes-per-message", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Frame_size_check_passes_without_remoting() => FrameSizeCheck.Validate(
        ConfigurationFactory.ParseString("akka.actor.provider = local"), new RaftSettings { Group = "kv", ServerId = new("n1") });

    private static NodeConfiguration FromEnvironment(Dictionary<string, string> more)
    {
        var environment = new Dictionary<string, string>(ThreeServers);
        foreach (var (name, value) in more)
        {
            environment[name] = value;
        }

        return NodeConfiguration.Create(HostCommands.WithEnvironment(NodeConfiguration.Defaults(), environment));
    }
}
