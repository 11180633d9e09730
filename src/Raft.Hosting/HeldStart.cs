using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Raft.Hosting.Health;

namespace Raft.Hosting;

/// <summary>
/// Starts a host's web server ahead of its other services, while those wait for the shared settings of a group that in turn
/// waits for <c>raftctl init</c> or a restore. Until the host has started, it serves only what it would in rescue mode.
/// </summary>
/// <param name="services">The host's container.</param>
internal sealed class HeldStart(IServiceProvider services)
{
    private int _isTried;

    /// <summary>Starts the web server if a group waits, unless the host has none with Raft's endpoints. Idempotent.</summary>
    public async Task AdmitOperatorAsync(string group, CancellationToken cancellationToken)
    {
        var runtime = services.GetRequiredService<RaftRuntime>();
        var timeout = runtime.Builder.HealthOptions.Timeout;
        if (_isTried == 1 || runtime.IsClientOnly || RescueMode.Policy is null
            || !await new ServerHealth(runtime.ActorSystem, group).IsWaitingAsync(timeout, cancellationToken)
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
        health.IsStartHeld = true;
        all[at] = new RunningWebServer(server, health);
        await server.StartAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Lets the application's endpoints serve at the moment at which the host would have opened the port.</summary>
    private sealed class RunningWebServer(IHostedService server, ProcessHealth health) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken)
        {
            health.IsStartHeld = false;
            return Task.CompletedTask;
        }

        public Task StopAsync(CancellationToken cancellationToken) => server.StopAsync(cancellationToken);
    }
}
