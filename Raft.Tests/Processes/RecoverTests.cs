using System.Text.Json;

namespace Raft.Tests.Processes;

/// <summary>Tests recovery from the last surviving server after a majority is permanently lost.</summary>
[Collection(ProcessGroup.RestartCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class RecoverTests(ITestOutputHelper output)
{
    [Fact]
    public async Task Group_recovered_from_its_last_server_adds_two_new_ones_and_keeps_all_acknowledged_writes()
    {
        using var group = new HostGroup(output, size: 5, members: 3);
        await group.StartAsync();
        await using var load = new WriteLoad([.. group.Hosts.Take(3)]);
        await load.ProgressAsync(group, 50);
        await load.PauseAsync();
        var written = await group.ConvergedAsync(load.LastIndex, "", [.. group.Hosts.Take(3)]);
        load.Check(written);
        var (survivor, lost) = (group["n3"], new[] { group["n1"], group["n2"] });
        Assert.Contains(
            "is running server n3 of group kv", Run(group, survivor, 1, "offline", "inspect"), StringComparison.Ordinal);
        foreach (var host in lost)
        {
            host.Kill();
            Directory.Delete(host.Options.Directory, recursive: true);
        }

        var committed = (await survivor.Client.StatusAsync())!.CommitIndex;
        Assert.Equal(0, await survivor.TerminateAsync());
        var before = JsonDocument.Parse(Run(group, survivor, 0, "offline", "inspect", "--json", "--last", "5")).RootElement;
        Assert.Empty(before.GetProperty("problems").EnumerateArray());
        Assert.True(before.GetProperty("lastIndex").GetInt64() >= committed);
        Assert.Equal(5, before.GetProperty("entries").GetArrayLength());

        Assert.Contains(
            "add --yes", Run(group, survivor, 1, "offline", "recover", "--servers", Server(group, survivor)),
            StringComparison.Ordinal);
        Run(group, survivor, 0, "offline", "recover", "--servers", Server(group, survivor), "--yes");
        survivor.Start();
        await group.LeaderAsync(survivor);
        var recovered = await group.ConvergedAsync(load.LastIndex, "", survivor);
        load.Check(written);
        Assert.Equal(written.Keys.Keys, recovered.Keys.Keys);
        Assert.True(recovered.Keys.Values.Min() > written.Keys.Values.Max());
        Assert.Equal(KnownOutcome.Done, (await survivor.Client.PutAsync("after", "the loss")).Outcome);
        // Add two empty servers, which belong to no group until the leader contacts them.
        HostProcess[] fresh = [group["n4"], group["n5"]];
        foreach (var host in fresh)
        {
            host.Start();

            // The leader refuses to add a server that does not respond within five seconds, and startup can take longer on a
            // busy machine.
            await group.EventuallyAsync(async () => Assert.NotNull(await host.Client.StatusAsync()));
            var added = await survivor.Client.AdministerAsync(
                HttpMethod.Put, $"/members/{host.Id}?address={Server(group, host).Split('@')[1]}");
            Assert.True(added.Status == 200, added.ToString());
        }

        var response = await fresh[0].Client.PutAsync("after", "all");
        Assert.Equal(KnownOutcome.Done, response.Outcome);
        var state = await group.ConvergedAsync(response.Index, "", [survivor, .. fresh]);
        Assert.All(recovered.Keys, key => Assert.Equal(key.Value, state.Keys[key.Key]));
        await survivor.TerminateAsync();
        var after = JsonDocument.Parse(Run(group, survivor, 0, "offline", "inspect", "--json")).RootElement;
        Assert.Equal(6, after.GetProperty("configurations").GetArrayLength());
    }

    [Fact]
    public async Task Recovery_is_refused_while_the_former_members_have_a_leader_or_a_quorum()
    {
        using var group = new HostGroup(output, size: 3, members: 3);
        await group.StartAsync();
        var (stopped, second, third) = (group["n1"], group["n2"], group["n3"]);
        string[] recover = ["offline", "recover", "--servers", Server(group, stopped), "--yes"];
        await group.ConvergedAsync((await stopped.Client.PutAsync("before", "all")).Index, "", [.. group.Hosts]);
        await stopped.TerminateAsync();
        await group.LeaderAsync(second, third);
        var meanwhile = await second.Client.PutAsync("meanwhile", "two");

        Assert.Contains("its former members have a leader", Run(group, stopped, 1, recover), StringComparison.Ordinal);
        third.Kill();
        Assert.Matches("have a leader|has a quorum with n2", Run(group, stopped, 1, recover));

        stopped.Start();
        var state = await group.ConvergedAsync(meanwhile.Index, "", stopped, second);
        Assert.Contains("meanwhile", state.Keys.Keys);
    }

    private static string Server(HostGroup group, HostProcess host)
    {
        var address = group.AddressOf(host);
        return $"{host.Id}@{address.Host}:{address.Port}";
    }

    /// <summary>
    /// Runs a Raft.Host command with a server's configuration, checks the exit code, and returns the output.
    /// </summary>
    private static string Run(HostGroup group, HostProcess host, int exitCode, params string[] command)
    {
        var (code, text) = host.Run([.. command, "--config", "node.conf"]);
        group.Log($"{string.Join(' ', command)} on {host.Id}: {code}\n{text}");
        Assert.Equal(exitCode, code);
        return text;
    }
}
