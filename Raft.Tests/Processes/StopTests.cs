using System.Diagnostics;

namespace Raft.Tests.Processes;

/// <summary>Tests graceful shutdown.</summary>
[Collection(ProcessGroup.WaitingCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class StopTests(ITestOutputHelper output)
{
    [Fact]
    [Trait("Category", ProcessGroup.Smoke)]
    public async Task Host_shuts_down_gracefully_on_SIGTERM_and_restarts_with_its_data()
    {
        using var group = new HostGroup(output);
        await group.StartAsync();
        await using var load = new WriteLoad(group.Hosts);
        await load.ProgressAsync(group);
        var leader = await group.LeaderAsync();
        var clock = Stopwatch.StartNew();
        Assert.Equal(0, await leader.TerminateAsync());
        group.Log($"the leader stopped within {clock.Elapsed}");
        await load.ProgressAsync(group);
        leader.Start();
        await group.LeaderAsync();
        await load.PauseAsync();
        load.Check(await group.ConvergedAsync(load.LastIndex));

        var exits = await Task.WhenAll(group.Hosts.Select(static host => host.TerminateAsync()));
        Assert.All(exits, static code => Assert.Equal(0, code));
        Assert.All(group.Hosts, static host => Assert.Equal(string.Empty, host.Error));
        await group.StartAsync();
        load.Check(await group.ConvergedAsync(load.LastIndex));
        group.Log(load.ToString());
    }
}
