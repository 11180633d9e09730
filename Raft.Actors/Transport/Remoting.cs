using Akka.Configuration;
using Raft.Actors.Transport.Classic;

namespace Raft.Actors.Transport;

/// <summary>Selects an actor system's <see cref="IRemoting"/>. Only classic remoting is supported so far.</summary>
internal static class Remoting
{
    public static IRemoting Of(ActorSystem system) => ClassicRemoting.Of(system);

    /// <summary>
    /// Refuses an unprotected port before anything is opened. The transport checks again, because only it sees the configuration
    /// of an actor system that the application creates.
    /// </summary>
    /// <exception cref="RaftConfigurationException">The port is unprotected, or a TLS setting would be ignored.</exception>
    public static void RequireProtection(Config config)
    {
        if (config.GetString("akka.actor.provider") is "remote" or "cluster")
        {
            new PortProtection(config).Require();
        }
    }

    /// <summary>Describes a port beyond loopback that lacks mutual TLS, and whether that is allowed; null if none.</summary>
    public static (string Text, bool IsAllowed)? FindExposure(Config config) =>
        new PortProtection(config) is var port && port.FindExposure() is { } text ? (text, port.IsInsecureAllowed) : null;
}
