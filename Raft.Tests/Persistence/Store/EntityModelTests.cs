using Raft.Persistence.Store.Sqlite;
using Raft.TestKit.World;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Persistence.Store;

/// <summary>
/// Tests entity store replicas against a list-based model, while they commit, clean up, restart and transfer state at
/// different times.
/// </summary>
public sealed class EntityModelTests
{
    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 3)];

    [Theory]
    [Trait("Category", LongTest.Category)]
    [MemberData(nameof(Seeds))]
    public void Replicas_match_the_model_and_converge_to_equal_states_without_garbage(int seed)
    {
        var random = SeededRandom.Stream((ulong)seed, "entities");
        var entities = new RandomEntities(random);
        using var eager = new Replica(new StoreLimits(RecentHeads: 400, Backlog: 100_000, WriteAheadLog: 4 << 20));
        using var slow = new Replica(new StoreLimits(Cleaning: 1, CleaningFactor: 0));
        using var neverCleaned = new Replica(new StoreLimits(Cleaning: 0, CleaningFactor: 0));
        for (var step = 0; step < 150; step++)
        {
            for (var commands = random.Next(10); commands > 0; commands--)
            {
                entities.GenerateCommand();
            }

            RunRandomStep(random, entities, random.Pick(eager, slow, neverCleaned), random.Pick(eager, slow, neverCleaned));
        }

        foreach (var replica in new[] { neverCleaned, eager, slow })
        {
            entities.CatchUp(replica);
            entities.Check(replica);
            Assert.Equal(neverCleaned.Blocks().Select(Convert.ToBase64String), replica.Blocks().Select(Convert.ToBase64String));
        }

        AssertGarbageIsRemoved(eager, entities);
        AssertGarbageIsRemoved(slow, entities);
    }

    private static void RunRandomStep(SeededRandom random, RandomEntities entities, Replica replica, Replica leader)
    {
        switch (random.Next(10))
        {
            case 0:
                replica.Reopen();
                break;
            case 1:
                replica.Commit();
                break;
            case 2:
                entities.CatchUp(replica);
                entities.Check(replica);
                break;
            case < 7 when replica != leader:
                entities.CatchUp(leader);
                var blocks = leader.Blocks(random.Chance(0.85) ? replica.Log.Mark() : default);
                entities.CatchUp(replica, random.Pick(0, 0, 3));
                replica.Restore(blocks, random.Chance(0.8) ? leader.Applied : null);
                break;
            default:
                entities.CatchUp(replica, random.Next(10));
                break;
        }
    }

    private static void AssertGarbageIsRemoved(Replica replica, RandomEntities entities)
    {
        for (var commits = 0; replica.Count("garbage") + replica.Count("retired") > 0; commits++)
        {
            Assert.InRange(commits, 0, 1000);
            replica.Commit();
        }

        var live = entities.Model.Events.Where(stored => !entities.Model.IsDeleted(stored)).ToArray();
        Assert.Equal(live.Length, replica.Count("event"));
        Assert.Equal(live.Sum(static stored => stored.Data.Tags.Distinct().Count()), replica.Count("tagged"));
        Assert.Equal(replica.Count("event WHERE stretch = 0"), replica.Count("milestone"));
        Assert.Equal(
            0, replica.Count("part WHERE snapshot NOT IN (SELECT stamp FROM snapshot UNION SELECT unfinished FROM entity)"));
    }
}
