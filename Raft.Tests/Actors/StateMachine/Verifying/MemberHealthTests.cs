using Raft.Hosting.Health;

namespace Raft.Tests.Actors.StateMachine.Verifying;

public sealed class MemberHealthTests(ITestOutputHelper output) : IntegrityTest(output)
{
    [Fact]
    public async Task Blocked_state_machine_fails_readiness_and_the_verdict_until_it_continues()
    {
        var (leader, follower, _) = await StartThree();
        await AwaitStatus(follower, static status => status.LastApplied > 0);
        var machine = MachineOf(follower);
        machine.Suspend();
        await Apply(leader, "pay");

        var stalled = await AwaitStatus(follower, static status => status.NotServing is not null);
        var health = await HealthAsync();
        machine.Resume();

        Assert.NotNull(HealthRules.FindReadinessProblem(stalled));
        Assert.Equal(0, health.Tolerance);
        Assert.Contains("has been blocked for", health.Problem, StringComparison.Ordinal);
        await AwaitStatus(follower, static status => status.NotServing is null);
    }

    [Fact]
    public async Task Command_that_blocks_all_replicas_makes_the_group_unavailable_and_the_leader_may_be_stopped()
    {
        var (leader, _, _) = await StartThree();
        await Apply(leader, "pay");
        var machines = Servers.Select(MachineOf).ToList();
        machines.ForEach(static machine => machine.Suspend());
        leader.Supervisor.Tell(new Apply("pay"), ActorRefs.NoSender);

        await AwaitStatus(leader, static status => status.NotServing is not null);
        var health = await HealthAsync();
        machines.ForEach(static machine => machine.Resume());

        Assert.Equal(-1, health.Tolerance);
        Assert.Contains("restart the server", health.Problem, StringComparison.Ordinal);
        Assert.False(health.Needs(leader.Id));
    }

    [Fact]
    public async Task Full_disk_lowers_the_tolerance_and_still_protects_the_quorum_for_deletions()
    {
        var (leader, follower, other) = await StartThree();
        await Eventually(async () => Assert.Equal(1, (await HealthAsync()).Tolerance));

        FreeBytes[follower.Id] = 2;
        await Eventually(async () => Assert.Equal(0, (await HealthAsync()).Tolerance));
        Assert.True((await HealthAsync()).Needs(other.Id));
        Assert.False((await HealthAsync()).Needs(follower.Id));

        FreeBytes[other.Id] = 2;
        await Eventually(async () => Assert.Equal(-1, (await HealthAsync()).Tolerance));
        Assert.Contains("enlarge the disk", (await HealthAsync()).Problem, StringComparison.Ordinal);
        Assert.False((await HealthAsync()).Needs(other.Id));

        await StopAsync(other);
        Assert.True((await HealthAsync()).Needs(leader.Id));
        Assert.True((await HealthAsync()).Needs(follower.Id));
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public async Task Hash_that_throws_fails_the_verdict_and_is_retried_in_an_idle_group(bool isLeader, bool throwsInBlocks)
    {
        var (leader, follower, _) = await StartThree();
        var failing = isLeader ? leader : follower;
        BuildOf(failing.Id).FailHashes(int.MaxValue, throwsInBlocks);
        await Apply(leader, "pay");

        await AwaitStatus(failing, static status => status.Integrity.Problem is not null);
        Assert.Contains("failed to hash its state", (await HealthAsync()).Problem, StringComparison.Ordinal);

        BuildOf(failing.Id).FailHashes(0, throwsInBlocks);
        await AwaitConsistent(100);
    }

    [Fact]
    public void Group_without_known_members_is_unavailable() => Assert.Equal(-1, GroupHealth.Of("test", []).Tolerance);

    private async Task<GroupHealth> HealthAsync() => GroupHealth.Of("test", await Task.WhenAll(Servers.Select(StatusOf)));
}
