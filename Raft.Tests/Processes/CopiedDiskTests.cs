using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes;

/// <summary>
/// Tests a server whose data directory was backed up and later copied back (docs/operations/lost-servers.md, Corrupt
/// journal or lost disk).
/// </summary>
[Collection(ProcessGroup.RestartCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class CopiedDiskTests(ITestOutputHelper output)
{
    [Fact]
    public async Task Host_refuses_to_start_from_a_copied_data_directory()
    {
        using var group = new HostGroup(output, size: 1);
        await group.StartAsync();
        var host = group.Hosts[0];
        Assert.Equal(0, await host.TerminateAsync());
        DirectoryCopy.Create(host.Options.DataDirectory, group.Path("backup"));

        Directory.Delete(host.Options.DataDirectory, recursive: true);
        DirectoryCopy.Create(group.Path("backup"), host.Options.DataDirectory);
        host.Start();
        Assert.NotEqual(0, await host.ExitAsync());
        var line = Assert.Single(host.Error.Split('\n'), static line => line.Contains(" is a copy: ", StringComparison.Ordinal));
        Assert.Contains("move the directory aside", line, StringComparison.Ordinal);
    }
}
