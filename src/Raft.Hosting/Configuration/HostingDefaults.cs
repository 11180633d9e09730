using Akka.Configuration;

namespace Raft.Hosting;

/// <summary>The defaults that this package and Raft.Partitions add to those of Raft.Actors.</summary>
internal static class HostingDefaults
{
    public static Config Config { get; } =
        Read("Raft.Hosting.reference.conf").WithFallback(Read("Raft.Partitions.reference.conf"));

    private static Config Read(string name) => ConfigurationFactory.FromResource(name, typeof(HostingDefaults).Assembly);
}
