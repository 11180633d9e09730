using System.Collections.Concurrent;

namespace Raft.Actors.Health;

/// <summary>Returns a problem that is found within a timeout, or null.</summary>
internal delegate Task<string?> FurtherCheck(TimeSpan timeout, CancellationToken cancellation);

/// <summary>The checks of an actor system for problems that a group's own node cannot see, such as those of partitions.</summary>
internal sealed class FurtherChecks : IExtension
{
    public ConcurrentDictionary<(string Group, HealthQuestion Question), FurtherCheck> All { get; } = new();

    public static FurtherChecks Of(ActorSystem system) => system.WithExtension<FurtherChecks, Provider>();

    private sealed class Provider : ExtensionIdProvider<FurtherChecks>
    {
        public override FurtherChecks CreateExtension(ExtendedActorSystem system) => new();
    }
}
