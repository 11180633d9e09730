namespace Raft.Tests.Processes;

/// <summary>Tests servers that restart on other ports.</summary>
[Collection(ProcessGroup.Name)]
[Trait("Category", ProcessGroup.Category)]
public sealed class MembershipTests(ITestOutputHelper output)
{
    [Fact]
    public async Task Rolling_restart_of_five_servers_on_new_ports_transfers_leadership_and_loses_no_write()
    {
        using var group = new HostGroup(output, size: 5);
        await group.StartAsync();
        await using var load = new WriteLoad(group.Hosts, writers: 4, listers: 0, isHeavy: true);
        await load.ProgressAsync(group, 50);

        // Restart the leader last, so that leadership is not transferred to a server that has yet to restart.
        var leader = await group.LeaderAsync();
        var gaps = new List<TimeSpan>();
        foreach (var host in group.Hosts.Where(host => host != leader).Append(leader))
        {
            load.ResetGaps();
            var wasLeader = (await host.Client.StatusAsync())!.Role == "leader";
            Assert.Equal(0, await host.TerminateAsync());
            await load.ProgressAsync(group, 20);
            gaps.Add(load.LongestGap());

            if (wasLeader)
            {
                // Leadership was transferred, so no server waited for an election timeout.
                Assert.Contains(
                    group.Hosts,
                    successor => successor.Output.Contains(
                        $"started an election: {host.Id} is transferring leadership to it", StringComparison.Ordinal));
            }

            var port = HostGroup.FreePorts(1)[0];
            var number = int.Parse(host.Id[1..], System.Globalization.CultureInfo.InvariantCulture);
            host.Reconfigure(HostGroup.JoiningConfiguration(number, port, host.Options.Http.ToString().TrimEnd('/')));
            host.Start();
            var other = group.Hosts.First(candidate => candidate != host);
            await group.EventuallyAsync(async () =>
            {
                var moved = await other.Client.AdministerAsync(HttpMethod.Put, $"/members/{host.Id}?address=127.0.0.1:{port}");
                Assert.True(moved.Status == 200, moved.ToString());
                Assert.NotNull((await host.Client.StatusAsync())?.Leader);
            });
            group.Log(
                $"{host.Id} restarted{(wasLeader ? ", which led" : string.Empty)}: longest gap "
                    + $"{load.LongestGap().TotalMilliseconds:0} ms overall, {gaps[^1].TotalMilliseconds:0} ms during the "
                    + "shutdown");
        }

        await load.ProgressAsync(group);
        await load.PauseAsync();
        load.Check(await group.ConvergedAsync(load.LastIndex));
        group.Log(load.ToString());

        group.Log($"responses with an unknown outcome: {string.Join("; ", load.UnknownOutcomeResponses)}");

        // Assert the median gap between writes, because the longest one may be a client waiting out its own timeout on a
        // stopped host. With few cores, a starting host also takes CPU time from the others. That says nothing about the
        // group, so the gaps during startup are only logged.
        Assert.True(gaps.Order().ElementAt(2) < TimeSpan.FromMilliseconds(300), $"the gaps were {string.Join(", ", gaps)}");
    }

    /// <summary>
    /// The group's configuration still holds the server's old address. Only the leader can change it, so the group must work
    /// before an operator requests that change.
    /// </summary>
    [Fact]
    public async Task Server_restarted_on_another_port_is_elected_and_accepts_writes_through_a_follower()
    {
        using var group = new HostGroup(output);
        await group.StartAsync();
        var leader = await group.LeaderAsync();
        var others = group.Hosts.Where(host => host != leader).ToArray();
        var (moved, follower) = (others[0], others[1]);

        // Converge first: a server without the last entry would not be elected, and the server that has the entry could not
        // reach it at its new address (docs/operations/maintenance.md). The first consistency check appends entries too.
        await group.ConvergedAsync((await leader.Client.PutAsync("first", "value")).Index);
        await group.EventuallyAsync(() =>
        {
            Assert.Contains("n1, n2, n3 were equal at ", leader.Output, StringComparison.Ordinal);
            return Task.CompletedTask;
        });
        await group.ConvergedAsync((await leader.Client.PutAsync("before", "value")).Index);
        moved.Kill();
        var number = int.Parse(moved.Id[1..], System.Globalization.CultureInfo.InvariantCulture);
        moved.Reconfigure(
            HostGroup.JoiningConfiguration(number, HostGroup.FreePorts(1)[0], moved.Options.Http.ToString().TrimEnd('/')));
        moved.Start();
        await group.EventuallyAsync(async () => Assert.NotNull(await moved.Client.StatusAsync()));
        leader.Kill();
        Assert.Same(moved, await group.LeaderAsync(others));
        Assert.NotEqual(0, (await follower.Client.PutAsync("key", "value")).Index);
    }
}
