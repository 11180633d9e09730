using Akka.Configuration;
using Raft.Actors.Settings;

namespace Raft.Hosting;

/// <summary>A single server on a free loopback port, for development and for tests.</summary>
/// <param name="TemporaryDirectory">The directory to delete at the end; null if the data is kept.</param>
internal sealed record LocalServer(string? TemporaryDirectory)
{
    private const string Tcp = ListeningAddress.Tcp;

    private const string Membership = """
        server-id = local
        servers = [{ id = local, address = "akka.tcp://raft@127.0.0.1:0" }]
        discovery.enabled = off
        """;

    private static readonly string[] Timeouts = ["heartbeat-timeout", "election-timeout", "leader-lease-timeout"];

    public static LocalServer Development() => new(TemporaryDirectory: null);

    public static LocalServer Temporary() => new(Path.Combine(Path.GetTempPath(), $"raft-{Guid.NewGuid():N}"));

    /// <summary>Whether any setting shows that the process is meant to be part of a real deployment.</summary>
    public static bool IsConfigured(Config config) =>
        ListeningAddress.IsIn(config) || GroupSections.Sections(config).Values
            .Select(static section => GroupSections.Under("raft", section))
            .Prepend(config)
            .Any(static one => one.HasPath("raft.server-id") || one.HasPath("raft.servers") || one.HasPath("raft.client-only")
                || one.HasPath("raft.discovery"));

    /// <summary>Overrides each group's own section too, so that a test never reaches real servers or real data.</summary>
    public Config Apply(Config given, IEnumerable<string> groups)
    {
        var storage = TemporaryDirectory is null ? string.Empty : $$"""
            storage { provider = files, journal = auto, connection-string = "", directory = {{HoconText.Quote(TemporaryDirectory)}} }
            journal.plugin = ""
            snapshots.plugin = ""
            """;
        var sections = groups.Select(group => $"{HoconText.Quote(group)} {{\n{Membership}\n{storage}\n}}");
        var config = ConfigurationFactory.ParseString($$"""
            raft {
              client-only = off
              tls { authority = "", identities = off }
              groups {
                {{string.Join('\n', sections)}}
              }
            }
            akka.actor.provider = remote
            {{Tcp}} { hostname = 127.0.0.1, port = 0, public-hostname = 127.0.0.1, public-port = 0, enable-ssl = off }
            """).WithFallback(given).WithFallback("raft.partitions.interval = 100ms");

        // A single server has no peer to wait for. The three timeouts depend on each other, so they change together or not at all.
        return GroupSections.Sections(given).Values.Select(static section => GroupSections.Under("raft", section)).Prepend(given)
            .Any(static one => Timeouts.Any(key => one.HasPath($"raft.{key}")))
                ? config
                : config.WithFallback("raft { heartbeat-timeout = 100ms, election-timeout = 100ms, leader-lease-timeout = 100ms }");
    }
}
