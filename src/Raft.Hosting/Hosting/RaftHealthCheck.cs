using Microsoft.Extensions.Diagnostics.HealthChecks;
using Raft.Actors.Health;

namespace Raft.Hosting;

/// <summary>A health check that can be registered with the host's services or with Akka.Hosting.</summary>
internal sealed record RaftHealthCheck(
    string Name,
    HealthStatus Failure,
    ImmutableArray<string> Tags,
    Func<RaftRuntime, CancellationToken, Task<HealthCheckResult>> RunAsync)
{
    public static IEnumerable<RaftHealthCheck> AllOf(RaftBuilder builder) => builder.Groups
        .SelectMany(group => Enum.GetValues<HealthQuestion>().Select(kind => OfServer(group.Name, kind, builder.HealthOptions)))
        .Concat(builder.Features.SelectMany(static feature => feature.HealthChecks));

    public HealthCheckRegistration ToRegistration(Func<RaftRuntime> runtime) => new(Name, new Bound(this, runtime), Failure, Tags);

    private static RaftHealthCheck OfServer(string group, HealthQuestion kind, RaftHealthOptions options)
    {
        var tag = kind.ToString().ToLowerInvariant();
        var failure = kind is HealthQuestion.Live or HealthQuestion.Ready ? HealthStatus.Unhealthy : HealthStatus.Degraded;
        var limits = new HealthLimits(options.MinFreeBytes, options.MaxLag, options.MaxSnapshotAge);
        return new($"raft-{group}-{tag}", failure, ["raft", tag], async (runtime, cancellation) =>
            runtime.IsClientOnly
                ? HealthCheckResult.Healthy("This process is only a client")
                : await new ServerHealth(runtime.ActorSystem, group, limits).WhyNotAsync(kind, options.Timeout, cancellation)
                    is { } reason
                    ? new HealthCheckResult(failure, reason)
                    : HealthCheckResult.Healthy());
    }

    private sealed class Bound(RaftHealthCheck check, Func<RaftRuntime> runtime) : IHealthCheck
    {
        public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken) =>
            check.RunAsync(runtime(), cancellationToken);
    }
}
