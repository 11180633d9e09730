using System.Diagnostics;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes;

/// <summary>Tests that sessions over HTTP apply each command exactly once, despite host and network failures.</summary>
[Collection(ProcessGroup.WaitingCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class SessionTests(ITestOutputHelper output)
{
    private const int Clients = 32;

    // Take frequent snapshots, so that sessions are also restored from snapshots.
    private const string Configuration = """
        raft.snapshots { interval = 500ms, threshold-entries = 100, trailing-entries = 50 }

        """;

    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(45);

    [RootFact]
    public async Task Counters_equal_the_acknowledged_increments_despite_leader_kills_and_network_partitions()
    {
        var random = new Random(TestSeed.Value);
        using var network = new NamespaceNetwork();
        using var group = new HostGroup(output, network, Configuration);
        await group.StartAsync();
        await using var load = new CounterLoad(group.Hosts, Clients);
        var clock = Stopwatch.StartNew();
        for (var round = 0; clock.Elapsed < Duration; round++)
        {
            await Task.Delay(random.Next(1000, 3000));
            var leader = await group.LeaderAsync();
            if (round % 2 == 0)
            {
                leader.Kill();
                await Task.Delay(random.Next(4) * 500);
                leader.Start();
            }
            else
            {
                network.Cut(Number(random.Next(2) == 0 ? leader : group.Hosts[random.Next(3)]));
                await Task.Delay(random.Next(1, 5) * 1000);
                network.Heal();
            }
        }

        await group.LeaderAsync();
        await load.FinishAsync();
        group.Log($"{load.Increments} increments, {load.Retries} retries");
        Assert.True(load.Retries > 0, "no request was retried");
        Assert.True(load.Increments > Clients);
        foreach (var host in group.Hosts)
        {
            await group.EventuallyAsync(async () => Assert.Equal(load.Increments, await CounterLoad.SumAsync(host)));
        }
    }

    private static int Number(HostProcess host) => host.Id[1] - '0';
}
