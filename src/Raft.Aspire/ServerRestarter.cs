using Aspire.Hosting.ApplicationModel;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Raft.Aspire;

/// <summary>Marks a resource as a server of a group.</summary>
internal sealed class RaftServerAnnotation : IResourceAnnotation;

/// <summary>
/// Restarts a crashed server, as a production supervisor would; Aspire itself does not. A server is not restarted if it was
/// stopped deliberately, or if it was never healthy, because a misconfigured server would restart forever.
/// </summary>
internal sealed partial class ServerRestarter(
    ResourceNotificationService notifications,
    ResourceCommandService commands,
    ResourceLoggerService logs,
    IHostApplicationLifetime lifetime) : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        var onceHealthy = new HashSet<IResource>();
        await foreach (var change in notifications.WatchAsync(stoppingToken))
        {
            var server = change.Resource;
            var now = change.Snapshot;
            var state = now.State?.Text;
            if (!server.HasAnnotationOfType<RaftServerAnnotation>() || lifetime.ApplicationStopping.IsCancellationRequested)
            {
                continue;
            }

            if (state == KnownResourceStates.Running)
            {
                if (now is { HealthStatus: HealthStatus.Healthy, HealthReports.IsEmpty: false })
                {
                    onceHealthy.Add(server);
                }
            }
            else if (onceHealthy.Remove(server) && KnownResourceStates.TerminalStates.Contains(state) && now.ExitCode != 0)
            {
                var result = await commands.ExecuteCommandAsync(server, KnownResourceCommands.StartCommand, stoppingToken);
                LogExit(logs.GetLogger(server), now.ExitCode, result.Success ? "restarting it" : result.Message);
            }
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "The server exited with exit code {ExitCode}: {Result}")]
    private static partial void LogExit(ILogger logger, int? exitCode, string? result);
}
