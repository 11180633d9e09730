using Raft.Actors.Node;
using Raft.Actors.Node.Consensus.Elections;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node;

/// <summary>Elections that start because the leader's process seems to be gone.</summary>
public sealed class FailoverHintTests(ITestOutputHelper output) : GroupTest(output)
{
    private readonly ElectionRateLimiter _limiter = new();
    private bool _firstServerUsesLeases;

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public async Task Hints_elect_a_leader_long_before_the_timeout(int size)
    {
        await StartAsync(size);
        Assert.InRange(await FailOverAsync(), TimeSpan.Zero, TimeSpan.FromMilliseconds(500));
    }

    [Fact]
    public async Task Hint_needs_only_one_permit_of_the_election_rate_limit()
    {
        await StartAsync(3);

        // A permit in the future uses up all those before it.
        var allButOne = TimeSpan.FromSeconds(ElectionRateLimiter.PerSecond - 2) / ElectionRateLimiter.PerSecond;
        Assert.True(_limiter.TryAcquire(Sys.Scheduler.HighResMonotonicClock + allButOne, timerLag: TimeSpan.Zero));

        Assert.InRange(await FailOverAsync(), TimeSpan.Zero, TimeSpan.FromMilliseconds(500));
    }

    [Fact]
    public async Task Leader_lease_is_waited_out_even_by_followers_that_use_none()
    {
        _firstServerUsesLeases = true;
        await StartAsync(3);
        Assert.InRange(await FailOverAsync(), TimeSpan.FromSeconds(1), TimeSpan.MaxValue);
    }

    [Fact]
    public async Task One_followers_hint_does_not_depose_the_leader()
    {
        await StartAsync(3);
        var before = await StatusOf(this[1]);

        Hint(this[2]);

        await Apply(this[1], "b");
        await AwaitAllApplied("a", "b");
        Assert.Equal(before.Term, (await StatusOf(this[2])).Term);
    }

    private protected override RaftSettings SettingsOf(int number, int size) => base.SettingsOf(number, size) with
    {
        HeartbeatTimeout = TimeSpan.FromSeconds(2),
        ElectionTimeout = TimeSpan.FromSeconds(2),
        LeaderLeaseTimeout = TimeSpan.FromSeconds(1),
        Reads = new() { Lease = _firstServerUsesLeases && number == 1 },
    };

    private protected override RaftEnvironment Customize(RaftEnvironment environment) =>
        environment with { Elections = _limiter };

    private async Task StartAsync(int size)
    {
        StartGroup(size);
        var leader = await Leader();
        await Apply(leader, "a");
        await AwaitAllApplied("a");
        if (leader != this[1])
        {
            leader.Supervisor.Tell(new TransferLeadership(Id(1)));
        }

        await Eventually(async () => Assert.Equal(this[1], await Leader()));
    }

    private async Task<TimeSpan> FailOverAsync()
    {
        Network.Isolate(Id(1));
        var start = Now;
        Servers.Remove(this[1]).ToList().ForEach(Hint);
        await Eventually(async () => Assert.True((await StatusOf(this[2])).LeaderId is { IsNone: false, Value: not "n1" }));
        return Now - start;
    }

    private void Hint(TestServer follower) =>
        Sys.ActorSelection(follower.Supervisor.Path / "node").Tell(new PeerUnreachable(ConfigurationOf(1).Servers[0].Address, 0));
}
