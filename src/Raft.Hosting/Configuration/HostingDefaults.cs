using Akka.Configuration;

namespace Raft.Hosting;

/// <summary>The defaults that this package adds to those of Raft.Actors.</summary>
internal static class HostingDefaults
{
    public static Config Config { get; } =
        ConfigurationFactory.FromResource("Raft.Hosting.reference.conf", typeof(HostingDefaults).Assembly);
}
