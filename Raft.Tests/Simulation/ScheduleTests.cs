using Raft.Simulation.Faults;
using Raft.Simulation.Groups;
using Raft.Simulation.Seeds;
using Raft.Tests.Infrastructure;
using Run = Raft.Simulation.Seeds.Simulation;

namespace Raft.Tests.Simulation;

/// <summary>
/// Tests fault schedules. A schedule is data: it is generated before the run, and each fault is independent of the others.
/// </summary>
[Trait("Category", "Simulation")]
public sealed class ScheduleTests
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    private static readonly SimulationOptions Short = new() { Duration = TimeSpan.FromSeconds(5) };

    [Fact]
    public void Seed_generates_the_same_schedule_every_time()
    {
        for (var seed = 1UL; seed <= 20; seed++)
        {
            Assert.Equal(
                Schedule.Draw(seed, Swarm.Draw(seed), Minute).ToString(),
                Schedule.Draw(seed, Swarm.Draw(seed), Minute).ToString());
        }
    }

    [Fact]
    public void Every_fault_kind_is_generated_and_has_a_description()
    {
        var faults = Enumerable.Range(1, 200)
            .SelectMany(static seed => Schedule.Draw((ulong)seed, Swarm.Draw((ulong)seed), Minute).Faults).ToArray();

        Assert.Equal(
            FaultKind.All.Select(static kind => kind.Name).Order(), faults.Select(static fault => fault.Kind).Distinct().Order());
        Assert.All(faults, static fault => Assert.InRange(fault.ToString().Length, 20, 500));
        Assert.All(faults, static fault => Assert.InRange(fault.At, TimeSpan.Zero, Minute));
    }

    [Fact]
    public void Faults_are_numbered_in_time_order_and_keep_their_numbers_in_a_subset()
    {
        var schedule = Schedule.Draw(3, Swarm.Draw(3), Minute);
        var subset = schedule.Only(new HashSet<int> { 2, 5 });

        Assert.Equal(Enumerable.Range(1, schedule.Faults.Count), schedule.Faults.Select(static fault => fault.Number));
        Assert.Equal(schedule.Faults.OrderBy(static fault => fault.At), schedule.Faults);
        Assert.Equal([schedule.Faults[1], schedule.Faults[4]], subset.Faults);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Explicit_schedule_runs_identically_to_the_generated_one()
    {
        for (var seed = 1UL; seed <= 5; seed++)
        {
            var drawn = Short.ScheduleOf(seed);

            Assert.Equal(Run.Run(seed, Short).Hash, Run.Run(seed, Short with { Schedule = drawn }).Hash);
        }
    }

    [Fact]
    public void Seed_without_faults_produces_a_different_but_reproducible_history()
    {
        var faultFree = Short with { Schedule = Schedule.None, Clients = 1 };

        Assert.NotEqual(Run.Run(1, Short).Hash, Run.Run(1, faultFree).Hash);
        Assert.Equal(Run.Run(1, faultFree).Hash, Run.Run(1, faultFree).Hash);
        Assert.Equal(0, Run.Run(1, faultFree).Crashes - (Swarm.Draw(1).EndsWithPowerFailure ? Swarm.Draw(1).Servers : 0));
    }
}
