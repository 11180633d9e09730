using System.Text.RegularExpressions;

namespace Raft.Tests.Processes;

/// <summary>Tests operator mistakes with the disks of real hosts (docs/repair.md, "What may I do").</summary>
[Collection(ProcessGroup.StartingLane)]
[Trait("Category", ProcessGroup.Category)]
public sealed class LostDiskTests(ITestOutputHelper output)
{
    [Fact]
    [Trait("Category", ProcessGroup.Smoke)]
    public async Task A_host_that_lost_its_disk_is_filled_up_while_clients_write_and_then_another_may_die()
    {
        using var group = new HostGroup(output);
        await group.StartAsync();
        await using var load = new WriteLoad(group.Hosts);
        await load.ProgressAsync(group, 50);
        var leader = await group.LeaderAsync();
        var lost = group.Hosts.First(host => host != leader);
        var before = (await JournalsAsync(leader))[lost.Id];
        Empty(lost);
        lost.Start();
        await group.EventuallyAsync(async () =>
        {
            var known = await leader.Client.AskAsync("/status");
            var journal = (await JournalsAsync(leader))[lost.Id];
            Assert.NotNull(journal);
            Assert.NotEqual(before, journal);
            Assert.DoesNotContain("nonvoter", known.Text, StringComparison.Ordinal);
        });
        Assert.Contains("lost all or the tail of its journal", leader.Output + leader.Error, StringComparison.Ordinal);

        // Its vote counts again, so the group survives the loss of the leader.
        leader.Kill();
        var others = group.Hosts.Where(host => host != leader).ToArray();
        await group.LeaderAsync(others);
        await load.ProgressAsync(group, 50);
        leader.Start();
        await load.HoldAsync();
        load.Check(await group.ConvergedAsync(load.LastIndex));
    }

    /// <summary>
    /// Two of three servers hold the acknowledged writes. One of them loses its disk, and the other is paused. The lagging
    /// third server needs only the vote of the server that has forgotten what it acknowledged.
    /// </summary>
    [Fact]
    public async Task A_host_that_lost_its_disk_makes_none_the_leader_that_lacks_acknowledged_writes()
    {
        using var group = new HostGroup(output);
        await group.StartAsync();
        await group.ConvergedAsync((await group.Hosts[0].Client.PutAsync("before", "all have it")).Index);
        var leader = await group.LeaderAsync();
        HostProcess[] followers = [.. group.Hosts.Where(host => host != leader)];
        var (lost, behind) = (followers[0], followers[1]);
        behind.Kill();
        HostAnswer written = null!;
        for (var number = 0; number < 20; number++)
        {
            written = await leader.Client.PutAsync("key", $"acknowledged {number}");
            Assert.Equal(Known.Done, written.Outcome);
        }

        Empty(lost);
        leader.Send(Signal.Stop);
        behind.Start();
        lost.Start();
        await group.EventuallyAsync(async () => Assert.All(
            await Task.WhenAll(
                followers.Select(static host => host.Client.StatusAsync())), static status => Assert.NotNull(status)));
        Assert.DoesNotContain(Known.Done, await TriesAsync(behind));
        Assert.NotEqual("leader", (await behind.Client.StatusAsync())!.Role);

        leader.Send(Signal.Continue);
        await group.LeaderAsync();
        await group.ConvergedAsync(written.Index);
        foreach (var host in group.Hosts)
        {
            Assert.Contains("acknowledged 19", (await host.Client.GetAsync("key", stale: true)).Text, StringComparison.Ordinal);
        }
    }

    /// <summary>
    /// The leader steps down before the other server restarts. The test then runs the commands from its log message verbatim.
    /// </summary>
    [Fact]
    public async Task Of_two_hosts_the_one_that_has_data_says_how_the_group_goes_on()
    {
        using var group = new HostGroup(output, size: 2);
        await group.StartAsync();
        await group.ConvergedAsync((await group.Hosts[0].Client.PutAsync("key", "acknowledged")).Index);
        var left = await group.LeaderAsync();
        var lost = group.Hosts.First(host => host != left);
        Empty(lost);
        await group.EventuallyAsync(async () => Assert.NotEqual("leader", (await left.Client.StatusAsync())!.Role));
        lost.Start();

        Match remedy = Match.Empty;
        await group.EventuallyAsync(() =>
        {
            remedy = Regex.Match(left.Output, "no leader can be elected.*'(recover [^']*)'.*'(member add [^']*)'");
            Assert.True(remedy.Success);
            return Task.CompletedTask;
        });
        await left.TerminateAsync();
        var settings = Path.Combine(left.Options.Directory, "node.conf");
        var recovered = left.Run([.. remedy.Groups[1].Value.Split(' '), "--config", settings]);
        Assert.True(recovered.ExitCode == 0, recovered.Text);
        left.Start();
        await group.LeaderAsync(left);
        var added = left.Run([.. remedy.Groups[2].Value.Split(' '), "--url", left.Options.Http.ToString()]);
        Assert.True(added.ExitCode == 0, added.Text);

        await group.LeaderAsync();
        Assert.Equal("acknowledged", (await lost.Client.GetAsync("key")).Text);
    }

    /// <summary>Simulates two volumes that were not mounted, or two nodes that were reimaged.</summary>
    [Fact]
    public async Task Two_hosts_with_empty_disks_begin_nothing_and_leave_the_third_ones_data_alone()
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

        await NotReadyAsync(group, group["n1"], "n3 has not responded");
        Assert.NotEqual(Known.Done, (await group["n1"].Client.PutAsync("key", "of an empty group")).Outcome);
        group["n3"].Start();
        await NotReadyAsync(group, group["n1"], "n3 refused: server n3 already has state");
        Assert.NotEqual(Known.Done, (await group["n3"].Client.PutAsync("key", "without a majority")).Outcome);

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
        Assert.Contains("acknowledged", (await group["n1"].Client.GetAsync("key", stale: true)).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_founder_whose_file_names_it_alone_gets_no_company_and_one_that_names_the_others_begins_nothing_alone()
    {
        using var group = new HostGroup(output, size: 2, members: 1);
        await group.StartAsync();
        var (founder, second) = (group["n1"], group["n2"]);
        Assert.Equal(Known.Done, (await founder.Client.PutAsync("key", "acknowledged")).Outcome);
        second.Start();
        var address = group.AddressOf(second);
        var target = $"/members/n2?address={address.Host}:{address.Port}";
        var refused = await founder.Client.AdministerAsync(HttpMethod.Put, target);
        Assert.Equal(409, refused.Status);
        Assert.Contains("raft.servers lists only this server", refused.Text, StringComparison.Ordinal);

        await founder.TerminateAsync();
        var own = group.AddressOf(founder);
        founder.Reconfigure(HostGroup.Joining(1, own.Port!.Value, founder.Options.Http.ToString().TrimEnd('/')));
        founder.Start();
        await group.LeaderAsync(founder);
        await AddAsync(group, founder, second);
        await group.ConvergedAsync();

        second.Kill();
        Empty(founder);
        founder.Start();
        await NotReadyAsync(group, founder, "has not been added yet");
        Assert.NotEqual(Known.Done, (await founder.Client.PutAsync("key", "of an empty group")).Outcome);
        second.Start();
        await NotReadyAsync(group, second, "no known leader");
        Assert.NotEqual(Known.Done, (await founder.Client.PutAsync("key", "of an empty group")).Outcome);
    }

    /// <summary>
    /// A server that bootstrapped alone and added others may restart with an empty disk while no peer is reachable to report
    /// the existing group.
    /// </summary>
    [Fact]
    public async Task A_founder_that_grew_to_three_and_lost_its_disk_begins_nothing_while_the_others_are_out_of_reach()
    {
        using var group = new HostGroup(output, members: 1);
        await group.StartAsync();
        var founder = group["n1"];
        HostProcess[] others = [group["n2"], group["n3"]];
        foreach (var host in others)
        {
            host.Start();
            await AddAsync(group, founder, host);
        }

        var written = await founder.Client.PutAsync("key", "acknowledged");
        await group.ConvergedAsync(written.Index);
        Empty(founder);
        foreach (var host in others)
        {
            host.Send(Signal.Stop);
        }

        founder.Start();
        await group.EventuallyAsync(async () => Assert.NotNull(await founder.Client.StatusAsync()));
        Assert.DoesNotContain(Known.Done, await TriesAsync(founder));
        Assert.Equal(503, (await founder.Client.ReadyAsync()).Status);
        foreach (var host in others)
        {
            host.Send(Signal.Continue);
        }

        // The resumed servers may hold another election, which can leave a write's outcome unknown.
        await group.EventuallyAsync(
            async () => Assert.Equal(Known.Done, (await founder.Client.PutAsync("other", "goes on")).Outcome));
        await group.ConvergedAsync(written.Index);
        Assert.Contains("acknowledged", (await founder.Client.GetAsync("key", stale: true)).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_host_with_another_groups_data_is_not_followed_and_answers_no_linearizable_read()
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
        Empty(group["n1"]);
        Empty(group["n2"]);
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
        var stray = await group["n3"].Client.AskAsync("/kv/key?consistency=follower");
        Assert.True(stray.Status >= 500, stray.ToString());
        Assert.Equal(Known.Done, (await group["n1"].Client.PutAsync("key", "goes on")).Outcome);

        // Once its data is deleted, the leader catches it up.
        Empty(group["n3"]);
        group["n3"].Start();
        await group.LeaderAsync();
        await group.ConvergedAsync(written.Index);
        Assert.Contains("goes on", (await group["n3"].Client.GetAsync("key", stale: true)).Text, StringComparison.Ordinal);
    }

    /// <summary>
    /// Attempts writes for longer than a server needs to time out on its peers and be elected, and returns the outcomes.
    /// </summary>
    private static async Task<Known[]> TriesAsync(HostProcess host)
    {
        var outcomes = new Known[8];
        for (var number = 0; number < outcomes.Length; number++)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(500));
            outcomes[number] = (await host.Client.PutAsync("alone", $"{number}")).Outcome;
        }

        return outcomes;
    }

    /// <summary>
    /// Adds a server through the bootstrap server. If that is refused because its configuration lists only itself, follows
    /// the advice in the error as an operator would.
    /// </summary>
    private static async Task AddAsync(HostGroup group, HostProcess founder, HostProcess host)
    {
        var address = group.AddressOf(host);
        await group.EventuallyAsync(async () =>
        {
            var answer = await founder.Client.AdministerAsync(
                HttpMethod.Put, $"/members/{host.Id}?address={address.Host}:{address.Port}");
            if (answer.Text.Contains("List the future servers too", StringComparison.Ordinal))
            {
                await founder.TerminateAsync();
                founder.Reconfigure(group.ConfigurationOfAll(founder));
                founder.Start();
            }

            Assert.True(answer.Status == 200, answer.ToString());
        });
    }

    private static void Empty(HostProcess host)
    {
        if (host.IsRunning)
        {
            host.Kill();
        }

        Directory.Delete(host.Options.DataDirectory, recursive: true);
    }

    private static async Task NotReadyAsync(
        HostGroup group, HostProcess host, string reason) => await group.EventuallyAsync(async () =>
    {
        var ready = await host.Client.ReadyAsync();
        Assert.Equal(503, ready.Status);
        Assert.Contains(reason, ready.Text, StringComparison.Ordinal);
    });

    private static async Task<Dictionary<string, string?>> JournalsAsync(HostProcess host)
    {
        using var status = System.Text.Json.JsonDocument.Parse((await host.Client.AskAsync("/status")).Text);
        return status.RootElement.GetProperty("servers").EnumerateArray().ToDictionary(
            static server => server.GetProperty("id").GetString()!, static server => server.TryGetProperty(
                "journal", out var journal) ? journal.GetString() : null);
    }
}
