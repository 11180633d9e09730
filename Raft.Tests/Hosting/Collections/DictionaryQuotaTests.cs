using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Raft.Collections;
using Raft.Collections.Hosting;
using Raft.Collections.StateMachine;
using Raft.Hosting;
using Raft.Partitions.Messages;
using Raft.Partitions.StateMachine;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Hosting.Collections;

/// <summary>Tests the quota of an application's dictionaries on a real server, with its health check and raftctl.</summary>
public sealed class DictionaryQuotaTests
{
    [Theory]
    [InlineData(384, 24, 8, 64)]
    [InlineData(6144, 64, 64, 1024)]
    [InlineData(65536, 64, 64, 1024)]
    public void Log_limits_are_lowered_only_for_a_small_heap(long heapMiB, long threshold, long trailing, long max)
    {
        var limits = KeyValueLogLimits.For(heapMiB << 20).GetConfig("snapshots");

        Assert.Equal(
            (threshold << 20, trailing << 20, max << 20),
            (limits.GetLong("threshold-bytes"), limits.GetLong("trailing-bytes"), limits.GetLong("max-log-bytes")));
    }

    [Fact]
    public void Partition_admits_only_removals_and_quota_changes_into_the_disk_reserve()
    {
        var partition = new PartitionMachine(static () => new KeyValueStateMachine(), null!);
        var (put, delete) = (KeyValueCommand.Put("a"u8.ToArray(), default), KeyValueCommand.Delete("b"u8.ToArray()));
        ReadOnlyMemory<byte>[] commands =
        [
            KeyValueCommandCodec.Encode(delete), KeyValueTransaction.Encode([delete]),
            (byte[])KeyValueQuota.CreateRequest(1).Command,
            KeyValueCommandCodec.Encode(put), KeyValueTransaction.Encode([delete, put]),
        ];

        Assert.Equal(
            [true, true, true, false, false],
            commands.Select(command => partition.MayUseDiskReserve(command, SlotEnvelope.Wrap(7, []))));
    }

    [Fact]
    public void Quota_check_reports_an_unknown_usage_an_undeclared_slot_and_the_sum_of_slots()
    {
        var health = new QuotaHealth(dictionaries: [], heapBytes: 600);
        var half = new QuotaLevel(10, 100) { Slot = 7, TotalBytes = 50 };

        Assert.Null(health.FindProblem([("g", null), ("g.p1", half), ("g.p2", half)]));
        Assert.Contains("usage of 'g' is unknown", health.FindProblem([("g", QuotaLevel.Unknown)]));
        Assert.StartsWith("hash slot 7: 80 bytes", health.FindProblem([("g.p1", half with { UsedBytes = 80 })]));
        Assert.Contains("use 150 bytes together", health.FindProblem([("g.p1", half), ("g.p2", half), ("g.p3", half)]));
    }

    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData(0)]
    [InlineData(2)]
    public async Task Dictionary_warns_before_its_quota_refuses_beyond_it_and_resumes_after_a_removal_or_a_raise(int partitions)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(static kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        builder.Services.AddRouting().AddRaft(raft => raft
            .UseTemporaryServer()
            .ConfigureClients(static client => client with { Timeout = CollectionsGroup.Timeout })
            .ConfigureHealthChecks(new RaftHealthOptions { Timeout = CollectionsGroup.Timeout })
            .AddDictionary<string, byte[]>("d", partitions: partitions)
            .AddDictionary<string, string>("other"));
        builder.Services.AddAuthorizationBuilder().AddPolicy("all", static policy => policy.RequireAssertion(static _ => true));
        await using var application = builder.Build();
        application.MapRaft(operate: "all");
        await application.StartAsync();
        var files = application.Services.GetRequiredService<IReplicatedDictionary<string, byte[]>>();
        var other = application.Services.GetRequiredService<IReplicatedDictionary<string, string>>();
        var value = new byte[1000 - 160 - "d/a".Length];

        await files.SetQuotaAsync(2500);
        await files.SetAsync("a", value);

        // The check is degraded until every partition's replica has loaded its state.
        using var deadline = new CancellationTokenSource(CollectionsGroup.Timeout);
        while ((await HealthAsync()).Status != HealthStatus.Healthy)
        {
            await Task.Delay(20, deadline.Token);
        }

        await files.SetAsync("b", value);
        var warning = await HealthAsync();
        var refused = await Assert.ThrowsAsync<RaftRequestException>(() => files.TryAddAsync("c", value));

        Assert.Equal(HealthStatus.Degraded, warning.Status);
        Assert.Contains("2000 bytes of the quota of 2500 are in use (80%)", warning.Description, StringComparison.Ordinal);
        Assert.Equal(new QuotaExceeded(2000, 1000, 2500), refused.Failure);
        Assert.Equal(partitions > 0, warning.Description!.Contains("dictionary 'd'", StringComparison.Ordinal));
        Assert.Equal((true, RaftOutcome.NotDone), (refused.IsPermanent, refused.Outcome));
        await Assert.ThrowsAsync<RaftRequestException>(() => files.TryCommitAsync(change => change.Set("c", value)));
        Assert.Equal(new QuotaUsage(2, 2000, 2500), await files.GetUsageAsync());
        Assert.Equal(partitions == 0 ? new(2, 2000, 2500) : new QuotaUsage(0, 0, 64 << 20), await other.GetUsageAsync());

        Assert.True(await files.RemoveAsync("a"));
        Assert.True(await files.TryAddAsync("c", value));
        Assert.Equal(0, (await QuotaAsync("--dictionary", "d", "--set", "1MiB")).Code);
        Assert.True(await files.TryAddAsync("a", value));

        Assert.Equal(HealthStatus.Healthy, (await HealthAsync()).Status);
        Assert.Contains("\"quotaBytes\": 1048576", (await QuotaAsync("--dictionary", "d")).Output, StringComparison.Ordinal);
        Assert.Contains("--dictionary NAME", (await QuotaAsync()).Error, StringComparison.Ordinal);
        Assert.Contains("no dictionary 'e'", (await QuotaAsync("--dictionary", "e")).Error, StringComparison.Ordinal);
        await application.StopAsync();

        Task<(int Code, string Output, string Error)> QuotaAsync(params string[] arguments) =>
            HostCommands.RunAsync(["kv", "quota", .. arguments, "--url", $"{application.Urls.Single()}/raft"]);

        async Task<HealthReportEntry> HealthAsync() => Assert.Single(
            (await application.Services.GetRequiredService<HealthCheckService>()
                .CheckHealthAsync(static check => check.Tags.Contains("quota"))).Entries).Value;
    }
}
