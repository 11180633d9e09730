using System.Collections.Concurrent;

namespace Raft.Actors.Servers.Health;

/// <summary>Runs a health check within a timeout. Returns a description of the problem, or null if healthy.</summary>
internal delegate Task<string?> AdditionalHealthCheck(TimeSpan timeout, CancellationToken cancellationToken);

/// <summary>
/// An actor system's registry of health checks for problems that a group's own node cannot see, such as an unhealthy
/// partition of a partitioned group.
/// </summary>
internal sealed class AdditionalHealthChecks : IExtension
{
    public ConcurrentDictionary<(string Group, HealthCheckKind Kind), AdditionalHealthCheck> All { get; } = new();

    public static AdditionalHealthChecks Of(ActorSystem system) => system.WithExtension<AdditionalHealthChecks, Provider>();

    private sealed class Provider : ExtensionIdProvider<AdditionalHealthChecks>
    {
        public override AdditionalHealthChecks CreateExtension(ExtendedActorSystem system) => new();
    }
}
