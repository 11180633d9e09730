namespace Raft.Tests.Processes;

/// <summary>Tests the default quota on a leader and a follower with the heap that .NET takes in a container of 512 MiB.</summary>
[Collection(ProcessGroup.OperationsCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class QuotaTests(ITestOutputHelper output)
{
    [Fact]
    public async Task Writer_that_never_stops_gets_507_while_reads_removals_and_a_new_quota_work()
    {
        using var group = new HostGroup(output, size: 2, change: static options => options with
        {
            Environment = options.Environment.Add("DOTNET_GCHeapHardLimit", "0x18000000"),
        });
        await group.StartAsync();
        var (host, value) = (group.Hosts[0], new string('x', 500_000));
        await ExpectAsync(host, "/settings", $"{24 << 20}");

        // Together the values are larger than the heap. 134 of them fit into 64 MiB, and the others pass through the log.
        for (var key = 0; key < 850; key++)
        {
            await PutAsync($"k{key}", key < 134 ? 200 : 507);
        }

        await ExpectAsync(group.Hosts[1], "/health", "of the quota of 67108864 are in use (99%)");
        await group.EventuallyAsync(async () => Assert.Equal(value, (await host.Client.GetAsync("k0")).Text));
        await AdministerAsync(HttpMethod.Delete, "/kv/k0");
        await PutAsync("after-removal", 200);
        await PutAsync("after-raise", 507);
        await AdministerAsync(HttpMethod.Put, "/quota?size=100MiB");
        await PutAsync("after-raise", 200);

        await ExpectAsync(group.Hosts[1], "/quota", "\"keys\": 135,");
        await ExpectAsync(group.Hosts[1], "/health", "\"quota\": \"ok\"");
        await group.ConvergedAsync();
        Assert.All(group.Hosts, static one => Assert.DoesNotContain("OutOfMemory", one.Output, StringComparison.Ordinal));

        Task PutAsync(string key, int status) =>
            group.EventuallyAsync(async () => Assert.Equal(status, (await host.Client.PutAsync(key, value)).Status));

        Task AdministerAsync(HttpMethod method, string target) =>
            group.EventuallyAsync(async () => Assert.Equal(200, (await host.Client.AdministerAsync(method, target)).Status));

        Task ExpectAsync(HostProcess server, string path, string text) => group.EventuallyAsync(async () =>
            Assert.Contains(text, (await server.Client.GetPathAsync(path)).Text, StringComparison.Ordinal));
    }
}
