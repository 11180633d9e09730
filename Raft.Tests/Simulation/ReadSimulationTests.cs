using Raft.Simulation.Faults;
using Raft.Simulation.Groups;
using Raft.Simulation.Seeds;
using Raft.Tests.Infrastructure;
using Run = Raft.Simulation.Seeds.Simulation;

namespace Raft.Tests.Simulation;

/// <summary>
/// Tests that leader lease reads are linearizable only while clock drift stays within the configured bound.
/// </summary>
[Trait("Category", "Simulation")]
public sealed class ReadSimulationTests
{
    private const double Drift = 0.3;

    private static readonly TimeSpan Heartbeat = TimeSpan.FromMilliseconds(300);

    [Fact]
    [Trait("Category", SlowTest.Category)]
    public void Lease_reads_are_linearizable_while_clock_drift_is_within_the_bound()
    {
        foreach (var seed in Seeds(20))
        {
            var result = Simulate(seed, Swarm.GetDriftAllowance(Drift, Heartbeat));
            Assert.True(result.Violations.Count == 0, $"seed {seed}: {string.Join(Environment.NewLine, result.Violations)}");
        }
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Lease_reads_miss_acknowledged_writes_when_clock_drift_exceeds_the_bound()
    {
        // Run the same simulations as in the previous test, but let the servers assume that their clocks do not drift.
        var broken = Seeds(200).Select(static seed => Simulate(seed, TimeSpan.Zero))
            .First(static result => result.Violations.Count > 0);
        Assert.Contains("Read", broken.Violations[0], StringComparison.Ordinal);
    }

    private static IEnumerable<ulong> Seeds(int count) => Enumerable.Range(1, count).Select(static number => (ulong)number);

    /// <summary>
    /// Runs a simulation in which the leader is repeatedly cut off from its peers, but stays reachable by clients.
    /// </summary>
    private static SimulationResult Simulate(ulong seed, TimeSpan allowedDrift)
    {
        var swarm = Swarm.FaultFree(3) with
        {
            ClockDrift = Drift,
            Settings = new RaftSettings
            {
                Group = CheckedGroup.Group,
                ServerId = CheckedGroup.IdOf(1),
                HeartbeatTimeout = Heartbeat,
                ElectionTimeout = Heartbeat,
                LeaderLeaseTimeout = Heartbeat,
                Reads = new ReadSettings { Lease = true, MaxClockDrift = allowedDrift },
            }.Validate(),
            Load = new ClientLoad
            {
                Clients = 8,
                Keys = 1,
                ThinkTime = TimeSpan.FromMilliseconds(5),
                RequestTimeout = TimeSpan.FromMilliseconds(200),
                ReadRate = 0.5,
                OtherReadRate = 1,
                FollowsHintRate = 0.5,
            },
        };
        var partitions = Enumerable.Range(1, 15)
            .Select(
                static number => (Fault)new LeaderCutOff([], TimeSpan.FromSeconds(1))
                {
                    At = TimeSpan.FromSeconds(2 * number),
                    Number = number,
                });
        return Run.Run(
            seed,
            new SimulationOptions
            {
                Swarm = swarm,
                Duration = TimeSpan.FromSeconds(32),
                Schedule = new Schedule([.. partitions]),
            });
    }
}
