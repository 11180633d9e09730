using System.Collections.Concurrent;

namespace Raft.Actors.Health;

/// <summary>Runs a health check within a timeout. Returns a description of the problem, or null if healthy.</summary>
internal delegate Task<string?> FurtherCheck(TimeSpan timeout, CancellationToken cancellation);

/// <summary>
/// An actor system's registry of health checks for problems that a group's own node cannot see, such as those of partitions.
/// </summary>
internal sealed class FurtherChecks : IExtension
{
    public ConcurrentDictionary<(string Group, HealthQuestion Question), FurtherCheck> All { get; } = new();

    public static FurtherChecks Of(ActorSystem system) => system.WithExtension<FurtherChecks, Provider>();

    private sealed class Provider : ExtensionIdProvider<FurtherChecks>
    {
        public override FurtherChecks CreateExtension(ExtendedActorSystem system) => new();
    }
}
