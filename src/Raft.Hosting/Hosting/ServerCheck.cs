using Microsoft.Extensions.Diagnostics.HealthChecks;
using Raft.Actors;
using Raft.Actors.Health;
using Raft.Actors.Settings;

namespace Raft.Hosting;

/// <summary>One question about a server's health, as a health check of .NET.</summary>
internal sealed class ServerCheck(string? group, HealthQuestion question, RaftHealthOptions options)
{
    public string Tag => question.ToString().ToLowerInvariant();

    public string Name => group is null ? $"raft-{Tag}" : $"raft-{group}-{Tag}";

    public HealthStatus Failure =>
        question is HealthQuestion.Live or HealthQuestion.Ready ? HealthStatus.Unhealthy : HealthStatus.Degraded;

    public static IEnumerable<ServerCheck> AllOf(string? group, RaftHealthOptions options) =>
        Enum.GetValues<HealthQuestion>().Select(question => new ServerCheck(group, question, options));

    public async Task<HealthCheckResult> RunAsync(ActorSystem system, CancellationToken cancellation)
    {
        var limits = new HealthLimits(options.MinFreeBytes, options.MaxLag, options.MaxSnapshotAge);
        var health = new ServerHealth(system, group ?? GroupSections.Main(system.Settings.Config), limits);
        var reason = await health.WhyNotAsync(question, options.Patience, cancellation);
        return reason is null ? HealthCheckResult.Healthy() : new HealthCheckResult(Failure, reason);
    }

    /// <summary>The check for a host that may have no actor system of Akka.Hosting.</summary>
    public HealthCheckRegistration Registration(Func<IServiceProvider, ActorSystem> system) =>
        new(Name, provider => new InSystem(this, system(provider)), Failure, [Tag]);

    private sealed class InSystem(ServerCheck check, ActorSystem system) : IHealthCheck
    {
        public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken) =>
            RaftExtension.Get(system).Servers.IsEmpty
                ? Task.FromResult(HealthCheckResult.Healthy("This process is only a client"))
                : check.RunAsync(system, cancellationToken);
    }
}
