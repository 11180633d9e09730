using Raft.Simulation.Faults;
using Raft.Simulation.Groups;
using Raft.Simulation.Seeds;
using Raft.Tests.Infrastructure;
using Run = Raft.Simulation.Seeds.Simulation;

namespace Raft.Tests.Simulation;

/// <summary>
/// Tests that no two processes hold a lock at the same time while clock drift stays within the configured bound.
/// </summary>
[Trait("Category", "Simulation")]
public sealed class LockSimulationTests
{
    private const double Drift = 0.3;

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Locks_are_mutually_exclusive_while_clock_drift_is_within_the_bound()
    {
        foreach (var seed in Seeds(10))
        {
            var result = Simulate(seed, Swarm.GetMaxRateDifference(Drift));
            Assert.True(result.Violations.Count == 0, $"seed {seed}: {string.Join(Environment.NewLine, result.Violations)}");
        }
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Mutual_exclusion_is_violated_when_clock_drift_exceeds_the_bound()
    {
        // Run the same simulations as in the previous test, but let the lock holders assume that their clocks do not drift.
        var broken = Seeds(200).Select(static seed => Simulate(seed, 0)).First(static result => result.Violations.Count > 0);
        Assert.Contains("too many hold", broken.Violations[0], StringComparison.Ordinal);
    }

    /// <summary>
    /// Covers wall clocks that jump during a leader's term, and leaders that start their term with a wrong clock.
    /// </summary>
    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Wall_clock_jumps_expire_no_lock_or_session_early()
    {
        TimeSpan[] steps =
        [
            TimeSpan.FromHours(1), TimeSpan.FromHours(-1), TimeSpan.FromDays(3650), TimeSpan.FromDays(-3650),
        ];
        var faults = Enumerable.Range(0, 24).SelectMany(round => new Fault[]
        {
            new ClockJump(CheckedGroup.IdOf(1 + (round % 3)), steps[round % 4]) { At = TimeSpan.FromSeconds(1 + round) },
            new LeadershipTransferFault(CheckedGroup.IdOf(1 + (round / 2 % 3))) { At = TimeSpan.FromSeconds(1.5 + round) },
        });
        foreach (var seed in Seeds(3))
        {
            var result = Simulate(seed, Swarm.GetMaxRateDifference(Drift), new Schedule([.. faults]), sessionClients: 2);
            Assert.True(result.Violations.Count == 0, $"seed {seed}: {string.Join(Environment.NewLine, result.Violations)}");
            Assert.True(result.Elections > 5);
        }
    }

    private static IEnumerable<ulong> Seeds(int count) => Enumerable.Range(1, count).Select(static number => (ulong)number);

    private static SimulationResult Simulate(
        ulong seed, double maxClockDrift, Schedule? schedule = null, int sessionClients = 0)
    {
        var load = new ClientLoad
        {
            Clients = 0,
            SessionClients = sessionClients,
            LockClients = 4,
            LockTimeToLive = TimeSpan.FromSeconds(3),
            MaxClockDrift = maxClockDrift,
        };
        return Run.Run(seed, new SimulationOptions
        {
            Duration = TimeSpan.FromSeconds(30),
            Schedule = schedule,
            Swarm = Swarm.FaultFree(3) with { ClockDrift = Drift, Load = load },
        });
    }
}
