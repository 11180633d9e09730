using System.Net;
using System.Net.Sockets;
using System.Text;
using Akka.Configuration;
using static Raft.HoconText;

namespace Raft.Hosting;

/// <summary>A single server on a loopback port, for development and for tests.</summary>
/// <param name="Port">The port; 0 for any free port.</param>
/// <param name="TemporaryDirectory">The directory to delete on shutdown; null if the data is kept.</param>
internal sealed record LocalServer(int Port, string? TemporaryDirectory)
{
    private const string Tcp = ListeningAddress.Tcp;

    // A single server has no peer to wait for. The three timeouts constrain each other, so they are overridden together or
    // not at all.
    private const string ShortTimeouts =
        "raft { heartbeat-timeout = 100ms, election-timeout = 100ms, leader-lease-timeout = 100ms }";

    /// <summary>
    /// Creates the server for development. It prefers the same port at each start, derived from the data directory, because
    /// its address is stored in the groups' logs.
    /// </summary>
    public static LocalServer Development(Config userConfig)
    {
        var directory = Path.GetFullPath(userConfig.GetString("raft.storage.directory", "."));
        var port = 20_000 + (int)(Capabilities.Hash(Encoding.UTF8.GetBytes(directory)) % 10_000);
        return new(IsFree(port) ? port : 0, TemporaryDirectory: null);
    }

    public static LocalServer Temporary() => new(0, Path.Combine(Path.GetTempPath(), $"raft-{Guid.NewGuid():N}"));

    /// <summary>Whether any setting shows that the process is meant to be part of a real deployment.</summary>
    public static bool IsConfigured(Config config) =>
        ListeningAddress.IsConfiguredIn(config) || SetsAny(config, "server-id", "servers", "client-only", "discovery");

    /// <summary>
    /// Returns the configuration with the settings of this local server applied. It also overrides each group's own section,
    /// so that a test never reaches real servers or real data.
    /// </summary>
    public Config Apply(Config userConfig, IEnumerable<string> groups)
    {
        var config = ConfigurationFactory.ParseString($$"""
            raft {
              client-only = off
              tls { authority = "", identities = off, roles = "", default-role = write }
              groups {
                {{string.Join('\n', groups.Select(group => SectionOf(group, userConfig)))}}
              }
            }
            akka.actor.provider = remote
            {{Tcp}} { hostname = 127.0.0.1, port = {{Port}}, public-hostname = 127.0.0.1, public-port = 0, enable-ssl = off }
            """).WithFallback(userConfig);
        return SetsAny(userConfig, "heartbeat-timeout", "election-timeout", "leader-lease-timeout")
            ? config
            : config.WithFallback(ShortTimeouts);
    }

    private static bool SetsAny(Config config, params string[] keys) => GroupSections.Sections(config).Values
        .Select(static section => GroupSections.WrapSection("raft", section))
        .Prepend(config)
        .Any(candidate => keys.Any(key => candidate.HasPath($"raft.{key}")));

    private static bool IsFree(int port)
    {
        try
        {
            using var probe = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            probe.Bind(new IPEndPoint(IPAddress.Loopback, port));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private string SectionOf(string group, Config userConfig)
    {
        var groupConfig = GroupSections.Sections(userConfig).ContainsKey(group)
            ? GroupSections.ForGroup(userConfig, group)
            : userConfig;
        var storage = TemporaryDirectory is null ? string.Empty : $$"""
            storage { provider = files, connection-string = "", directory = {{Quote(TemporaryDirectory)}} }
            journal.plugin = ""
            snapshots.plugin = "{{(groupConfig.GetString("raft.snapshots.plugin", null) == "none" ? "none" : string.Empty)}}"
            """;
        return $$"""
            {{Quote(group)}} {
              server-id = local
              servers = [{ id = local, address = "akka.tcp://raft@127.0.0.1:{{Port}}" }]
              discovery.enabled = off
              {{storage}}
            }
            """;
    }
}
