namespace Raft.Tests.Processes;

/// <summary>Tests in real processes that the verdict names the cause of an outage, and drops it afterwards.</summary>
[Collection(ProcessGroup.Name)]
[Trait("Category", ProcessGroup.Category)]
public sealed class VerdictCauseTests(ITestOutputHelper output)
{
    [Fact]
    public async Task Verdict_names_the_server_that_a_new_group_waits_for_until_that_has_started()
    {
        using var group = new HostGroup(output);
        var (n1, n3) = (group["n1"], group["n3"]);
        n1.Start();
        group["n2"].Start();
        await AwaitVerdictAsync(group, n1, $"member yet. Start the server at {group.Addresses[2].Split('@')[1]}, or");

        n3.Start();
        await AwaitVerdictAsync(group, n1, "healthy: 1 more");
    }

    [Fact]
    public async Task Survivor_says_that_the_outage_is_its_own_view_and_init_names_the_lost_disks()
    {
        using var group = new HostGroup(output);
        await group.StartAsync();
        var survivor = await group.LeaderAsync();
        var lost = group.Hosts.Where(host => host != survivor).ToList();
        lost.ForEach(static host => host.Kill());
        await AwaitVerdictAsync(group, survivor, $"the group cannot serve, as far as {survivor.Id} can see");
        foreach (var host in lost)
        {
            Directory.Delete(Path.Combine(host.Options.Directory, "data"), recursive: true);
            host.Start();
            await AwaitVerdictAsync(group, survivor, $"{host.Id} is empty");
        }

        using var client = survivor.NewClient(TimeSpan.FromMinutes(2));
        var refusal = await client.AdministerAsync(HttpMethod.Post, "/init");

        Assert.Equal(503, refusal.Status);
        Assert.Matches($"is empty.*recover from {survivor.Id}", refusal.Text);
    }

    private static Task<TimeSpan> AwaitVerdictAsync(HostGroup group, HostProcess host, string text) => group.EventuallyAsync(
        async () => Assert.Contains(text, (await host.Client.GetPathAsync("/cluster")).Text, StringComparison.Ordinal));
}
