namespace Raft.Host.Settings;

/// <summary>The resource limits for HTTP clients, from the section <c>host.http</c> (see hocon/defaults.conf).</summary>
[SettingsSection("host.http")]
internal sealed record HttpLimits
{
    public static HttpLimits Default { get; } = SettingsBinder.Bind(new HttpLimits(), NodeConfiguration.Defaults());

    /// <summary>The maximum number of concurrent HTTP connections (<c>host.http.max-connections</c>).</summary>
    [Setting(positive: true)]
    public int MaxConnections { get; init; }

    /// <summary>The maximum number of concurrent <c>/watch</c> streams (<c>host.http.max-watchers</c>).</summary>
    [Setting(positive: true)]
    public int MaxWatchers { get; init; }

    /// <summary>
    /// The maximum number of sessions that one client address may have on this server
    /// (<c>host.http.max-sessions-per-client</c>).
    /// </summary>
    [Setting(positive: true)]
    public int MaxSessionsPerClient { get; init; }

    /// <summary>The memory budget for all large requests and responses, in bytes (<c>host.http.max-memory</c>).</summary>
    /// <remarks>It must accommodate the largest possible request with the longest key.</remarks>
    [Setting(size: true, min: "32MiB")]
    public long MaxMemory { get; init; }
}
