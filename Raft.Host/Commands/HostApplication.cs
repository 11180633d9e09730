using Raft.Collections;
using Raft.Host.Http;
using Raft.Host.Settings;
using Raft.Host.Telemetry;
using Raft.Hosting;
using Raft.Hosting.Health;
using Raft.Locks;

namespace Raft.Host.Commands;

/// <summary>One server of the host: an ordinary application of <c>AddRaft</c> and <c>MapRaft</c>.</summary>
internal static class HostApplication
{
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan ShutdownTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Starts a server. If that fails, nothing is left running.</summary>
    /// <param name="node">The server's validated settings.</param>
    /// <param name="configuration">The configuration with the section <c>Logging</c>.</param>
    /// <returns>The running application; null if a signal has stopped it while it started.</returns>
    public static async Task<WebApplication?> StartAsync(NodeConfiguration node, IConfiguration configuration)
    {
        // The empty builder ignores ASPNETCORE_URLS and the like, which would open ports that ExposureCheck has not seen.
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        var http = HttpApiSettings.Create(node);
        builder.Configuration.AddConfiguration(configuration);
        builder.Services.Configure<HostOptions>(static host => host.ShutdownTimeout = ShutdownTimeout);
        builder.Services.AddRaft(raft => AddGroups(raft.AddHocon(node.System), node));
        builder.AddLogging(node.Raft.ServerId.Value);
        builder.AddTelemetry(node.Raft.ServerId.Value);
        builder.AddHttpApi(http);

        var application = builder.Build();
        var stopping = application.Lifetime.ApplicationStopping;
        try
        {
            // Metrics come first, so that the start of the servers is measured too.
            application.MapPrometheusScrapingEndpoint();
            application.MapHttpApi(http);
            await application.StartAsync();
            var health = ProcessHealth.Of(RuntimeOf(application).ActorSystem);
            health.TokenFiles = new NextStartCheck("a token file", () => node.Host.Users.FindChangedToken(node.System));
            return application;
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            await application.DisposeAsync();
            return null;
        }
        catch
        {
            await application.DisposeAsync();
            throw;
        }
    }

    /// <summary>Stops HTTP, and then the Raft servers, so that requests in flight still complete.</summary>
    public static async Task StopAsync(WebApplication application)
    {
        await using (application)
        {
            var runtime = RuntimeOf(application);
            var stopped = application.StopAsync();
            if (await Task.WhenAny(stopped, Task.Delay(DrainTimeout)) != stopped)
            {
                // The remaining requests may wait for a quorum. A node that stops fails them, while HTTP can still deliver that.
                await runtime.StopAsync(releasesLocks: false);
            }

            await stopped;
        }
    }

    public static RaftRuntime RuntimeOf(WebApplication application) => application.Services.GetRequiredService<RaftRuntime>();

    private static void AddGroups(RaftBuilder raft, NodeConfiguration node)
    {
        foreach (var group in node.Groups.Select(static settings => settings.Group))
        {
            if (node.Host.LockGroups.Contains(group))
            {
                raft.AddGroup(group, static feed => new Coordinator(feed));
            }
            else
            {
                raft.AddGroup(group, static feed => new KeyValueStateMachine(feed));
            }
        }
    }
}
