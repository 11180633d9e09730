using System.Reflection;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Raft.Collections.StateMachine;
using Raft.Hosting.Dictionaries;
using Raft.Hosting.Health;

namespace Raft.Hosting;

/// <summary>
/// Starts a host's web server ahead of its other services, while those wait for the shared settings of a group that in turn
/// waits for <c>raftctl init</c>, a restore or an import. Until the host has started, it serves only what rescue mode would.
/// </summary>
/// <param name="services">The host's container.</param>
/// <param name="sharedSettings">The sources that the web server must start without.</param>
/// <param name="logger">The logger.</param>
internal sealed partial class HeldStart(
    IServiceProvider services, IEnumerable<ReplicatedConfigurationProvider> sharedSettings, ILogger<HeldStart> logger)
{
    private const string Waits =
        "the application has not started, because the group of its shared settings waits for 'raftctl init' or a restore";

    private const string HasMoved =
        "the application has not started, because its shared settings are still in another group; its log says how to move them";

    // Anybody may read this, so only the log names the setting.
    private const string NeedsRestart =
        "the application has not started, because its web server has missed a shared setting; restart it after the restore";

    private int _isTried;

    /// <summary>Starts the web server if a group waits, unless the host has none with Raft's endpoints. Idempotent.</summary>
    public async Task AdmitOperatorAsync(string dictionary, string group, CancellationToken cancellationToken)
    {
        var runtime = services.GetRequiredService<RaftRuntime>();
        var timeout = runtime.Builder.HealthOptions.Timeout;
        var hasMoved = runtime.LocationOfDictionary(dictionary)?.FormerGroup is not null;
        if (_isTried == 1 || runtime.IsClientOnly || RescueMode.Policy is null
            || !(hasMoved || await new ServerHealth(runtime.ActorSystem, group).IsWaitingAsync(timeout, cancellationToken))
            || Interlocked.Exchange(ref _isTried, 1) == 1)
        {
            return;
        }

        // A web server cannot start twice, and the host has no way to skip a service. So this replaces the server in the array
        // that the host is walking. With another implementation of IHost, only rescue mode helps.
        var host = services.GetRequiredService<IHost>();
        var field = host.GetType().GetField("_hostedServices", BindingFlags.Instance | BindingFlags.NonPublic);
        if (field?.GetValue(host) is not IHostedService[] all
            || Array.FindIndex(all, static one => one.GetType().FullName == RescueMode.WebServer) is not (>= 0 and var at))
        {
            return;
        }

        var health = ProcessHealth.Of(runtime.ActorSystem);
        var server = all[at];
        health.HeldStart = hasMoved ? HasMoved : Waits;
        foreach (var source in sharedSettings)
        {
            source.RecordEarlyReads();
        }

        all[at] = new RunningWebServer(server, health);
        await server.StartAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Holds the start until the process stops, if a restore has brought a setting that the web server has already asked for.
    /// Its middleware may have kept the default. Failing the start instead would interrupt the restore of the other groups.
    /// </summary>
    public Task RequireCurrentSettingsAsync(CancellationToken cancellationToken)
    {
        if (sharedSettings.Select(static source => source.FindMissedSetting()).OfType<string>().FirstOrDefault() is not { } key)
        {
            return Task.CompletedTask;
        }

        ProcessHealth.Of(services.GetRequiredService<RaftRuntime>().ActorSystem).HeldStart = NeedsRestart;
        LogMissed(logger, KeySpelling.Format(Encoding.UTF8.GetBytes(key)));
        return Task.Delay(Timeout.Infinite, cancellationToken);
    }

    [LoggerMessage(
        LogLevel.Error,
        "Failed to start the application, because its web server started without the shared setting '{Key}'; restart the "
        + "process once the restore has ended")]
    private static partial void LogMissed(ILogger logger, string key);

    /// <summary>Lets the application's endpoints serve at the moment at which the host would have opened the port.</summary>
    private sealed class RunningWebServer(IHostedService server, ProcessHealth health) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken)
        {
            health.HeldStart = null;
            return Task.CompletedTask;
        }

        public Task StopAsync(CancellationToken cancellationToken) => server.StopAsync(cancellationToken);
    }
}
