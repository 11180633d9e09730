using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node.Consensus.Membership;

/// <summary>Tests bootstrapping a group by message (hashicorp/raft's TestRaft_LiveBootstrap).</summary>
public sealed class BootstrapTests(ITestOutputHelper output) : MembershipTest(output)
{
    [Fact]
    public async Task Bootstrapping_one_server_creates_the_group_and_a_second_bootstrap_is_rejected()
    {
        for (var number = 1; number <= 3; number++)
        {
            await StartEmptyAndWait(number);
        }

        var bootstrap = new Bootstrap(ConfigurationOf(3));
        Assert.Equal(1, (await Ask<ConfigurationChanged>(this[1], bootstrap)).Index);
        await Apply(await Leader(), "a");
        await AwaitAllApplied("a");
        foreach (var server in Servers)
        {
            Assert.Contains("already has state", ReasonOf(await Ask<object>(server, bootstrap)), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Several_servers_may_bootstrap_the_same_configuration()
    {
        for (var number = 1; number <= 3; number++)
        {
            await StartEmptyAndWait(number);
        }

        // A server may already have joined the group through another server before it handles its own request.
        var requests = Servers.Select(server => Send(server, string.Empty, new Bootstrap(ConfigurationOf(3)))).ToArray();
        var responses = await Task.WhenAll(requests.Select(ResponseTo));
        Assert.Contains(responses, static response => response is ConfigurationChanged { Index: 1 });
        Assert.All(
            responses.Where(static response => response is not ConfigurationChanged),
            static response => Assert.Contains("already has state", ReasonOf(response), StringComparison.Ordinal));
        await Apply(await Leader(), "a");
        await AwaitAllApplied("a");
    }

    [Fact]
    public async Task Server_rejects_a_bootstrap_configuration_in_which_it_is_not_a_voter()
    {
        var server = await StartEmptyAndWait(1);
        var configuration = new Configuration(
            [new Server(Id(1), AddressOf(1), Suffrage.Nonvoter), new Server(Id(2), AddressOf(2))]);
        Assert.Contains(
            "is not a voter in it", ReasonOf(await Ask<object>(server, new Bootstrap(configuration))), StringComparison.Ordinal);
        Assert.Contains(
            "is not a voter in it", ReasonOf(await Ask<object>(server, new Bootstrap(Configuration.Empty))),
            StringComparison.Ordinal);
        Assert.Equal((0, true), ((await ConfigurationAt(server)).Index, (await ConfigurationAt(server)).Configuration.IsEmpty));
    }

    [Fact]
    public async Task Journal_failure_during_bootstrap_has_an_unknown_outcome()
    {
        var server = await StartEmptyAndWait(1);
        server.Journal.Break(JournalFault.Fail);
        var failed = Assert.IsType<StorageFailed>(await Ask<object>(server, new Bootstrap(ConfigurationOf(1))));
        Assert.Equal(RaftOutcome.Unknown, failed.Outcome);
        server.Journal.Heal();
    }

    [Fact]
    public async Task Bootstrap_vote_is_permanent_and_only_its_coordinator_may_bootstrap()
    {
        for (var number = 1; number <= 4; number++)
        {
            await StartEmptyAndWait(number);
        }

        var configuration = ConfigurationOf(3);
        for (var number = 1; number <= 3; number++)
        {
            Assert.Equal(
                Id(1),
                (await Ask<DiscoveryVoteGranted>(this[number], new DiscoveryVoteRequest(Id(1), configuration))).Coordinator);
            Assert.IsType<DiscoveryVoteGranted>(await Ask<object>(this[number], new DiscoveryVoteRequest(Id(1), configuration)));
        }

        // An overlapping configuration cannot be bootstrapped, even after a shared server restarts.
        var other = new Configuration([.. new[] { 2, 3, 4 }.Select(number => new Server(Id(number), AddressOf(number)))]);
        Assert.IsType<DiscoveryVoteGranted>(await Ask<object>(this[4], new DiscoveryVoteRequest(Id(2), other)));
        await StopAsync(this[2]);
        await StartEmptyAndWait(2);
        Assert.Contains(
            "already cast its bootstrap vote for n1",
            ReasonOf(await Ask<object>(this[2], new DiscoveryVoteRequest(Id(2), other))),
            StringComparison.Ordinal);
        Assert.Contains(
            "already cast its bootstrap vote for n1", ReasonOf(await Ask<object>(this[2], new Bootstrap(other))),
            StringComparison.Ordinal);
        Assert.Contains(
            "is not a voter in it",
            ReasonOf(await Ask<object>(this[4], new DiscoveryVoteRequest(Id(1), configuration))),
            StringComparison.Ordinal);

        // The coordinator can still bootstrap after a restart.
        await StopAsync(this[1]);
        await StartEmptyAndWait(1);
        Assert.Equal(1, (await Ask<ConfigurationChanged>(this[1], new Bootstrap(configuration))).Index);
        await StopAsync(this[4]);
        await Apply(await Leader(), "a");
        await AwaitAllApplied("a");
        Assert.Contains(
            "already has state",
            ReasonOf(await Ask<object>(this[2], new DiscoveryVoteRequest(Id(1), configuration))),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task Bootstrap_vote_is_granted_only_once_it_is_durable()
    {
        var server = await StartEmptyAndWait(1);
        server.Journal.Break(JournalFault.Hang);
        var bootstrapVote = Send(server, "pledge", new DiscoveryVoteRequest(Id(1), ConfigurationOf(3)));
        await Eventually(async () => Assert.Equal(Id(1), (await StatusOf(server)).VotedFor));
        Assert.Empty(bootstrapVote.Responses);
        server.Journal.Heal();
        Assert.IsType<DiscoveryVoteGranted>(await ResponseTo(bootstrapVote));
    }

    [Fact]
    public async Task Survivor_prevents_a_bootstrap_after_a_restart_unless_it_takes_part()
    {
        var server = await StartEmptyAndWait(1);
        server.Supervisor.Tell(new SurvivorDiscovered(Id(4)));
        server.Supervisor.Tell(new SurvivorDiscovered(Id(2)));
        await Ask<DiscoveryVoteGranted>(server, new DiscoveryVoteRequest(Id(1), ConfigurationOf(4)));

        await StopAsync(server);
        server = await StartEmptyAndWait(1);

        var refusal = ReasonOf(await Ask<object>(server, new DiscoveryVoteRequest(Id(1), ConfigurationOf(3))));
        Assert.Contains("server n4 has its data", refusal, StringComparison.Ordinal);
    }

    /// <summary>Starts a server and waits until it has recovered from its empty journal.</summary>
    private async Task<TestServer> StartEmptyAndWait(int number)
    {
        var server = StartEmpty(number);
        await Eventually(async () => Assert.IsType<RaftStatus>(await Ask<object>(server, new GetStatus())));
        return server;
    }
}
