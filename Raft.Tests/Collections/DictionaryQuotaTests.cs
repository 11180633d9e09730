using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Raft.Collections;
using Raft.Collections.StateMachine;
using Raft.Hosting;
using Raft.Hosting.Dictionaries;
using Raft.Hosting.Health;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Collections;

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
    public void Store_admits_only_removals_and_quota_changes_into_the_disk_reserve()
    {
        var store = new KeyValueStateMachine();
        var (put, delete) = (KeyValueCommand.Put("a"u8.ToArray(), default), KeyValueCommand.Delete("b"u8.ToArray()));
        ReadOnlyMemory<byte>[] commands =
        [
            KeyValueCommandCodec.Encode(delete), KeyValueTransaction.Encode([delete]),
            (byte[])KeyValueQuota.CreateRequest(1).Command,
            KeyValueCommandCodec.Encode(put), KeyValueTransaction.Encode([delete, put]),
        ];

        Assert.Equal(
            [true, true, true, false, false],
            commands.Select(command => store.MayUseDiskReserve(command, default)));
    }

    [Fact]
    public void Quota_check_reports_an_unknown_or_a_high_usage()
    {
        Assert.Null(QuotaHealth.FindProblem("g", level: null));
        Assert.Null(QuotaHealth.FindProblem("g", new QuotaLevel(10, 100)));
        Assert.Contains("usage of 'g' is unknown", QuotaHealth.FindProblem("g", QuotaLevel.Unknown));
        Assert.StartsWith("80 bytes of the quota of 100", QuotaHealth.FindProblem("g", new QuotaLevel(80, 100)));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Dictionary_warns_before_its_quota_refuses_beyond_it_and_resumes_after_a_removal_or_a_raise()
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(static kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        builder.Services.AddRouting().AddRaft(raft => raft
            .UseTemporaryServer()
            .ConfigureClients(static client => client with { Timeout = CollectionsGroup.Timeout })
            .ConfigureHealthChecks(new RaftHealthOptions { Timeout = CollectionsGroup.Timeout })
            .AddDictionary<string, byte[]>("d")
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

        // The check is degraded until the replica has loaded its state.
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
        Assert.Equal((true, RaftOutcome.NotDone), (refused.IsPermanent, refused.Outcome));
        await Assert.ThrowsAsync<RaftRequestException>(() => files.TryCommitAsync(change => change.Set("c", value)));
        Assert.Equal(new QuotaUsage(2, 2000, 2500), await files.GetUsageAsync());
        Assert.Equal(new QuotaUsage(2, 2000, 2500), await other.GetUsageAsync());

        Assert.True(await files.RemoveAsync("a"));
        Assert.True(await files.TryAddAsync("c", value));
        Assert.Equal(0, (await QuotaAsync("--dictionary", "d", "--set", "1MiB")).Code);
        Assert.True(await files.TryAddAsync("a", value));

        Assert.Equal(HealthStatus.Healthy, (await HealthAsync()).Status);
        Assert.Contains("\"quotaBytes\": 1048576", (await QuotaAsync("--dictionary", "d")).Output, StringComparison.Ordinal);
        Assert.Contains("\"quotaBytes\": 1048576", (await QuotaAsync()).Output, StringComparison.Ordinal);
        Assert.Contains("no dictionary 'e'", (await QuotaAsync("--dictionary", "e")).Error, StringComparison.Ordinal);
        await application.StopAsync();

        Task<(int Code, string Output, string Error)> QuotaAsync(params string[] arguments) =>
            HostCommands.RunAsync(["kv", "quota", .. arguments, "--url", $"{application.Urls.Single()}/raft"]);

        async Task<HealthReportEntry> HealthAsync() => Assert.Single(
            (await application.Services.GetRequiredService<HealthCheckService>()
                .CheckHealthAsync(static check => check.Tags.Contains("quota"))).Entries).Value;
    }
}
