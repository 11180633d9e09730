using Akka.Configuration;

namespace Raft.Tests.Infrastructure;

/// <summary>
/// Creates actor systems outside the group that can serialize the library's messages and have logging turned off.
/// </summary>
internal static class ExternalActorSystem
{
    private const string Quiet = """
        akka {
          loglevel = OFF
          stdout-loglevel = OFF
          actor.provider = remote
          remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
        }
        """;

    /// <summary>Starts an actor system on a free port.</summary>
    /// <param name="hocon">Settings that override the defaults.</param>
    /// <param name="fallback">Fallback settings, or null for Akka.NET's defaults.</param>
    /// <param name="name">The name of the actor system.</param>
    public static ActorSystem Start(string hocon = "", Config? fallback = null, string name = "stranger")
    {
        var config = ConfigurationFactory.ParseString(hocon).WithFallback(ConfigurationFactory.ParseString(Quiet));
        var system = ActorSystem.Create(name, fallback is null ? config : config.WithFallback(fallback));
        _ = RaftExtension.Get(system);
        return system;
    }
}
