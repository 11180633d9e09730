using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node;

/// <summary>A server that restarts asks for pre-votes at once.</summary>
public sealed class RestartElectionTests(ITestOutputHelper output) : GroupTest(output)
{
    private static readonly TimeSpan ElectionTimeout = TimeSpan.FromSeconds(4);

    private bool _usesLeases;

    /// <summary>The first server's request is lost, and its log may be the only one that can win.</summary>
    [Theory]
    [InlineData(1, 2)]
    [InlineData(2, 1)]
    [InlineData(2, 3)]
    [InlineData(3, 2)]
    public async Task Group_elects_a_leader_as_soon_as_a_majority_is_back(int first, int second)
    {
        await StopGroupAsync();
        StartServer(SettingsOf(first, 3));
        await ElapseTime(ElectionTimeout / 8);
        var start = Now;

        StartServer(SettingsOf(second, 3));

        await Apply(await Leader(), "b");
        Assert.InRange(Now - start, TimeSpan.Zero, ElectionTimeout / 4);
        await AwaitAllApplied("a", "b");
    }

    [Fact]
    public async Task Lease_from_before_the_restart_is_waited_out()
    {
        _usesLeases = true;
        await StopGroupAsync();
        var start = Now;

        StartGroup(3);

        await Leader();
        Assert.InRange(Now - start, ElectionTimeout, TimeSpan.MaxValue);
    }

    [Fact]
    public async Task Restarted_follower_does_not_depose_the_leader()
    {
        StartGroup(3);
        var leader = await Leader();
        await Apply(leader, "a");
        await AwaitAllApplied("a");
        var term = (await StatusOf(leader)).Term;
        var follower = Servers.First(server => server != leader);

        await StopAsync(follower);
        follower = StartServer(follower.Settings);

        await Apply(leader, "b");
        await AwaitAllApplied("a", "b");
        Assert.Equal(term, (await StatusOf(follower)).Term);
    }

    private protected override RaftSettings SettingsOf(int number, int size) => base.SettingsOf(number, size) with
    {
        HeartbeatTimeout = ElectionTimeout,
        ElectionTimeout = ElectionTimeout,
        LeaderLeaseTimeout = ElectionTimeout / 2,
        Reads = new() { Lease = _usesLeases },
    };

    private async Task StopGroupAsync()
    {
        StartGroup(3);
        await Apply(await Leader(), "a");
        await AwaitAllApplied("a");
        foreach (var server in Servers)
        {
            await StopAsync(server);
        }
    }
}
