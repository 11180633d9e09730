using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace Raft.Hosting;

internal static class ConfigExtensions
{
    /// <summary>
    /// Like <see cref="Config.WithFallback"/>, but does not throw if both are the same instance, such as two empty
    /// configurations.
    /// </summary>
    public static Config WithSafeFallback(this Config config, Config fallback) =>
        ReferenceEquals(config, fallback) ? config : config.WithFallback(fallback);

    /// <summary>Returns every value that is not a section, with its path.</summary>
    public static IEnumerable<(string Path, HoconValue Value)> Leaves(this Config config) =>
        config.IsEmpty ? [] : Leaves(string.Empty, config.Root.GetObject());

    private static IEnumerable<(string Path, HoconValue Value)> Leaves(string prefix, HoconObject section) => section.Items
        .SelectMany(item => item.Value.IsObject()
            ? Leaves($"{prefix}{item.Key}.", item.Value.GetObject())
            : [(prefix + item.Key, item.Value)]);
}
