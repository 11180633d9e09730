using System.Diagnostics;

namespace Raft.Tests.Processes;

/// <summary>
/// Tests real network partitions between hosts in network namespaces: packets are dropped silently, and no connection is
/// closed.
/// </summary>
[Collection(ProcessGroup.WaitingLane)]
[Trait("Category", ProcessGroup.Category)]
public sealed class CutNetworkTests(ITestOutputHelper output)
{
    /// <summary>
    /// The maximum time for the group to recover after a partition heals, with a margin for a busy machine.
    /// </summary>
    private static readonly TimeSpan HealBound = TimeSpan.FromSeconds(15);

    [RootFact]
    public async Task A_leader_that_was_cut_off_for_over_a_minute_comes_back_without_a_restart()
    {
        using var network = new NamespaceNetwork();
        using var group = new HostGroup(output, network);
        await group.StartAsync();
        var processes = group.Hosts.Select(static host => host.ProcessId).ToArray();
        var old = await group.LeaderAsync();
        var others = group.Hosts.Where(host => host != old).ToArray();
        await using var load = new WriteLoad(others);
        await load.ProgressAsync(group);

        var clock = Stopwatch.StartNew();
        network.Cut(Number(old));
        var successor = await group.LeaderAsync(others);
        group.Log($"{successor.Id} became leader {clock.Elapsed} after the partition");

        // The old leader steps down, and serves neither writes nor linearizable reads.
        await group.EventuallyAsync(async () => Assert.NotEqual("leader", (await old.Client.StatusAsync())?.Role));
        Assert.NotEqual(Known.Done, (await old.Client.PutAsync("lost", "x")).Outcome);
        Assert.Equal(Known.NotDone, (await old.Client.GetAsync("lost")).Outcome);
        Assert.Equal(503, (await old.Client.ReadyAsync()).Status);
        await load.ProgressAsync(group);
        await Task.Delay(TimeSpan.FromSeconds(65) - clock.Elapsed);
        await load.ProgressAsync(group);

        network.Heal();
        var healed = await group.EventuallyAsync(
            async () => Assert.Equal(200, (await old.Client.ReadyAsync()).Status), HealBound);
        await group.LeaderAsync();
        await load.ProgressAsync(group);
        await load.HoldAsync();
        load.Check(await group.ConvergedAsync(load.LastIndex));
        group.Log($"{old.Id} rejoined {healed} after the partition healed; {load}");
        Assert.InRange(healed, TimeSpan.Zero, HealBound);
        Assert.Equal(processes, group.Hosts.Select(static host => host.ProcessId));
        Assert.All(group.Hosts, static host => Assert.False(host.HasExited));
        Assert.All(
            group.Hosts, static host => Assert.DoesNotContain("quarantine", host.Output, StringComparison.OrdinalIgnoreCase));
    }

    [RootFact]
    public async Task A_leader_that_is_heard_but_hears_nothing_makes_way_and_comes_back()
    {
        using var network = new NamespaceNetwork();
        using var group = new HostGroup(output, network);
        await group.StartAsync();
        var old = await group.LeaderAsync();
        var others = group.Hosts.Where(host => host != old).ToArray();
        await using var load = new WriteLoad(others);
        await load.ProgressAsync(group);

        var clock = Stopwatch.StartNew();
        Array.ForEach(others, other => network.Cut(Number(other), Number(old)));
        var successor = await group.LeaderAsync(others);
        group.Log($"{successor.Id} became leader {clock.Elapsed} after the partition");
        await load.ProgressAsync(group);
        await Task.Delay(TimeSpan.FromSeconds(15) - clock.Elapsed);
        await load.ProgressAsync(group);
        var leader = await group.LeaderAsync(others);
        var term = (await leader.Client.StatusAsync())!.Term;

        network.Heal();
        var healed = await group.EventuallyAsync(
            async () => Assert.Equal(200, (await old.Client.ReadyAsync()).Status), HealBound);
        await load.HoldAsync();
        load.Check(await group.ConvergedAsync(load.LastIndex));
        group.Log($"{old.Id} rejoined {healed} after the partition healed; {load}");

        // The old leader rejoined without disrupting the new one.
        Assert.Equal(term, (await leader.Client.StatusAsync())!.Term);
        Assert.Same(leader, await group.LeaderAsync());
    }

    private static int Number(HostProcess host) => host.Id[^1] - '0';
}
