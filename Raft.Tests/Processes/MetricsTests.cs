using System.Diagnostics;

namespace Raft.Tests.Processes;

/// <summary>Tests what <c>/metrics</c> reports while disks, networks and servers fail.</summary>
[Collection(ProcessGroup.Name)]
[Trait("Category", ProcessGroup.Category)]
public sealed class MetricsTests(ITestOutputHelper output)
{
    [LoopDiskFact]
    public async Task A_slow_disk_a_cut_follower_and_a_dead_leader_show()
    {
        using var disk = new LoopDisk();
        using var network = new NamespaceNetwork();
        using var group = new HostGroup(output, network);
        var slow = group["n1"];
        slow.Reconfigure($"{slow.Options.Configuration}raft.storage.directory = \"{disk.Root}/data\"\n");
        await group.StartAsync();
        var leader = await group.LeaderAsync();
        if (leader == slow)
        {
            // A leader whose journal hangs would step down during the writes.
            Assert.Equal(200, (await slow.Client.AdministerAsync(HttpMethod.Post, "/leader?to=n2")).Status);
            leader = await group.LeaderAsync();
        }

        const string Journal = "raft_journal_write_duration_seconds";
        var healthy = await HostMetrics.OfAsync(slow);
        Spawner.Run("fsfreeze", "--freeze", disk.Root);
        var writes = WriteAsync(10);
        await Task.Delay(TimeSpan.FromSeconds(1));
        Spawner.Run("fsfreeze", "--unfreeze", disk.Root);
        await writes;
        await group.EventuallyAsync(async () =>
            Assert.InRange((await HostMetrics.OfAsync(slow)).P99(Journal, healthy), 0.5, 10));

        var (cut, survivor) = (slow, group.Hosts.Single(host => host != leader && host != slow));
        network.Cut(cut.Id[^1] - '0');
        await WriteAsync(20);
        await group.EventuallyAsync(async () =>
        {
            var seen = await HostMetrics.OfAsync(leader);
            Assert.InRange(seen["raft_follower_lag", cut], 20, 1000);
            Assert.Equal(0, seen["raft_follower_lag", survivor]);
            Assert.Equal(2, seen["raft_voters_reachable"]);
        });

        var before = await HostMetrics.OfAsync(survivor);
        Assert.Equal(1, before["raft_has_leader"]);
        leader.Kill();
        await group.EventuallyAsync(async () => Assert.Equal(0, (await HostMetrics.OfAsync(survivor))["raft_has_leader"]));
        network.Heal();
        await group.LeaderAsync(survivor, cut);
        await group.EventuallyAsync(async () =>
        {
            var after = await HostMetrics.OfAsync(survivor);
            Assert.Equal(1, after["raft_has_leader"]);
            Assert.Equal(before["raft_leader_changes_total"] + 1, after["raft_leader_changes_total"]);
        });

        async Task WriteAsync(int count)
        {
            for (var i = 0; i < count; i++)
            {
                Assert.Equal(Known.Done, (await leader.Client.PutAsync($"key-{i}", "value")).Outcome);
            }
        }
    }

    [Fact]
    public async Task A_collector_gets_measurements_and_the_spans_of_three_processes_for_one_write()
    {
        await using var collector = await Collector.StartAsync();
        using var group = new HostGroup(output, collector.Watch);
        await group.StartAsync();
        var leader = await group.LeaderAsync();
        var followers = group.Hosts.Where(host => host != leader).ToArray();

        using var client = new Activity("client") { ActivityTraceFlags = ActivityTraceFlags.Recorded };
        client.Start();
        Assert.Equal(Known.Done, (await followers[0].Client.PutAsync("key", "value")).Outcome);
        client.Stop();

        string[] expected =
        [
            $"{followers[0].Id} Microsoft.AspNetCore.Hosting.HttpRequestIn",
            $"{leader.Id} raft.replicate", $"{leader.Id} raft.apply",
            .. group.Hosts.Select(static host => $"{host.Id} raft.journal"),
        ];
        await group.EventuallyAsync(() =>
        {
            var spans = collector.Spans.Where(span => span.TraceId == client.TraceId.ToHexString());
            Assert.Equal(expected.Order(), spans.Select(static span => $"{span.Host} {span.Name}").Order());
            Assert.True(collector.HasMetric("raft.has_leader"));
            return Task.CompletedTask;
        });

        var health = await leader.Client.AskAsync("/health");
        Assert.True(health.Status == 200, health.Text);
    }
}
