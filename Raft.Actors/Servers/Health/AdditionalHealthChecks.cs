using System.Collections.Concurrent;

namespace Raft.Actors.Servers.Health;

/// <summary>Runs a health check within a timeout. Returns a description of the problem, or null if healthy.</summary>
internal delegate Task<string?> AdditionalHealthCheck(TimeSpan timeout, CancellationToken cancellationToken);

/// <summary>
/// An actor system's registry of health checks for problems that a group's own node cannot see, such as an overdue
/// backup.
/// </summary>
internal sealed class AdditionalHealthChecks : IExtension
{
    public ConcurrentDictionary<(string Group, HealthCheckKind Kind), AdditionalHealthCheck> All { get; } = new();

    /// <summary>Recommendations for the process's settings. They are shown with a check, but never fail it.</summary>
    public ConcurrentDictionary<HealthCheckKind, string> Advice { get; } = new();

    public HealthLimits Limits { get; set; } = HealthLimits.Default;

    /// <summary>Whether the process has begun to stop. It is then not ready, although it still serves.</summary>
    public bool IsStopping { get; set; }

    /// <summary>Whether a server counts as ready while its group does not exist yet.</summary>
    public bool IsReadyBeforeBootstrap { get; set; }

    public static AdditionalHealthChecks Of(ActorSystem system) => system.WithExtension<AdditionalHealthChecks, Provider>();

    private sealed class Provider : ExtensionIdProvider<AdditionalHealthChecks>
    {
        public override AdditionalHealthChecks CreateExtension(ExtendedActorSystem system) => new();
    }
}
