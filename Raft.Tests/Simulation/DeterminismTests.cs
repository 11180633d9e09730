using Raft.Simulation.Commands;
using Raft.Simulation.Seeds;
using Raft.Tests.Infrastructure;
using Run = Raft.Simulation.Seeds.Simulation;

namespace Raft.Tests.Simulation;

/// <summary>Tests that a seed produces the same run every time, which replaying a failure depends on.</summary>
[Trait("Category", "Simulation")]
public sealed class DeterminismTests
{
    private const int Seeds = 20;

    // Short runs suffice, because nondeterminism shows early. SimulationTests compares long runs with the recorded hashes.
    private static readonly SimulationOptions Short = new() { Duration = TimeSpan.FromSeconds(5) };

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void The_same_seed_gives_the_same_history_also_beside_others()
    {
        var alone = Enumerable.Range(1, Seeds).Select(static seed => Run.Run((ulong)seed, Short).Hash).ToArray();
        var together = new ulong[Seeds];
        SeedThreads.Run(4, SeedThreads.From(1).Take(Seeds), seed => together[seed - 1] = Run.Run(seed, Short).Hash);

        Assert.Equal(alone, together);
        Assert.Equal(Seeds, alone.Distinct().Count());
    }

    [Fact]
    public void A_seed_with_another_hash_than_the_recorded_one_is_named()
    {
        var recorded = HashesCommand.ReadRecord(HashesCommand.RecordFile);
        var wrong = recorded.Take(2)
            .Select(static seed => KeyValuePair.Create(seed.Key, seed.Key == 2 ? ~seed.Value : seed.Value));

        Assert.Equal(
            $"seed 2: {recorded[2]:x16}, recorded {~recorded[2]:x16}",
            Assert.Single(HashesCommand.Differences(wrong, parallel: 1)));
    }

    [Fact]
    public void The_trace_is_the_same_to_the_letter_and_keeping_it_changes_nothing()
    {
        var first = Run.Run(7, Short with { KeepsText = true });
        var second = Run.Run(7, Short with { KeepsText = true });

        Assert.NotEmpty(first.Text);
        Assert.Equal(first.Text, second.Text);
        Assert.Equal(Run.Run(7, Short).Hash, first.Hash);
    }
}
