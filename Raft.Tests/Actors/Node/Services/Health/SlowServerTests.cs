using Raft.Hosting.Health;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node.Services.Health;

/// <summary>Tests who leads, and who counts as healthy, while servers or links are half alive.</summary>
public sealed class SlowServerTests(ITestOutputHelper output) : GroupTest(output)
{
    private static readonly TimeSpan LongerThanMaxLag = TimeSpan.FromSeconds(4);

    private readonly Dictionary<int, int> _priorities = [];

    [Fact]
    public async Task Leader_with_a_blocked_state_machine_transfers_leadership()
    {
        var (leader, follower, other) = await StartThreeAsync();
        var machine = MachineOf(leader);
        machine.Suspend();
        var blockedAt = Now;
        Send(leader, "stuck");

        await Apply(await LeaderAmong(follower, other), "after");

        Assert.InRange(Now - blockedAt, TimeSpan.FromSeconds(3), TimeSpan.FromSeconds(5));
        Assert.NotNull(HealthRules.FindReadinessProblem(await StatusOf(leader)));
        machine.Resume();
        await AwaitToleranceAsync(1);
    }

    [Fact]
    public async Task Command_that_is_slow_on_all_replicas_causes_no_election_and_no_restart()
    {
        var (leader, _, _) = await StartThreeAsync();
        var term = (await StatusOf(leader)).Term;
        var machines = Servers.Select(MachineOf).ToList();
        machines.ForEach(static machine => machine.Suspend());
        var slow = Send(leader, "slow");

        await ElapseTime(TimeSpan.FromSeconds(15));

        Assert.DoesNotContain(await Task.WhenAll(Servers.Select(StatusOf)), static status => status.NeedsRestart);
        machines.ForEach(static machine => machine.Resume());
        Assert.IsType<Applied>(await ResponseTo(slow));
        await ElapseTime(LongerThanMaxLag);
        Assert.Equal(term, (await StatusOf(leader)).Term);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Follower_that_is_blocked_alone_refuses_reads_and_later_needs_a_restart()
    {
        var (leader, follower, _) = await StartThreeAsync();
        var machine = MachineOf(follower);
        machine.Suspend();
        await Apply(leader, "stuck");

        await ElapseTime(LongerThanMaxLag);
        await Ask<Unavailable>(follower, new Read(Bytes("query"), ReadConsistency.Stale));
        Assert.False((await StatusOf(follower)).NeedsRestart);

        await ElapseTime(follower.Settings.MaxBlocked);
        Assert.True((await StatusOf(follower)).NeedsRestart);
        machine.Resume();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Follower_that_has_stored_but_not_applied_the_log_is_not_the_successor(bool isFirst)
    {
        var (leader, first, second) = await StartThreeAsync();
        var slow = isFirst ? first : second;
        var machine = MachineOf(slow);
        machine.Suspend();
        await Apply(leader, "stored");
        await ElapseTime(LongerThanMaxLag);

        var health = await SurveyAsync();
        var transferred = await Ask<LeadershipTransferred>(leader, new TransferLeadership(default));

        Assert.NotNull(HealthRules.FindReadinessProblem(await StatusOf(slow)));
        Assert.Equal((0, true), (health.Tolerance, health.Needs(leader.Id)));
        Assert.Equal((isFirst ? second : first).Id, transferred.LeaderId);
        machine.Resume();
    }

    [Fact]
    public async Task Unresponsive_follower_is_not_the_successor()
    {
        var (leader, first, second) = await StartThreeAsync();
        Network.Isolate(first.Id);
        await ElapseTime(TimeSpan.FromSeconds(1));

        Assert.Equal(second.Id, (await Ask<LeadershipTransferred>(leader, new TransferLeadership(default))).LeaderId);
    }

    [Fact]
    public async Task Broken_link_between_the_followers_makes_the_leader_indispensable()
    {
        var (leader, follower, other) = await StartThreeAsync();
        Network.Partition([follower.Id], [other.Id]);

        await AwaitToleranceAsync(0);

        var health = await SurveyAsync();
        Assert.Equal((true, false), (health.Needs(leader.Id), health.Needs(follower.Id)));
        Assert.Contains("cannot reach", health.Problem, StringComparison.Ordinal);
        Network.Heal();
        await AwaitToleranceAsync(1);
    }

    [Fact]
    public async Task Follower_that_has_just_lost_the_leader_does_not_hide_a_broken_link()
    {
        var (leader, follower, other) = await StartThreeAsync();
        Network.Partition([follower.Id], [other.Id]);
        await AwaitToleranceAsync(0);

        // A survey asks its own server first.
        var first = await StatusOf(leader);
        Network.Isolate(follower.Id);
        await Eventually(async () => Assert.True((await StatusOf(follower)).LeaderId.IsNone));
        var health = GroupHealth.Of("test", [first, await StatusOf(follower), await StatusOf(other)]);

        Assert.True(health.Needs(leader.Id), health.Problem);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Voter_with_the_highest_priority_becomes_the_leader_and_stays(int preferred)
    {
        _priorities[preferred] = 3;
        _priorities[2] = 2;
        await StartThreeAsync();

        var term = (await StatusOf(await LeaderAmong(this[preferred]))).Term;
        await ElapseTime(TimeSpan.FromSeconds(15));

        Assert.Equal(term, (await StatusOf(this[preferred])).Term);
    }

    [Fact]
    public async Task Preferred_server_that_keeps_losing_the_leadership_gets_it_ever_more_rarely()
    {
        _priorities[1] = 2;
        await StartThreeAsync();
        var returns = new List<TimeSpan>();

        for (var turn = 0; turn < 3; turn++)
        {
            while ((await StatusOf(this[1])).Role != RaftRole.Leader)
            {
                Assert.True(Now < TimeSpan.FromMinutes(2), "the preferred server did not get the leadership back");
                await ElapseTime(TimeSpan.FromSeconds(1));
            }

            returns.Add(Now);
            await Eventually(() => Ask<LeadershipTransferred>(this[1], new TransferLeadership(Id(2))));
        }

        Assert.True(returns[2] - returns[1] > 1.5 * (returns[1] - returns[0]), string.Join(' ', returns));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Server_with_priority_zero_is_not_elected_while_another_can_be()
    {
        _priorities[1] = 0;
        await StartThreeAsync();

        for (var turn = 0; turn < 6; turn++)
        {
            var leader = await LeaderAmong(this[2], this[3]);
            await Apply(leader, $"{turn}");
            await AwaitConvergence();
            var term = (await StatusOf(leader)).Term;
            Network.Isolate(leader.Id);
            var successor = await LeaderAmong([.. Servers.Remove(leader)]);

            Assert.Equal((false, term + 1), (successor == this[1], (await StatusOf(successor)).Term));
            Network.Heal();
            await AwaitToleranceAsync(1);
        }
    }

    [Fact]
    public async Task Server_with_priority_zero_leads_only_until_another_has_its_entries()
    {
        _priorities[1] = 0;
        var (leader, _, _) = await StartThreeAsync();
        var behind = Servers.Single(server => server != leader && server != this[1]);
        Network.Partition([leader.Id], [behind.Id]);
        await Apply(leader, "only on the last resort");

        await StopAsync(leader);

        await Apply(await LeaderAmong(behind), "after");
        Assert.Equal(["only on the last resort", "after"], behind.Applied.AsEnumerable());
    }

    private protected override RaftSettings SettingsOf(int number, int size) => base.SettingsOf(number, size) with
    {
        LeaderPriority = _priorities.GetValueOrDefault(number, 1),
        MaxBlocked = TimeSpan.FromSeconds(8),
    };

    private async Task<(TestServer Leader, TestServer Follower, TestServer Other)> StartThreeAsync()
    {
        StartGroup(3);
        await AwaitToleranceAsync(1);
        var leader = await Leader();
        var followers = Servers.Remove(leader);
        return (leader, followers[0], followers[1]);
    }

    private Task AwaitToleranceAsync(int tolerance) =>
        Eventually(async () => Assert.Equal(tolerance, (await SurveyAsync()).Tolerance));

    private async Task<GroupHealth> SurveyAsync() => GroupHealth.Of("test", await Task.WhenAll(Servers.Select(StatusOf)));
}
