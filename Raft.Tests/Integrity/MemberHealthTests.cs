using Raft.Actors.Servers.Health;

namespace Raft.Tests.Integrity;

public sealed class MemberHealthTests(ITestOutputHelper output) : IntegrityTest(output)
{
    [Fact]
    public async Task Blocked_state_machine_fails_readiness_and_the_verdict_until_it_continues()
    {
        var (leader, follower, _) = await StartThree();
        await AwaitStatus(follower, static status => status.LastApplied > 0);
        var machine = (IInternalActorRef)((IInternalActorRef)follower.Supervisor).GetChild(["node", "state-machine"]);
        machine.Suspend();
        await Apply(leader, "pay");

        var stalled = await AwaitStatus(follower, static status => status.NotServing is not null);
        var health = await HealthAsync();
        machine.Resume();

        Assert.NotNull(HealthRules.FindReadinessProblem(stalled));
        Assert.Equal(0, health.Tolerance);
        Assert.Contains("has applied nothing for", health.Problem, StringComparison.Ordinal);
        await AwaitStatus(follower, static status => status.NotServing is null);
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

    private async Task<GroupHealth> HealthAsync() => GroupHealth.Of("test", await Task.WhenAll(Servers.Select(StatusOf)));
}
