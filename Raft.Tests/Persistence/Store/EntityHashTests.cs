using Raft.Persistence;
using Raft.Persistence.Messages;
using Raft.Persistence.Store.Sqlite;
using Raft.Simulation.Entities;
using Raft.TestKit.World;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Persistence.Store.Replica;

namespace Raft.Tests.Persistence.Store;

/// <summary>
/// Tests that an entity store's canonical bytes, which replicas compare to detect divergence, depend only on its logical
/// state.
/// </summary>
public sealed class EntityHashTests
{
    private static readonly StoreLimits[] Limits =
    [
        new(RecentHeads: 400, Backlog: 100_000), new(Cleaning: 1, CleaningFactor: 0), new(Cleaning: 0, CleaningFactor: 0),
    ];

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 8)];

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Category", LongTest.Category)]
    public void Hash_equals_a_recomputed_hash_after_restarts_transfers_cleanup_and_upgrades(int seed)
    {
        var random = SeededRandom.Stream((ulong)seed, "hash");
        var (log, expected) = History(random);
        var replicas = Limits.Select(static limits => new Replica(limits)).ToArray();
        try
        {
            while (replicas.Any(replica => replica.Applied < log.Count))
            {
                var number = random.Next(replicas.Length);
                var (replica, leader) = (replicas[number], replicas[random.Next(replicas.Length)]);
                switch (random.Next(12))
                {
                    case 0:
                        Apply(replica, log, 3);
                        replica.Reopen();
                        break;
                    case < 6 when leader.Applied > replica.Applied:
                        var blocks = leader.Blocks(random.Chance(0.8) ? replica.Log.Mark() : default);
                        Apply(replica, log, Math.Min(random.Pick(0, 3), leader.Applied - replica.Applied));
                        replica.Restore(blocks, random.Chance(0.8) ? leader.Applied : null);
                        break;
                    default:
                        Apply(replica, log, random.Next(30));
                        break;
                }

                Assert.Equal(expected[replica.Applied], replica.Canonical());
            }
        }
        finally
        {
            Array.ForEach(replicas, static replica => replica.Dispose());
        }
    }

    /// <summary>
    /// The sum of the row hashes is stored in the database, so a release that hashed a row differently would appear to have
    /// diverged from servers that run older releases.
    /// </summary>
    [Fact]
    public void Canonical_bytes_of_a_sample_state_never_change()
    {
        using var replica = Sample();

        Assert.Equal("010000010304000000003D0EA07CCD70CF07", replica.Canonical());
    }

    [Fact]
    public void Empty_strings_and_bytes_hash_equally_when_written_and_when_read_back()
    {
        using Replica replica = new(), other = new();
        var empty = new EventData(1, 0, 0, string.Empty, string.Empty, default, [string.Empty]);
        replica.Apply(new AppendEvents([new("a", string.Empty, 0, [empty]), new("b", Guid.Empty.ToString(), 0, [empty])]));
        replica.Apply(new SaveSnapshotPart("a", default, 0, new SnapshotHeader(0, 0, 0, string.Empty, 1), 0, default));

        other.Restore(replica.Blocks(), 2);

        Assert.Equal(2, replica.Store.Totals.LastPosition);
        Assert.Equal(replica.Canonical(), other.Canonical());
    }

    private static Replica Sample()
    {
        var replica = new Replica();
        replica.Apply(new AppendEvents([new("a", "w", 0, [Event(1), Event(2), Event(5)])]));
        replica.Apply(new SaveSnapshotPart("a", default, 0, new SnapshotHeader(3, 0, 0, "m", 1), 0, new byte[1]));
        replica.Apply(new DeleteEvents("a", 1));
        replica.Commit();
        return replica;
    }

    private static void Apply(Replica replica, List<EntityCommand> log, int count) =>
        log.Skip(replica.Applied).Take(count).ToList().ForEach(command => replica.Apply(command));

    /// <summary>
    /// Generates a random log, and computes the canonical bytes at each index from scratch with an in-memory store.
    /// </summary>
    private static (List<EntityCommand> Log, List<string> Canonical) History(SeededRandom random)
    {
        var entities = new RandomEntities(random);
        var log = new List<EntityCommand> { new ImportEvents("imported", 0, [new(1, "imported", "w", Event(2))], 9) };
        Generate(400);
        using var reference = new EntityLog(new MemoryEventStore());
        List<string> canonical = [CanonicalOf(reference)];
        foreach (var command in log)
        {
            reference.Apply(new Command(canonical.Count, 1, EntityCodec.Encode(command), null, default, 0));
            reference.Commit(default);
            canonical.Add(CanonicalOf(reference));
        }

        return (log, canonical);

        void Generate(int count)
        {
            for (; count > 0; count--)
            {
                entities.GenerateCommand();
                log.Add(entities.Log[^1].Command);
            }
        }
    }
}
