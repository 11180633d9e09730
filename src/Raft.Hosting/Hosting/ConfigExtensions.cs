using Akka.Configuration;

namespace Raft.Hosting;

internal static class ConfigExtensions
{
    /// <summary>Like <see cref="Config.WithFallback"/>, which throws if both are the same object, such as two empty ones.</summary>
    public static Config Over(this Config config, Config fallback) =>
        ReferenceEquals(config, fallback) ? config : config.WithFallback(fallback);
}
