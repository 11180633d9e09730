using System.Diagnostics;

namespace Raft.Tests.Processes;

/// <summary>Tests what <c>/metrics</c> reports while disks, networks and servers fail.</summary>
[Collection(ProcessGroup.Name)]
[Trait("Category", ProcessGroup.Category)]
public sealed class MetricsTests(ITestOutputHelper output)
{
    [LoopDiskFact]
    public async Task Metrics_show_a_slow_disk_a_partitioned_follower_and_a_dead_leader()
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
            // Move leadership off the slow disk, because a leader whose journal hangs would step down during the writes.
            Assert.Equal(200, (await slow.Client.AdministerAsync(HttpMethod.Post, "/leader?to=n2")).Status);
            leader = await group.LeaderAsync();
        }

        const string Journal = "raft_journal_write_duration_seconds";
        var healthy = await HostMetrics.ScrapeAsync(slow);
        Spawner.Run("fsfreeze", "--freeze", disk.Root);
        var writes = WriteAsync(10);
        await Task.Delay(TimeSpan.FromSeconds(1));
        Spawner.Run("fsfreeze", "--unfreeze", disk.Root);
        await writes;
        await group.EventuallyAsync(async () =>
            Assert.InRange((await HostMetrics.ScrapeAsync(slow)).P99(Journal, healthy), 0.5, 10));

        var (isolated, survivor) = (slow, group.Hosts.Single(host => host != leader && host != slow));
        network.Cut(isolated.Id[^1] - '0');
        await WriteAsync(20);
        await group.EventuallyAsync(async () =>
        {
            var metrics = await HostMetrics.ScrapeAsync(leader);
            Assert.InRange(metrics["raft_follower_lag", isolated], 20, 1000);
            Assert.Equal(0, metrics["raft_follower_lag", survivor]);
            Assert.Equal(2, metrics["raft_voters_reachable"]);
        });

        var before = await HostMetrics.ScrapeAsync(survivor);
        Assert.Equal(1, before["raft_has_leader"]);
        leader.Kill();
        await group.EventuallyAsync(async () => Assert.Equal(0, (await HostMetrics.ScrapeAsync(survivor))["raft_has_leader"]));
        network.Heal();
        await group.LeaderAsync(survivor, isolated);
        await group.EventuallyAsync(async () =>
        {
            var after = await HostMetrics.ScrapeAsync(survivor);
            Assert.Equal(1, after["raft_has_leader"]);
            Assert.Equal(before["raft_leader_changes_total"] + 1, after["raft_leader_changes_total"]);
        });

        async Task WriteAsync(int count)
        {
            for (var i = 0; i < count; i++)
            {
                Assert.Equal(KnownOutcome.Done, (await leader.Client.PutAsync($"key-{i}", "value")).Outcome);
            }
        }
    }

    [Fact]
    public async Task Collector_receives_metrics_and_spans_from_three_processes_for_one_write()
    {
        await using var collector = await OtlpCollector.StartAsync();
        using var group = new HostGroup(output, options =>
            collector.ConfigureExport(options with { Configuration = $"{options.Configuration}raft.backup.url = none\n" }));
        await group.StartAsync();
        var leader = await group.LeaderAsync();
        var followers = group.Hosts.Where(host => host != leader).ToArray();

        using var client = new Activity("client") { ActivityTraceFlags = ActivityTraceFlags.Recorded };
        client.Start();
        Assert.Equal(KnownOutcome.Done, (await followers[0].Client.PutAsync("key", "value")).Outcome);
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

        var health = await leader.Client.GetPathAsync("/health");
        Assert.True(health.Status == 200, health.Text);
    }
}
