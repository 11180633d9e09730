namespace Raft.Tests.Processes;

/// <summary>Tests <c>raftctl init</c> against three hosts with the default settings.</summary>
[Collection(ProcessGroup.OperationsCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class InitProcessTests(ITestOutputHelper output)
{
    [Fact]
    public async Task Hosts_serve_only_after_init_and_wait_again_when_all_directories_are_lost()
    {
        using var group = new HostGroup(output, static options => options with { AutoInit = false });
        var first = group.Hosts[0];
        await StartAndAwaitWaitingAsync(group);

        Assert.Equal((0, "kv: initialized"), Init(first, "--force"));
        await group.EventuallyAsync(async () => Assert.Equal(200, (await first.Client.PutAsync("key", "value")).Status));
        Assert.Equal((0, "no group was waiting"), Init(first));

        foreach (var host in group.Hosts)
        {
            host.Kill();
            Directory.Delete(host.Options.DataDirectory, recursive: true);
        }

        await StartAndAwaitWaitingAsync(group);
        Assert.NotEqual(200, (await first.Client.PutAsync("key", "other")).Status);
    }

    [RootFact]
    public async Task Init_refuses_a_directory_in_memory_on_any_server()
    {
        using var group = new HostGroup(output, static options =>
            (options.Id == "n3" ? DiskTests.OnSmallDisk(options, 600) : options) with { AutoInit = false });
        await StartAndAwaitWaitingAsync(group);

        var (code, printed) = Init(group.Hosts[0]);

        Assert.Equal(1, code);
        Assert.Matches("would lose its data at a restart, because .* is in (memory|a container's own layer)", printed);
    }

    private static async Task StartAndAwaitWaitingAsync(HostGroup group)
    {
        foreach (var host in group.Hosts)
        {
            host.Start();
        }

        foreach (var host in group.Hosts)
        {
            await group.EventuallyAsync(async () =>
            {
                var ready = await host.Client.ReadyAsync();
                Assert.Equal(503, ready.Status);
                Assert.Contains($"{host.Id} uses ", ready.Text, StringComparison.Ordinal);
            });
        }
    }

    private static (int Code, string Printed) Init(HostProcess host, params string[] options)
    {
        var (code, printed) = host.Run(["init", "--url", $"{host.Options.Http}", .. options]);
        return (code, printed.Trim());
    }
}
