using Akka.Configuration;
using Akka.Configuration.Hocon;
using Akka.Event;
using Akka.Remote;

namespace Raft.Hosting;

/// <summary>
/// The settings of the application's actor system that Raft has changed. They are found by comparing its configuration before
/// and after, so that no feature can forget to report one.
/// </summary>
/// <param name="before">The application's HOCON before Raft has added to it.</param>
/// <param name="after">The application's HOCON afterwards.</param>
internal sealed class ApplicationChanges(Config before, Config after)
{
    private static readonly string[] Secrets = ["password", "secret", "token", "connection-string"];

    /// <summary>Logs the changes that are in effect. The application may have overridden some since.</summary>
    public void Log(ActorSystem application)
    {
        var remote = ConfigurationFactory.FromResource("Akka.Remote.Configuration.Remote.conf", typeof(RemoteSettings).Assembly);
        var without = before.WithSafeFallback(ConfigurationFactory.Default())
            .WithFallback(remote)
            .WithFallback(Akka.Persistence.Persistence.DefaultConfig());
        var original = ValuesOf(without);
        var effective = ValuesOf(application.Settings.Config);
        var changes = ValuesOf(after)
            .Where(setting => effective.GetValueOrDefault(setting.Key) == setting.Value)
            .Where(setting => original.GetValueOrDefault(setting.Key) != setting.Value)
            .OrderBy(static setting => setting.Key, StringComparer.Ordinal)
            .Select(setting => Describe(setting.Key, setting.Value, original.GetValueOrDefault(setting.Key)))
            .ToList();
        if (changes.Count > 0)
        {
            Logging.GetLogger(application, typeof(ApplicationChanges)).Info(
                "Raft changed these settings of actor system {ActorSystem} (docs/guide/actor-systems.md): {Settings}",
                application.Name, string.Join("; ", changes));
        }
    }

    private static Dictionary<string, string> ValuesOf(Config config)
    {
        var values = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var (path, value) in config.Leaves().Where(static leaf => !IsOwn(leaf.Path)))
        {
            values.TryAdd(path, TextOf(value));
        }

        return values;
    }

    // Raft's own sections, plugins, serializer and message types have its name. They affect nothing of the application's.
    private static bool IsOwn(string path) =>
        path.Split('.', '-').Any(static word => word.Equals("raft", StringComparison.OrdinalIgnoreCase));

    private static string TextOf(HoconValue value) => value.IsArray()
        ? $"[{string.Join(", ", value.GetArray().Select(TextOf))}]"
        : value.GetString() ?? string.Empty;

    private static string Describe(string path, string value, string? original)
    {
        if (Secrets.Any(secret => path.Contains(secret, StringComparison.OrdinalIgnoreCase)))
        {
            return $"{path} = (hidden)";
        }

        return string.IsNullOrEmpty(original) ? $"{path} = {value}" : $"{path} = {value} (instead of {original})";
    }
}
