using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes;

/// <summary>
/// Tests a server whose data directory was backed up and later copied back (docs/operations/troubleshooting.md, Corrupt
/// journal or lost disk).
/// </summary>
[Collection(ProcessGroup.RestartCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class CopiedDiskTests(ITestOutputHelper output)
{
    [Fact]
    public async Task Host_refuses_to_start_from_a_copied_data_directory_but_catches_up_from_an_empty_one()
    {
        using var group = new HostGroup(output);
        await group.StartAsync();
        var first = await group.Hosts[0].Client.PutAsync("key", "backed up");
        await group.ConvergedAsync(first.Index);
        var leader = await group.LeaderAsync();
        var host = group.Hosts.First(other => other != leader);
        Assert.Equal(0, await host.TerminateAsync());
        DirectoryCopy.Create(host.Options.DataDirectory, group.Path("backup"));
        host.Start();
        var second = await leader.Client.PutAsync("key", "after the backup");
        await group.ConvergedAsync(second.Index);
        Assert.Equal(0, await host.TerminateAsync());

        Directory.Delete(host.Options.DataDirectory, recursive: true);
        DirectoryCopy.Create(group.Path("backup"), host.Options.DataDirectory);
        host.Start();
        Assert.NotEqual(0, await host.ExitAsync());
        var line = Assert.Single(host.Error.Split('\n'), static line => line.Contains(" is a copy: ", StringComparison.Ordinal));
        Assert.Contains("move the directory aside", line, StringComparison.Ordinal);

        Directory.Delete(host.Options.DataDirectory, recursive: true);
        host.Start();
        await group.ConvergedAsync(second.Index);
        Assert.Contains("after the backup", (await host.Client.GetAsync("key", "stale")).Text, StringComparison.Ordinal);
    }
}
