using Akka.Configuration;

namespace Raft.Host.Settings;

/// <summary>The resource limits for HTTP clients, from the section <c>host.http</c> (see hocon/defaults.conf).</summary>
internal sealed record HttpLimits
{
    private const long MinMemory = 32 * 1024 * 1024;

    public static HttpLimits Default { get; } = Create(NodeConfiguration.Defaults());

    /// <summary>The maximum number of concurrent HTTP connections (<c>host.http.max-connections</c>).</summary>
    public required int MaxConnections { get; init; }

    /// <summary>The maximum number of concurrent <c>/watch</c> streams (<c>host.http.max-watchers</c>).</summary>
    public required int MaxWatchers { get; init; }

    /// <summary>
    /// The maximum number of sessions that one client address may have on this server
    /// (<c>host.http.max-sessions-per-client</c>).
    /// </summary>
    public required int MaxSessionsPerClient { get; init; }

    /// <summary>The memory budget for all large requests and responses, in bytes (<c>host.http.max-memory</c>).</summary>
    public required long MaxMemory { get; init; }

    /// <summary>Reads the limits from the section <c>host.http</c>.</summary>
    /// <exception cref="RaftConfigurationException">A setting is malformed; the message names it.</exception>
    public static HttpLimits Create(Config config) => new()
    {
        MaxConnections = Count(config, "host.http.max-connections"),
        MaxWatchers = Count(config, "host.http.max-watchers"),
        MaxSessionsPerClient = Count(config, "host.http.max-sessions-per-client"),
        MaxMemory = Memory(config, "host.http.max-memory"),
    };

    private static int Count(Config config, string setting) =>
        int.TryParse(config.GetString(setting), out var count) && count > 0
            ? count
            : throw new RaftConfigurationException($"{setting} = '{config.GetString(setting)}': must be a number, 1 or more");

    /// <summary>Reads the memory limit, which must accommodate the largest possible request with the longest key.</summary>
    private static long Memory(Config config, string setting)
    {
        var rule = $"{setting} = '{config.GetString(setting)}': "
            + $"must be a size of at least {MinMemory / (1024 * 1024)}MiB, such as 256MiB";
        try
        {
            return config.GetByteSize(setting) is { } bytes and >= MinMemory
                ? bytes
                : throw new RaftConfigurationException(rule);
        }
        catch (Exception malformed) when (malformed is not RaftConfigurationException)
        {
            throw new RaftConfigurationException(rule, malformed);
        }
    }
}
