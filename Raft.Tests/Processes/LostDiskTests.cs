using System.Text.RegularExpressions;

namespace Raft.Tests.Processes;

/// <summary>
/// Tests operator mistakes with the disks of real hosts (docs/operations/lost-servers.md, Corrupt journal or lost disk).
/// </summary>
[Collection(ProcessGroup.RestartCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class LostDiskTests(ITestOutputHelper output)
{
    [Fact]
    [Trait("Category", ProcessGroup.Smoke)]
    public async Task Host_that_lost_its_disk_catches_up_under_load_and_votes_again()
    {
        using var group = new HostGroup(output);
        await group.StartAsync();
        await using var load = new WriteLoad(group.Hosts);
        await load.ProgressAsync(group, 50);
        var leader = await group.LeaderAsync();
        var lost = group.Hosts.First(host => host != leader);
        var before = (await JournalsAsync(leader))[lost.Id];
        WipeDisk(lost);
        lost.Start();
        await group.EventuallyAsync(async () =>
        {
            var status = await leader.Client.GetPathAsync("/status");
            var journal = (await JournalsAsync(leader))[lost.Id];
            Assert.NotNull(journal);
            Assert.NotEqual(before, journal);
            Assert.DoesNotContain("nonvoter", status.Text, StringComparison.Ordinal);
        });

        // While one server is down, a pause of another costs the leader its quorum, so either survivor may log the loss.
        var logs = string.Concat(group.Hosts.Select(static host => host.Output));
        Assert.Contains($"{lost.Id} lost all or the tail of its journal", logs, StringComparison.Ordinal);

        // The server that lost its disk votes again, so the group survives the loss of another. Unless it has won an election
        // already, killing the current leader forces one that needs its vote.
        var current = await group.LeaderAsync();
        var killed = current == lost ? leader : current;
        killed.Kill();
        var others = group.Hosts.Where(host => host != killed).ToArray();
        await group.LeaderAsync(others);
        await load.ProgressAsync(group, 50);
        killed.Start();
        await load.PauseAsync();
        load.Check(await group.ConvergedAsync(load.LastIndex));
    }

    /// <summary>
    /// The surviving leader steps down before the other server restarts with an empty disk. The test then runs the recovery
    /// commands from the survivor's log message verbatim.
    /// </summary>
    [Fact]
    public async Task Survivor_of_two_hosts_logs_the_commands_that_recover_the_group()
    {
        using var group = new HostGroup(output, size: 2);
        await group.StartAsync();
        await group.ConvergedAsync((await group.Hosts[0].Client.PutAsync("key", "acknowledged")).Index);
        var survivor = await group.LeaderAsync();
        var lost = group.Hosts.First(host => host != survivor);
        WipeDisk(lost);
        await group.EventuallyAsync(async () => Assert.NotEqual("leader", (await survivor.Client.StatusAsync())!.Role));
        lost.Start();

        Match remedy = Match.Empty;
        await group.EventuallyAsync(() =>
        {
            remedy = Regex.Match(survivor.Output, "no leader can be elected.*'(offline recover [^']*)'.*'(member add [^']*)'");
            Assert.True(remedy.Success);
            return Task.CompletedTask;
        });
        await survivor.TerminateAsync();
        var settings = Path.Combine(survivor.Options.Directory, "node.conf");
        var recovered = survivor.Run([.. remedy.Groups[1].Value.Split(' '), "--config", settings]);
        Assert.True(recovered.ExitCode == 0, recovered.Text);
        survivor.Start();
        await group.LeaderAsync(survivor);
        var added = survivor.Run([.. remedy.Groups[2].Value.Split(' '), "--url", survivor.Options.Http.ToString()]);
        Assert.True(added.ExitCode == 0, added.Text);

        await group.LeaderAsync();
        Assert.Equal("acknowledged", (await lost.Client.GetAsync("key")).Text);
    }

    private static void WipeDisk(HostProcess host)
    {
        if (host.IsRunning)
        {
            host.Kill();
        }

        Directory.Delete(host.Options.DataDirectory, recursive: true);
    }

    private static async Task<Dictionary<string, string?>> JournalsAsync(HostProcess host)
    {
        using var status = System.Text.Json.JsonDocument.Parse((await host.Client.GetPathAsync("/status")).Text);
        return status.RootElement.GetProperty("servers").EnumerateArray().ToDictionary(
            static server => server.GetProperty("id").GetString()!, static server => server.TryGetProperty(
                "journal", out var journal) ? journal.GetString() : null);
    }
}
