namespace Raft.Tests.Processes;

/// <summary>Tests a group whose hosts use different transports, and switch to the other transport one at a time.</summary>
[Collection(ProcessGroup.Name)]
[Trait("Category", ProcessGroup.Category)]
public sealed class TransportChangeTests(ITestOutputHelper output)
{
    [Fact]
    public async Task Mixed_group_switches_transports_under_load_with_an_election_only_when_the_leader_restarts()
    {
        using var group = new HostGroup(
            output, static options => With(options, options.Id == "n3" ? "dot-netty" : "sockets"));
        await group.StartAsync();
        await using var load = new WriteLoad(group.Hosts, writers: 2, listers: 1);
        await AssertServesAsync("2 sockets, 1 dot-netty");
        foreach (var host in group.Hosts)
        {
            var (wasLeader, before) = (await group.LeaderAsync() == host, await TermAsync());
            Assert.Equal(0, await host.TerminateAsync());
            host.Reconfigure(With(host.Options, host.Id == "n3" ? "sockets" : "dot-netty").Configuration);
            host.Start();
            await AssertServesAsync($"{host.Id} switched its transport");
            Assert.Equal(before + (wasLeader ? 1 : 0), await TermAsync());
        }

        await load.PauseAsync();
        load.Check(await group.ConvergedAsync(load.LastIndex));
        await load.CheckListsAsync(group);

        async Task<long> TermAsync()
        {
            var views = await Task.WhenAll(group.Hosts.Select(static host => host.Client.StatusAsync()));
            return Assert.Single(views.Select(static view => view!.Term).Distinct());
        }

        async Task AssertServesAsync(string stage)
        {
            await group.LeaderAsync();
            await load.ProgressAsync(group, writes: 50);
            await load.PauseAsync();
            await group.ConvergedAsync(load.LastIndex);
            load.Resume();
            group.Log($"{stage}, term {await TermAsync()}: {load}");
        }
    }

    private static HostOptions With(HostOptions options, string transport) =>
        options with { Configuration = $"{options.Configuration}raft.remoting.transport = {transport}\n" };
}
