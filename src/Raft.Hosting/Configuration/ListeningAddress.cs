using Akka.Configuration;

namespace Raft.Hosting;

/// <summary>
/// Determines the address that a server listens on: its own entry in <c>raft.servers</c>, unless <c>akka.remote</c> overrides
/// it.
/// </summary>
internal static class ListeningAddress
{
    public const string Tcp = "akka.remote.dot-netty.tcp";

    /// <summary>The names of Akka.Remote's hostname and port settings, for error messages.</summary>
    public const string HostAndPort = $"{Tcp}.hostname and .port";

    /// <summary>
    /// Returns this server's address in <c>raft.servers</c>; null if it is not listed, as for a server that is added later.
    /// </summary>
    public static Address? Of(RaftSettings settings) =>
        settings.InitialConfiguration.Find(settings.ServerId) is { } server ? Address.Parse(server.Address) : null;

    /// <summary>Whether a configuration sets Akka.Remote's hostname or port.</summary>
    public static bool IsConfiguredIn(Config config) => Has(config, "hostname") || Has(config, "port");

    /// <summary>
    /// Returns the hostname and port settings of <c>akka.remote</c> that a configuration does not set. A configured public
    /// hostname or port counts as set, because only the application knows the bind address behind it.
    /// </summary>
    public static Config MissingSettings(Config config, Address? address)
    {
        var missing = Config.Empty;
        if (address is { Host: { } host } && !Has(config, "hostname"))
        {
            missing = missing.WithFallback($"{Tcp}.hostname = \"{host}\"");
        }

        return address is { Port: { } port } && !Has(config, "port") ? missing.WithFallback($"{Tcp}.port = {port}") : missing;
    }

    private static bool Has(Config config, string setting) =>
        config.HasPath($"{Tcp}.{setting}") || config.HasPath($"{Tcp}.public-{setting}");
}
