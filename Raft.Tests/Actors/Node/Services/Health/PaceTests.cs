using Raft.Tests.Infrastructure;
using static Raft.Tests.Infrastructure.ScriptedCluster;

namespace Raft.Tests.Actors.Node.Services.Health;

/// <summary>Tests servers that keep up, but are slow, under the simulation's workload.</summary>
public sealed class PaceTests
{
    private static readonly TimeSpan SlowCommand = TimeSpan.FromMilliseconds(200);

    [Theory]
    [InlineData("ledger")]
    [InlineData("typed")]
    [Trait("Category", LongTest.Category)]
    public void Leader_that_alone_is_slow_is_named_and_hands_over_once(string feature) =>
        Run(feature, seconds: 80, script: async (cluster, service) =>
        {
            var slow = service.Group.Leader!;
            var elections = service.Group.Elections;
            var problems = new List<string>();

            slow.Server.CommandTime = SlowCommand;
            for (var second = 0; second < 60; second++)
            {
                problems.Add($"{(await service.Deployment.SurveyAsync(slow.Id)).Problem}");
                await cluster.DelayAsync(TimeSpan.FromSeconds(1));
            }

            Assert.Contains(problems, problem => problem.Contains($"{slow.Id} is slow", StringComparison.Ordinal));
            Assert.NotEqual(slow, service.Group.Leader);
            Assert.Equal(elections + 1, service.Group.Elections);
            slow.Server.CommandTime = TimeSpan.Zero;
        });

    [Theory]
    [InlineData("ledger")]
    [InlineData("typed")]
    [Trait("Category", LongTest.Category)]
    public void Commands_that_are_slow_everywhere_move_no_leader(string feature) =>
        Run(feature, seconds: 140, script: async (cluster, service) =>
        {
            var elections = service.Group.Elections;

            service.Group.Voters.ForEach(static voter => voter.Server.CommandTime = SlowCommand);
            await cluster.DelayAsync(TimeSpan.FromMinutes(2));

            Assert.Equal(elections, service.Group.Elections);
            Assert.Null((await service.Deployment.SurveyAsync(N1)).Problem);
        });

    [Theory]
    [InlineData(1200)]
    [InlineData(2800)]
    [Trait("Category", LongTest.Category)]
    public void Equally_slow_disks_are_named_and_cost_no_tolerance(int milliseconds) =>
        Run("ledger", seconds: 70, script: async (cluster, service) =>
        {
            // As with TCP, no message overtakes another, which would make the leader probe its follower again.
            var network = service.Hosts.Network;
            network.Faults = network.Faults with { MinDelay = network.Faults.MaxDelay };
            var voters = service.Group.Voters;
            voters.ForEach(voter => voter.Disk.SyncTime = TimeSpan.FromMilliseconds(milliseconds));
            await cluster.DelayAsync(TimeSpan.FromSeconds(20));

            for (var second = 0; second < 30; second++)
            {
                var health = await service.Deployment.SurveyAsync(N1);
                Assert.True(health.Tolerance == 1, string.Join("; ", health.Leader!.Followers));
                Assert.StartsWith("n1 is slow: its disk needs", health.Problem, StringComparison.Ordinal);
                await cluster.DelayAsync(TimeSpan.FromSeconds(1));
            }

            voters.ForEach(static voter => voter.Disk.SyncTime = TimeSpan.Zero);
        });
}
