using System.Diagnostics;

namespace Raft.Tests.Processes;

/// <summary>Tests paused processes and graceful shutdown.</summary>
[Collection(ProcessGroup.WaitingCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class StopTests(ITestOutputHelper output)
{
    [Fact]
    public async Task Leader_paused_for_five_seconds_is_replaced_without_violating_consistency()
    {
        using var group = new HostGroup(output);
        await group.StartAsync();
        await using var load = new WriteLoad(group.Hosts);
        await load.ProgressAsync(group);
        var paused = await group.LeaderAsync();
        var others = group.Hosts.Where(host => host != paused).ToArray();
        var term = (await paused.Client.StatusAsync())!.Term;

        var clock = Stopwatch.StartNew();
        paused.Send(Signal.Stop);
        try
        {
            var successor = await group.LeaderAsync(others);
            group.Log($"{successor.Id} became leader {clock.Elapsed} after {paused.Id} was paused");
            await load.ProgressAsync(group);
            var remaining = TimeSpan.FromSeconds(5) - clock.Elapsed;
            await Task.Delay(remaining > TimeSpan.Zero ? remaining : TimeSpan.Zero);
        }
        finally
        {
            paused.Send(Signal.Continue);
        }

        var leader = await group.LeaderAsync();
        Assert.True((await leader.Client.StatusAsync())!.Term > term);
        await load.ProgressAsync(group);
        await load.PauseAsync();
        load.Check(await group.ConvergedAsync(load.LastIndex));
        await load.CheckListsAsync(group);
        group.Log(load.ToString());
        Assert.False(paused.HasExited);
    }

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
