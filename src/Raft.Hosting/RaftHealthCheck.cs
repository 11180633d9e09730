using Microsoft.Extensions.Diagnostics.HealthChecks;
using Raft.Actors.Transport.Peers;
using Raft.Hosting.Health;

namespace Raft.Hosting;

/// <summary>A health check of a group or a feature, which <c>AddRaft</c> registers with the host's services.</summary>
internal sealed record RaftHealthCheck(
    string Name,
    HealthStatus Failure,
    ImmutableArray<string> Tags,
    Func<RaftRuntime, CancellationToken, Task<HealthCheckResult>> RunAsync)
{
    /// <summary>The group that it checks; null for the check of a feature.</summary>
    public string? Group { get; init; }

    public static IEnumerable<RaftHealthCheck> AllOf(RaftBuilder builder) =>
        builder.Groups
            .SelectMany(group =>
                Enum.GetValues<HealthCheckKind>().Select(kind => CreateServerCheck(group.Name, kind, builder.HealthOptions)))
            .Concat(builder.Features.SelectMany(static feature => feature.HealthChecks));

    public HealthCheckRegistration ToRegistration(Func<RaftRuntime> runtime) =>
        new(Name, new BoundCheck(this, runtime), Failure, Tags);

    /// <summary>
    /// Returns the result of each readiness check that needs a group, while <c>raft.ready-before-bootstrap</c> excuses that
    /// group; otherwise null.
    /// </summary>
    public static async Task<HealthCheckResult?> FindPendingBootstrapAsync(
        RaftRuntime runtime, string group, CancellationToken cancellationToken)
    {
        var server = new ServerHealth(runtime.ActorSystem, group);
        var timeout = runtime.Builder.HealthOptions.Timeout;
        return await server.IsExcusedUntilBootstrapAsync(timeout, cancellationToken) ? PendingBootstrap(group) : null;
    }

    private static HealthCheckResult PendingBootstrap(string group) =>
        HealthCheckResult.Degraded($"group '{group}' serves no requests until the deploy has reached all its servers");

    private static RaftHealthCheck CreateServerCheck(string group, HealthCheckKind kind, RaftHealthOptions options)
    {
        var tag = kind.ToString().ToLowerInvariant();
        var failure = kind is HealthCheckKind.Live or HealthCheckKind.Ready ? HealthStatus.Unhealthy : HealthStatus.Degraded;
        return new($"raft-{group}-{tag}", failure, ["raft", tag], async (runtime, cancellationToken) =>
        {
            var (problem, isExcused) = kind == HealthCheckKind.Ready && !runtime.IsClientOnly
                ? await new ServerHealth(runtime.ActorSystem, group).CheckReadinessAsync(options.Timeout, cancellationToken)
                : (await FindProblemAsync(runtime, group, kind, options.Timeout, cancellationToken), false);
            if (isExcused)
            {
                return PendingBootstrap(group);
            }

            var advice = ProcessHealth.Of(runtime.ActorSystem).Advice.GetValueOrDefault(kind);
            return problem is null ? HealthCheckResult.Healthy(advice) : new HealthCheckResult(failure, problem);
        })
        {
            Group = group,
        };
    }

    private static async Task<string?> FindProblemAsync(
        RaftRuntime runtime, string group, HealthCheckKind kind, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (!runtime.IsClientOnly)
        {
            return await new ServerHealth(runtime.ActorSystem, group).FindProblemAsync(kind, timeout, cancellationToken);
        }

        if (kind == HealthCheckKind.Ready && runtime.IsRescue)
        {
            return ProcessHealth.RescueReason;
        }

        return kind == HealthCheckKind.Ready ? await FindClientProblemAsync(runtime, group, timeout, cancellationToken) : null;
    }

    /// <summary>
    /// Returns why a client is not ready, or null if it reaches the leader of the expected kind of group.
    /// </summary>
    private static async Task<string?> FindClientProblemAsync(
        RaftRuntime runtime, string group, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var client = runtime.GetClient(group);
        try
        {
            // Any one server may be cut off from the leader, while this client is not.
            var request = new GetLeader { MayBeForwarded = true };
            var leader = await client.RequestAsync<LeaderInfo>(request, timeout, cancellationToken);
            if (leader.Contract is { } served && runtime.Settings.ContractOf(group) is { } sent && served.Excludes(sent))
            {
                return $"group '{group}' runs the state machine '{served.Name}', which handles none of this client's commands "
                    + "and queries; check the group's name and Raft:Servers, or give renamed types their [PayloadName]";
            }

            return leader.LeaderId.IsNone ? "the server that responded knows no leader" : null;
        }
        catch (RaftRequestException error)
        {
            return RemoteQuarantines.Of(runtime.ActorSystem).Explain($"no leader has responded to this client: {error.Message}");
        }
    }

    private sealed class BoundCheck(RaftHealthCheck check, Func<RaftRuntime> runtime) : IHealthCheck
    {
        public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken) =>
            check.RunAsync(runtime(), cancellationToken);
    }
}
