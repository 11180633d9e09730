using Akka.Configuration;
using Raft.Actors.Settings;

namespace Raft.Hosting;

/// <summary>Where a server listens: at its own address in <c>raft.servers</c>, unless <c>akka.remote</c> says another.</summary>
internal static class ListeningAddress
{
    public const string Tcp = "akka.remote.dot-netty.tcp";

    /// <summary>The two settings in error messages.</summary>
    public const string HostAndPort = $"{Tcp}.hostname and .port";

    /// <summary>This server's address in <c>raft.servers</c>; null if it is not there, such as one that is added later.</summary>
    public static Address? Of(RaftSettings settings) =>
        settings.InitialConfiguration.Find(settings.ServerId) is { } own ? Address.Parse(own.Address) : null;

    /// <summary>Whether a configuration says where Akka.Remote listens.</summary>
    public static bool IsIn(Config config) => Has(config, "hostname") || Has(config, "port");

    /// <summary>
    /// The settings of <c>akka.remote</c> that a configuration leaves open. Behind a public address there may be another one to
    /// listen at, which only the application knows.
    /// </summary>
    public static Config WhatIsOpenIn(Config config, Address? own)
    {
        var open = Config.Empty;
        if (own is { Host: { } host } && !Has(config, "hostname"))
        {
            open = open.WithFallback($"{Tcp}.hostname = \"{host}\"");
        }

        return own is { Port: { } port } && !Has(config, "port") ? open.WithFallback($"{Tcp}.port = {port}") : open;
    }

    private static bool Has(Config config, string setting) =>
        config.HasPath($"{Tcp}.{setting}") || config.HasPath($"{Tcp}.public-{setting}");
}
