using Raft.Simulation.Commands;
using Raft.Simulation.Seeds;
using Raft.Tests.Infrastructure;
using Run = Raft.Simulation.Seeds.Simulation;

namespace Raft.Tests.Simulation;

/// <summary>Tests that a simulation seed produces the same run every time. Replaying a failure depends on this.</summary>
[Trait("Category", "Simulation")]
public sealed class DeterminismTests
{
    private const int Seeds = 20;

    // Short runs suffice, because nondeterminism shows early. SimulationTests compares long runs with the recorded hashes.
    private static readonly SimulationOptions Short = new() { Duration = TimeSpan.FromSeconds(5) };

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Seed_produces_the_same_history_sequentially_and_in_parallel()
    {
        var sequential = Enumerable.Range(1, Seeds).Select(static seed => Run.Run((ulong)seed, Short).Hash).ToArray();
        var concurrent = new ulong[Seeds];
        SeedThreads.Run(4, SeedThreads.From(1).Take(Seeds), seed => concurrent[seed - 1] = Run.Run(seed, Short).Hash);

        Assert.Equal(sequential, concurrent);
        Assert.Equal(Seeds, sequential.Distinct().Count());
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Seed_whose_hash_differs_from_the_recorded_one_is_reported()
    {
        var recorded = HashesCommand.ReadRecord(HashesCommand.RecordFile);
        var seeds = HashesCommand.RecordedSeeds.Take(2).ToList();
        var actual = recorded[seeds[1]];
        recorded[seeds[1]] = ~actual;

        Assert.Equal(
            $"consensus 2: {actual:x16}, recorded {~actual:x16}",
            Assert.Single(HashesCommand.Differences(seeds, recorded, parallel: 1)));
    }

    [Fact]
    public void Call_of_a_stopped_client_ends_on_the_simulations_thread() => ScriptedCluster.Run(
        "ledger",
        async (cluster, service) =>
        {
            var thread = Environment.CurrentManagedThreadId;
            var client = service.StartFrontEnd();
            await client.RequestAsync<RaftStatus>(new GetStatus());

            cluster.World.System.Stop(client.Actor);
            var failed = await Assert.ThrowsAsync<RaftRequestException>(() => client.RequestAsync<RaftStatus>(new GetStatus()));

            Assert.IsType<ClientStopped>(failed.Failure);
            Assert.Equal(thread, Environment.CurrentManagedThreadId);
        });

    [Fact]
    public void Trace_text_is_reproducible_and_recording_it_does_not_change_the_hash()
    {
        var first = Run.Run(7, Short with { KeepsText = true });
        var second = Run.Run(7, Short with { KeepsText = true });

        Assert.NotEmpty(first.Text);
        Assert.Equal(first.Text, second.Text);
        Assert.Equal(Run.Run(7, Short).Hash, first.Hash);
    }
}
