using Raft.Simulation.Commands;
using Raft.Simulation.Seeds;
using Raft.Simulation.Shrinking;
using Raft.TestKit.Checking;
using Raft.Tests.Infrastructure;
using Run = Raft.Simulation.Seeds.Simulation;

namespace Raft.Tests.Simulation;

/// <summary>Tests the shrinker, which reduces a failing seed to a case small enough to debug.</summary>
[Trait("Category", "Simulation")]
public sealed class ShrinkerTests(ITestOutputHelper output)
{
    private static readonly SimulationOptions Buggy = new() { DisksForgetVotes = true };

    private static readonly Lazy<(ulong Seed, int Faults)> Failing = new(static () => FindFailingSeed(faults: 40));

    [Fact]
    [Trait("Category", SlowTest.Category)]
    public void Failure_with_dozens_of_faults_shrinks_to_fewer_than_ten()
    {
        var (seed, faultCount) = Failing.Value;
        var shrinker = new Shrinker(seed, Buggy, maxRuns: 400);

        var smallest = shrinker.Shrink();

        Assert.NotNull(smallest);
        output.WriteLine(
            $"seed {seed}: {faultCount} faults, after {shrinker.Runs} runs:\n"
            + $"{smallest.Schedule}\n{smallest.Result.Violations[0]}");
        Assert.InRange(smallest.Schedule.Faults.Count, 0, 9);
        Assert.InRange(smallest.Options.SwarmOf(seed).Load.Clients, 0, 5);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Printed_replay_command_reproduces_the_shrunk_case_exactly()
    {
        var (seed, _) = Failing.Value;
        var smallest = new Shrinker(seed, Buggy, maxRuns: 20).Shrink()!;

        var line = CaseArguments.FormatCommandLine("replay", seed, smallest.Options);
        var arguments = new Arguments(
            line[(line.IndexOf("replay", StringComparison.Ordinal) + "replay ".Length)..].Split(' '), CaseArguments.Names);
        var replayed = Run.Run(
            arguments.Seed(0), CaseArguments.Parse(seed, arguments) with { DisksForgetVotes = true, KeepsText = true });

        Assert.Equal(smallest.Result.Violations, replayed.Violations);
        Assert.Equal(smallest.Result.Hash, replayed.Hash);
    }

    [Fact]
    public void Passing_seed_is_not_shrunk() =>
        Assert.Null(new Shrinker(1, new SimulationOptions { Duration = TimeSpan.FromSeconds(5) }).Shrink());

    [Theory]
    [InlineData(new[] { 7 })]
    [InlineData(new[] { 0, 39 })]
    [InlineData(new[] { 3, 4, 20, 31 })]
    public void Delta_debugging_keeps_only_the_required_items(int[] needed)
    {
        var attempts = 0;

        var remaining = DeltaDebugging.Reduce(Enumerable.Range(0, 40).ToArray(), items =>
        {
            attempts++;
            return needed.All(items.Contains) ? items : null;
        });

        Assert.Equal(needed, remaining);
        Assert.InRange(attempts, 1, 120);
    }

    [Fact]
    public void Delta_debugging_removes_all_items_if_none_is_required() =>
        Assert.Empty(DeltaDebugging.Reduce(Enumerable.Range(0, 40).ToArray(), static items => items));

    [Theory]
    [InlineData(
        "at 1.5 s: n1 wrote a vote for n2 in term 5, in which it had voted for n3",
        "at 9.1 s: n3 wrote a vote for n1 in term 12, in which it had voted for n2")]
    [InlineData(
        "at 1.5 s: Write 17 of client 2 on key 1 called at 5, Unknown was acknowledged as entry 9, but was applied at 8",
        "at 2.0 s: CompareAndSet 7 of client 1 on key 0 expecting 3 called at 5, returned at 9 with 4 was acknowledged as "
            + "entry 3, but was applied at 4")]
    public void Violations_that_differ_only_in_details_have_the_same_kind(string first, string second) =>
        Assert.Equal(ViolationKind.Of(first), ViolationKind.Of(second));

    [Fact]
    public void Violations_of_different_invariants_have_different_kinds() => Assert.NotEqual(
        ViolationKind.Of("at 1.5 s: n1 wrote a vote for n2 in term 5, in which it had voted for n3"),
        ViolationKind.Of("at 1.5 s: n1 wrote term 4 after term 5"));

    private static (ulong Seed, int Faults) FindFailingSeed(int faults)
    {
        for (var seed = 1UL; seed < 1000; seed++)
        {
            // The shrinker never removes servers, and in a large group a double vote in one term needs many faults.
            if (Buggy.SwarmOf(seed).AllServers > 3)
            {
                continue;
            }

            var result = Run.Run(seed, Buggy);
            var count = Buggy.ScheduleOf(seed).Faults.Count(fault => fault.At < result.VirtualTime);

            // Choose a short run, because shrinking repeats it hundreds of times.
            if (count >= faults && result.Violations.Count > 0 && result.Steps < 40_000)
            {
                return (seed, count);
            }
        }

        throw new InvalidOperationException("no seed finds the bug");
    }
}
