[assembly: TestCollectionOrderer("Raft.Tests.Infrastructure.SlowestFirst", "Raft.Tests")]

namespace Raft.Tests.Infrastructure;

/// <summary>Starts the classes that wait longest first, so that a run does not end with one of them beside idle cores.</summary>
public sealed class SlowestFirst : ITestCollectionOrderer
{
    private static readonly string[] Slowest =
    [
        nameof(Persistence.Migration.SqlImportTests), nameof(Simulation.ScenarioFileTests),
        nameof(Actors.StateMachine.Verifying.ErasureTests), nameof(Actors.Node.Services.Health.PaceTests),
        nameof(Actors.Client.ClientInClusterTests),
    ];

    public IEnumerable<ITestCollection> OrderTestCollections(IEnumerable<ITestCollection> testCollections) => testCollections
        .OrderByDescending(static collection => Slowest.Contains(collection.DisplayName.Split('.')[^1]))
        .ThenBy(static collection => collection.UniqueID);
}
