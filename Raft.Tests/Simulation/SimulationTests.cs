using System.Collections.Concurrent;
using Raft.Simulation.Commands;
using Raft.Simulation.Groups;
using Raft.Simulation.Seeds;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;
using Run = Raft.Simulation.Seeds.Simulation;

namespace Raft.Tests.Simulation;

/// <summary>
/// Runs the real actors in the deterministic simulator for a fixed range of seeds. A failing seed is printed with the
/// commands that replay and shrink it. <c>.ci/full</c> also runs new seeds.
/// </summary>
[Trait("Category", "Simulation")]
public sealed class SimulationTests(ITestOutputHelper output)
{
    private const int Threads = 2;

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Fixed_seeds_violate_no_invariant_and_match_the_recorded_hashes() => CheckSeeds(1, 40);

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Fixed_seeds_with_a_durable_state_machine_violate_no_invariant() => SeedThreads.Run(
        Threads,
        SeedThreads.From(1).Take(12),
        seed => AssertNoViolation(Run.Run(seed, new() { Kind = SimulationKind.Durable })));

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Fixed_product_seeds_violate_no_invariant_and_are_reproducible()
    {
        var options = new SimulationOptions { Kind = SimulationKind.Product };
        var results = SeedThreads.From(1).Take(30).Select(seed => Run.Run(seed, options)).ToList();

        results.ForEach(result => AssertNoViolation(result));
        HashSet<string> expected =
        [
            "backup confirmed", "restored", "recover", "check Outvoted", "leader killed for good",
            "command failed", "timer failed", "transaction rejected", "backfill step", "rollback", "query on a view",
            "query preempted",
        ];
        Assert.Superset(expected, results.SelectMany(static result => result.Faults.Keys).ToHashSet());
        AssertRecordedHashes(options.Kind, results);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Quarantine_continues_after_a_crash_although_the_remaining_segments_are_intact()
    {
        var result = Run.Run(947912439, new SimulationOptions { Kind = SimulationKind.Storage });

        AssertNoViolation(result);
        Assert.Contains("quarantine retried", result.Faults.Keys);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Fixed_storage_seeds_violate_no_invariant_and_are_reproducible()
    {
        var options = new SimulationOptions { Kind = SimulationKind.Storage };
        var results = SeedThreads.From(1).Take(24).Select(seed => Run.Run(seed, options)).ToList();

        results.ForEach(result => AssertNoViolation(result));
        HashSet<string> expected =
        [
            "unacknowledged batch recovered", "covered damage skipped", "scrubbed segment replaced", "erasure",
            "quarantine retried", "state quarantine repeated after its move",
        ];
        Assert.Superset(expected, results.SelectMany(static result => result.Faults.Keys).ToHashSet());
        AssertRecordedHashes(options.Kind, results);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Fixed_seeds_with_consistency_checks_raise_no_false_alarm()
    {
        var results = SeedThreads.From(1).Take(4).Select(static seed => Run.Run(seed)).ToList();

        results.ForEach(result => AssertNoViolation(result));
        Assert.Contains(results, static result => result.Faults["consistency check"] > 0);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(5)]
    [InlineData(7)]
    public void Run_without_faults_makes_progress_under_a_single_leader(int servers)
    {
        var result = Run.Run(1, new SimulationOptions { Swarm = Swarm.FaultFree(servers), Duration = TimeSpan.FromSeconds(10) });

        AssertNoViolation(result);
        Assert.Equal(1, result.Elections);
        Assert.InRange(result.OperationsDone, 100, int.MaxValue);
    }

    /// <summary>Compares runs of the first seeds with those of the process that has recorded them.</summary>
    private static void AssertRecordedHashes(SimulationKind kind, List<SimulationResult> results)
    {
        var recorded = HashesCommand.ReadRecord(HashesCommand.RecordFile).Where(seed => seed.Key.Kind == kind).ToList();
        Assert.NotEmpty(recorded);
        Assert.Equal(
            recorded.Select(static seed => (seed.Key.Number, seed.Value)),
            results.Take(recorded.Count).Select(static result => (result.Seed, result.Hash)));
    }

    /// <summary>
    /// Runs the seeds in parallel, and asserts that none violates an invariant. It also verifies determinism, by comparing
    /// each run's hash with the one that another process recorded sequentially.
    /// </summary>
    private void CheckSeeds(ulong first, int count)
    {
        var broken = new ConcurrentQueue<SimulationResult>();
        var hashes = new ConcurrentDictionary<ulong, ulong>();
        var seeds = SeedThreads.From(first).Take(count).ToArray();
        SeedThreads.Run(Threads, seeds.TakeWhile(_ => broken.IsEmpty), seed =>
        {
            var result = Run.Run(seed);
            hashes[seed] = result.Hash;
            if (result.Violations.Count > 0)
            {
                broken.Enqueue(result);
            }
        });

        AssertNoViolation([.. broken]);
        var recorded = HashesCommand.ReadRecord(HashesCommand.RecordFile);
        Assert.Equal(HashesCommand.RecordedSeeds, recorded.Keys);
        Assert.DoesNotContain(seeds, seed => hashes[seed] != recorded[new TracedSeed(SimulationKind.Consensus, seed)]);
    }

    private void AssertNoViolation(params IReadOnlyList<SimulationResult> results)
    {
        foreach (var result in results.Where(static result => result.Violations.Count > 0))
        {
            output.WriteLine($"dotnet run -c Release --project test/Raft.Simulation -- replay {result.Seed}");
            output.WriteLine($"dotnet run -c Release --project test/Raft.Simulation -- shrink {result.Seed}");
            Assert.Fail($"seed {result.Seed}: {string.Join(Environment.NewLine, result.Violations)}");
        }
    }

    /// <summary>
    /// These tests keep two cores busy for almost a minute, so they do not run in parallel with process tests.
    /// </summary>
    [Collection(ProcessGroup.Name)]
    [Trait("Category", "Simulation")]
    [Trait("Category", SlowTest.Category)]
    public sealed class Slow(ITestOutputHelper output)
    {
        [Fact]
        public void More_fixed_seeds_violate_no_invariant_and_match_the_recorded_hashes() =>
            new SimulationTests(output).CheckSeeds(41, 120);
    }
}
