using Raft.Simulation.Faults;
using Raft.Simulation.Groups;
using Raft.Simulation.Seeds;
using Raft.Tests.Infrastructure;
using Run = Raft.Simulation.Seeds.Simulation;

namespace Raft.Tests.Simulation;

/// <summary>
/// Tests that the simulation skips a fault that would cost the group its quorum for good, and injects it otherwise. Seed
/// 1000000063941043 lost a voter's disk while a request to shrink the group to two voters was in flight.
/// </summary>
[Trait("Category", "Simulation")]
public sealed class FaultBudgetTests
{
    private static readonly TimeSpan RequestedAt = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Downtime = TimeSpan.FromMilliseconds(500);

    [Theory]
    [InlineData(3, 1, 0)]
    [InlineData(3, 2, 0)]
    [InlineData(3, 3, 1)]
    [InlineData(4, 1, 1)]
    [Trait("Category", LongTest.Category)]
    public void Fault_during_a_removal_is_injected_only_if_a_quorum_remains(int voters, int victim, int expectedCrashes)
    {
        var server = CheckedGroup.IdOf(victim);
        Fault[] faults = [new DiskLoss(server, Downtime), new AddressChange(server, Downtime)];

        Assert.All([MembershipAction.RemoveServer, MembershipAction.DemoteVoter], action => Assert.All(faults, fault =>
        {
            var result = Run.Run(1, new SimulationOptions
            {
                Swarm = Swarm.FaultFree(voters),
                Duration = 2 * RequestedAt,
                Schedule = new Schedule(
                [
                    new MembershipChange(action, CheckedGroup.IdOf(3)) { At = RequestedAt },
                    fault with { At = RequestedAt + TimeSpan.FromTicks(1) },
                ]),
            });

            Assert.Empty(result.Violations);
            Assert.Equal(expectedCrashes, result.Crashes);
        }));
    }
}
