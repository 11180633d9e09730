using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node.Consensus.Elections;

/// <summary>Tests the rules for granting votes (dissertation 3.4, 3.6.1 and 4.2.1).</summary>
public sealed class ElectionScenarioTests(ITestOutputHelper output) : ScenarioTest(output)
{
    /// <summary>"The voter denies its vote if its own log is more up-to-date than that of the candidate" (3.6.1).</summary>
    [Theory]
    [InlineData(3, 2, false)] // same last term, shorter log
    [InlineData(2, 100, false)] // longer log, older last term
    [InlineData(3, 3, true)]
    [InlineData(3, 4, true)]
    [InlineData(4, 1, true)]
    public async Task Vote_is_granted_only_if_the_candidates_log_is_at_least_as_up_to_date(
        long lastTerm, long lastIndex, bool granted)
    {
        await StartWithLog(WithoutElections(SettingsOf(1, 3)), term: 3, ConfigurationOf(3), 1, 3, 3);
        var candidate = ProbeAs(2);
        Assert.Equal(granted, (await AskPreVote(candidate, 2, term: 5, lastIndex, lastTerm)).Granted);
        var response = await AskVote(candidate, 2, term: 5, lastIndex, lastTerm);
        Assert.Equal((granted, 5), (response.Granted, response.Header.Term));
    }

    [Fact]
    public async Task Vote_from_an_earlier_term_is_not_counted()
    {
        var voter = ProbeAs(2);
        var candidate = await StartWithLog(WithoutStepDown(SettingsOf(1, 3)), term: 5, ConfigurationOf(3), 1);
        Grant(voter, await Next<RequestPreVote>(voter));
        var request = await Next<RequestVote>(voter);

        // The rejection follows on the same route. If the stale vote counted, the server would lead before it arrives.
        Grant(voter, request with { Header = request.Header with { Term = 5 } });
        voter.Reply(new VoteResponse(Header(2, 1, 7), Granted: false));

        await Eventually(async () => Assert.True((await StatusOf(candidate)) is { Term: 7 } or { Role: RaftRole.Leader }));
        Assert.Equal(1, (await StatusOf(candidate)).LastLogIndex);
    }

    /// <summary>Servers vote "at most once" in a term, and the vote is kept "on stable storage" (3.4 and 3.8).</summary>
    [Fact]
    public async Task Vote_survives_a_restart()
    {
        var settings = WithoutElections(SettingsOf(1, 3));
        var voter = await StartWithLog(settings, term: 1, ConfigurationOf(3), 1);
        Assert.True((await AskVote(ProbeAs(2), 2, term: 5)).Granted);

        await StopAsync(voter);
        StartServer(settings);
        await Eventually(
            async () => Assert.Equal(Id(2), Assert.IsType<RaftStatus>(await Ask<object>(this[1], new GetStatus())).VotedFor));
        Assert.False((await AskVote(ProbeAs(3), 3, term: 5)).Granted);
        Assert.True(
            (await AskVote(ProbeAs(2), 2, term: 5)).Granted,
            "the same candidate may retry, because the response may have been lost");
        Assert.True((await AskVote(ProbeAs(3), 3, term: 6)).Granted);
    }

    [Fact]
    public async Task Term_does_not_decrease_across_a_restart()
    {
        var settings = WithoutElections(SettingsOf(1, 3));
        var voter = await StartWithLog(settings, term: 1, ConfigurationOf(3), 1);
        Assert.False((await AskVote(ProbeAs(2), 2, term: 7, lastIndex: 0, lastTerm: 0)).Granted);
        await Eventually(async () => Assert.Equal(7, (await StatusOf(voter)).Term));

        // A rejection is sent without waiting for the disk. A granted vote is written after the term, so it proves that the
        // term is durable.
        Assert.True((await AskVote(ProbeAs(2), 2, term: 7)).Granted);
        await StopAsync(voter);
        StartServer(settings);
        await Eventually(
            async () => Assert.Equal(7, Assert.IsType<RaftStatus>(await Ask<object>(this[1], new GetStatus())).Term));
        var late = await AskVote(ProbeAs(3), 3, term: 6);
        Assert.Equal((false, 7), (late.Granted, late.Header.Term));
    }

    /// <summary>A server that is in contact with a leader does not help a candidate to depose it (4.2.3).</summary>
    [Fact]
    public async Task Follower_with_a_live_leader_rejects_votes_and_keeps_its_term()
    {
        await StartWithLog(WithoutElections(SettingsOf(1, 3)), term: 1, ConfigurationOf(3), 1);
        var leader = ProbeAs(2);
        Send(leader, new Heartbeat(Header(2, 1, term: 2), 1));
        await Next<HeartbeatResponse>(leader);
        Assert.False((await AskPreVote(ProbeAs(3), 3, term: 3)).Granted);
        Assert.False((await AskVote(ProbeAs(3), 3, term: 3)).Granted);
        Assert.Equal(2, (await StatusOf(this[1])).Term);
    }

    private static Configuration WithNonvoter(int number) => new(
        [.. ConfigurationOf(3).Servers.Select(
            server => server.Id == Id(number) ? server with { Suffrage = Suffrage.Nonvoter } : server)]);

    private async Task<PreVoteResponse> AskPreVote(
        Probe candidate, int number, long term, long lastIndex = 100, long lastTerm = 100)
    {
        Send(candidate, new RequestPreVote(Header(number, 1, term), lastIndex, lastTerm));
        return await Next<PreVoteResponse>(candidate);
    }

    private async Task<VoteResponse> AskVote(
        Probe candidate, int number, long term, long lastIndex = 100, long lastTerm = 100)
    {
        Send(candidate, new RequestVote(Header(number, 1, term), lastIndex, lastTerm, LeadershipTransfer: false));
        return await Next<VoteResponse>(candidate);
    }
}
