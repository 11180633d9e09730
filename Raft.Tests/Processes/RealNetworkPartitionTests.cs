using System.Diagnostics;

namespace Raft.Tests.Processes;

/// <summary>
/// Tests real network partitions between hosts in network namespaces: packets are dropped silently, and no connection is
/// closed.
/// </summary>
[Collection(ProcessGroup.WaitingCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class RealNetworkPartitionTests(ITestOutputHelper output)
{
    /// <summary>
    /// The maximum time for the group to recover after a network partition heals, with a margin for a busy machine.
    /// </summary>
    private static readonly TimeSpan RecoveryTimeout = TimeSpan.FromSeconds(15);

    [RootFact]
    public async Task Leader_partitioned_for_over_a_minute_rejoins_without_a_restart()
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
        group.Log($"{successor.Id} became leader {clock.Elapsed} after the network partition");

        // The old leader steps down, and serves neither writes nor linearizable reads.
        await group.EventuallyAsync(async () => Assert.NotEqual("leader", (await old.Client.StatusAsync())?.Role));
        Assert.NotEqual(KnownOutcome.Done, (await old.Client.PutAsync("lost", "x")).Outcome);
        Assert.Equal(KnownOutcome.NotDone, (await old.Client.GetAsync("lost")).Outcome);
        Assert.Equal(503, (await old.Client.ReadyAsync()).Status);
        await load.ProgressAsync(group);
        await load.PauseAsync();
        await Task.Delay(TimeSpan.FromSeconds(65) - clock.Elapsed);
        load.Resume();
        await load.ProgressAsync(group);

        network.Heal();
        var healed = await group.EventuallyAsync(
            async () => Assert.Equal(200, (await old.Client.ReadyAsync()).Status), RecoveryTimeout);
        await group.LeaderAsync();
        await load.ProgressAsync(group);
        await load.PauseAsync();
        load.Check(await group.ConvergedAsync(load.LastIndex));
        group.Log($"{old.Id} rejoined {healed} after the network partition healed; {load}");
        Assert.InRange(healed, TimeSpan.Zero, RecoveryTimeout);
        Assert.Equal(processes, group.Hosts.Select(static host => host.ProcessId));
        Assert.All(group.Hosts, static host => Assert.False(host.HasExited));
        Assert.All(
            group.Hosts, static host => Assert.DoesNotContain("quarantine", host.Output, StringComparison.OrdinalIgnoreCase));
    }

    [RootFact]
    public async Task Leader_that_can_send_but_not_receive_is_replaced_and_rejoins_without_an_election()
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
        group.Log($"{successor.Id} became leader {clock.Elapsed} after the network partition");
        await load.ProgressAsync(group);
        await Task.Delay(TimeSpan.FromSeconds(15) - clock.Elapsed);
        await load.ProgressAsync(group);
        var leader = await group.LeaderAsync(others);
        var term = (await leader.Client.StatusAsync())!.Term;

        network.Heal();
        var healed = await group.EventuallyAsync(
            async () => Assert.Equal(200, (await old.Client.ReadyAsync()).Status), RecoveryTimeout);
        await load.PauseAsync();
        load.Check(await group.ConvergedAsync(load.LastIndex));
        group.Log($"{old.Id} rejoined {healed} after the network partition healed; {load}");

        // The old leader rejoined without disrupting the new one.
        Assert.Equal(term, (await leader.Client.StatusAsync())!.Term);
        Assert.Same(leader, await group.LeaderAsync());
    }

    private static int Number(HostProcess host) => host.Id[^1] - '0';
}
