using System.Text.RegularExpressions;

namespace Raft.Tests.Processes;

/// <summary>
/// Tests operator mistakes with the disks of real hosts (docs/operations/troubleshooting.md, Corrupt journal or lost disk).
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
    /// Two of three servers hold the acknowledged writes. One of them loses its disk, and the other is paused. The lagging
    /// third server needs only the vote of the server that has forgotten what it acknowledged.
    /// </summary>
    [Fact]
    public async Task Host_that_lost_its_disk_does_not_elect_a_server_that_lacks_acknowledged_writes()
    {
        using var group = new HostGroup(output);
        await group.StartAsync();
        await group.ConvergedAsync((await group.Hosts[0].Client.PutAsync("before", "all have it")).Index);
        var leader = await group.LeaderAsync();
        HostProcess[] followers = [.. group.Hosts.Where(host => host != leader)];
        var (lost, behind) = (followers[0], followers[1]);
        behind.Kill();
        HostResponse written = null!;
        for (var number = 0; number < 20; number++)
        {
            written = await leader.Client.PutAsync("key", $"acknowledged {number}");
            Assert.Equal(KnownOutcome.Done, written.Outcome);
        }

        WipeDisk(lost);
        leader.Send(Signal.Stop);
        behind.Start();
        lost.Start();
        await group.EventuallyAsync(async () => Assert.All(
            await Task.WhenAll(
                followers.Select(static host => host.Client.StatusAsync())), static status => Assert.NotNull(status)));
        Assert.DoesNotContain(KnownOutcome.Done, await AttemptWritesAsync(behind));
        Assert.NotEqual("leader", (await behind.Client.StatusAsync())!.Role);

        leader.Send(Signal.Continue);
        await group.LeaderAsync();
        await group.ConvergedAsync(written.Index);
        foreach (var host in group.Hosts)
        {
            Assert.Contains("acknowledged 19", (await host.Client.GetAsync("key", "stale")).Text, StringComparison.Ordinal);
        }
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

    /// <summary>Simulates two volumes that were not mounted, or two nodes that were reimaged.</summary>
    [Fact]
    public async Task Two_hosts_with_empty_disks_neither_bootstrap_nor_overwrite_the_third_hosts_data()
    {
        using var group = new HostGroup(output);
        await group.StartAsync();
        var written = await group.Hosts[0].Client.PutAsync("key", "acknowledged");
        await group.ConvergedAsync(written.Index);
        foreach (var host in group.Hosts)
        {
            Assert.Equal(0, await host.TerminateAsync());
        }

        foreach (var number in new[] { 1, 2 })
        {
            Directory.Move(group[$"n{number}"].Options.DataDirectory, group.Path($"mounted-elsewhere-{number}"));
            group[$"n{number}"].Start();
        }

        await AssertNotReadyAsync(group, group["n1"], "n3 has not responded");
        Assert.NotEqual(KnownOutcome.Done, (await group["n1"].Client.PutAsync("key", "of an empty group")).Outcome);
        group["n3"].Start();
        await AssertNotReadyAsync(group, group["n1"], "n3 refused: server n3 already has state");
        Assert.NotEqual(KnownOutcome.Done, (await group["n3"].Client.PutAsync("key", "without a majority")).Outcome);

        foreach (var number in new[] { 1, 2 })
        {
            var host = group[$"n{number}"];
            await host.TerminateAsync();
            Directory.Delete(host.Options.DataDirectory, recursive: true);
            Directory.Move(group.Path($"mounted-elsewhere-{number}"), host.Options.DataDirectory);
            host.Start();
        }

        await group.LeaderAsync();
        await group.ConvergedAsync(written.Index);
        Assert.Contains("acknowledged", (await group["n1"].Client.GetAsync("key", "stale")).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Server_that_lists_only_itself_cannot_add_members_and_with_an_empty_list_never_rebootstraps()
    {
        using var group = new HostGroup(output, size: 2, members: 1);
        await group.StartAsync();
        var (firstServer, second) = (group["n1"], group["n2"]);
        Assert.Equal(KnownOutcome.Done, (await firstServer.Client.PutAsync("key", "acknowledged")).Outcome);
        second.Start();
        var address = group.AddressOf(second);
        var target = $"/members/n2?address={address.Host}:{address.Port}";
        var refused = await firstServer.Client.AdministerAsync(HttpMethod.Put, target);
        Assert.Equal(409, refused.Status);
        Assert.Contains("raft.servers lists only this server", refused.Text, StringComparison.Ordinal);

        await firstServer.TerminateAsync();
        var firstAddress = group.AddressOf(firstServer);
        firstServer.Reconfigure(
            HostGroup.JoiningConfiguration(1, firstAddress.Port!.Value, firstServer.Options.Http.ToString().TrimEnd('/')));
        firstServer.Start();
        await group.LeaderAsync(firstServer);
        await AddAsync(group, firstServer, second);
        await group.ConvergedAsync();

        second.Kill();
        WipeDisk(firstServer);
        firstServer.Start();
        await AssertNotReadyAsync(group, firstServer, "has not been added yet");
        Assert.NotEqual(KnownOutcome.Done, (await firstServer.Client.PutAsync("key", "of an empty group")).Outcome);
        second.Start();
        await AssertNotReadyAsync(group, second, "no known leader");
        Assert.NotEqual(KnownOutcome.Done, (await firstServer.Client.PutAsync("key", "of an empty group")).Outcome);
    }

    /// <summary>
    /// A server that bootstrapped alone and added others may restart with an empty disk while no peer is reachable to report
    /// the existing group.
    /// </summary>
    [Fact]
    public async Task First_server_that_lost_its_disk_does_not_bootstrap_again_while_its_peers_are_unreachable()
    {
        using var group = new HostGroup(output, members: 1);
        await group.StartAsync();
        var firstServer = group["n1"];
        HostProcess[] others = [group["n2"], group["n3"]];
        foreach (var host in others)
        {
            host.Start();
            await AddAsync(group, firstServer, host);
        }

        var written = await firstServer.Client.PutAsync("key", "acknowledged");
        await group.ConvergedAsync(written.Index);
        WipeDisk(firstServer);
        foreach (var host in others)
        {
            host.Send(Signal.Stop);
        }

        firstServer.Start();
        await group.EventuallyAsync(async () => Assert.NotNull(await firstServer.Client.StatusAsync()));
        Assert.DoesNotContain(KnownOutcome.Done, await AttemptWritesAsync(firstServer));
        Assert.Equal(503, (await firstServer.Client.ReadyAsync()).Status);
        foreach (var host in others)
        {
            host.Send(Signal.Continue);
        }

        // The resumed servers may hold another election, which can leave a write's outcome unknown.
        await group.EventuallyAsync(
            async () => Assert.Equal(KnownOutcome.Done, (await firstServer.Client.PutAsync("other", "goes on")).Outcome));
        await group.ConvergedAsync(written.Index);
        Assert.Contains("acknowledged", (await firstServer.Client.GetAsync("key", "stale")).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Host_with_another_groups_data_is_not_ready_and_serves_no_linearizable_read()
    {
        using var group = new HostGroup(output);
        await group.StartAsync();
        var old = await group.Hosts[0].Client.PutAsync("key", "of the old group");
        await group.ConvergedAsync(old.Index);
        foreach (var host in group.Hosts)
        {
            await host.TerminateAsync();
        }

        Directory.Move(group["n3"].Options.DataDirectory, group.Path("forgotten"));
        WipeDisk(group["n1"]);
        WipeDisk(group["n2"]);
        foreach (var host in group.Hosts)
        {
            host.Start();
        }

        await group.LeaderAsync();
        var written = await group.Hosts[0].Client.PutAsync("key", "of the new group");
        await group.ConvergedAsync(written.Index);
        await group["n3"].TerminateAsync();
        Directory.Delete(group["n3"].Options.DataDirectory, recursive: true);
        Directory.Move(group.Path("forgotten"), group["n3"].Options.DataDirectory);
        group["n3"].Start();
        await group.EventuallyAsync(async () =>
        {
            Assert.Contains("another group of this name", group["n3"].Output + group["n3"].Error, StringComparison.Ordinal);

            // The node starts before the web server listens.
            Assert.NotEqual(0, (await group["n3"].Client.ReadyAsync()).Status);
        });
        Assert.Equal(503, (await group["n3"].Client.ReadyAsync()).Status);
        var stray = await group["n3"].Client.GetPathAsync("/kv/key?consistency=follower");
        Assert.True(stray.Status >= 500, stray.ToString());
        Assert.Equal(KnownOutcome.Done, (await group["n1"].Client.PutAsync("key", "goes on")).Outcome);

        // Once the other group's data is deleted from n3, the leader catches n3 up.
        WipeDisk(group["n3"]);
        group["n3"].Start();
        await group.LeaderAsync();
        await group.ConvergedAsync(written.Index);
        Assert.Contains("goes on", (await group["n3"].Client.GetAsync("key", "stale")).Text, StringComparison.Ordinal);
    }

    /// <summary>
    /// Attempts writes for longer than a server needs to time out on its peers and be elected, and returns the outcomes.
    /// </summary>
    private static async Task<KnownOutcome[]> AttemptWritesAsync(HostProcess host)
    {
        var outcomes = new KnownOutcome[8];
        for (var number = 0; number < outcomes.Length; number++)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(500));
            outcomes[number] = (await host.Client.PutAsync("alone", $"{number}")).Outcome;
        }

        return outcomes;
    }

    /// <summary>
    /// Adds a host through the server that bootstrapped the group. If that is refused because <c>raft.servers</c> lists only
    /// that server, follows the advice in the error as an operator would.
    /// </summary>
    private static async Task AddAsync(HostGroup group, HostProcess firstServer, HostProcess host)
    {
        var address = group.AddressOf(host);
        await group.EventuallyAsync(async () =>
        {
            var response = await firstServer.Client.AdministerAsync(
                HttpMethod.Put, $"/members/{host.Id}?address={address.Host}:{address.Port}");
            if (response.Text.Contains("List the future servers too", StringComparison.Ordinal))
            {
                await firstServer.TerminateAsync();
                firstServer.Reconfigure(group.ConfigurationOfAll(firstServer));
                firstServer.Start();
            }

            Assert.True(response.Status == 200, response.ToString());
        });
    }

    private static void WipeDisk(HostProcess host)
    {
        if (host.IsRunning)
        {
            host.Kill();
        }

        Directory.Delete(host.Options.DataDirectory, recursive: true);
    }

    private static async Task AssertNotReadyAsync(
        HostGroup group, HostProcess host, string reason) => await group.EventuallyAsync(async () =>
    {
        var ready = await host.Client.ReadyAsync();
        Assert.Equal(503, ready.Status);
        Assert.Contains(reason, ready.Text, StringComparison.Ordinal);
    });

    private static async Task<Dictionary<string, string?>> JournalsAsync(HostProcess host)
    {
        using var status = System.Text.Json.JsonDocument.Parse((await host.Client.GetPathAsync("/status")).Text);
        return status.RootElement.GetProperty("servers").EnumerateArray().ToDictionary(
            static server => server.GetProperty("id").GetString()!, static server => server.TryGetProperty(
                "journal", out var journal) ? journal.GetString() : null);
    }
}
