using Raft.Tests.Infrastructure;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Actors.Node;

/// <summary>
/// "Each server persists its current term and vote ... before responding to RPCs" (3.8). While the journal hangs, the server
/// still sends responses that need no durable state. If such a response to a later message arrives first, the response under
/// test was withheld, so the tests need no sleeps.
/// </summary>
public sealed class DurabilityTests(ITestOutputHelper output) : ScenarioTest(output)
{
    [Fact]
    public async Task Follower_acknowledges_entries_only_after_they_are_durable()
    {
        var follower = await StartWithLog(WithoutElections(SettingsOf(1, 3)), term: 1, ConfigurationOf(3), 1);
        var leader = ProbeAs(2);
        Send(leader, new Heartbeat(Header(2, 1, term: 5), 1));
        await leader.ExpectMsgAsync<HeartbeatResponse>();

        follower.Journal.Break(JournalFault.Hang);
        Send(leader, new AppendEntries(Header(2, 1, term: 5), 1, 1, 1, Entries(2, 5, 5), LeaderCommit: 2));
        Send(leader, new AppendEntries(Header(2, 1, term: 5), 2, 3, 5, [], LeaderCommit: 2));
        Send(leader, new Heartbeat(Header(2, 1, term: 5), 2));
        Assert.Equal(2, (await leader.ExpectMsgAsync<HeartbeatResponse>()).Sequence);
        var hanging = await StatusOf(follower);
        Assert.Equal((3, 1, 0), (hanging.LastLogIndex, hanging.DurableIndex, hanging.CommitIndex));

        follower.Journal.Heal();
        Assert.Equal((2, true, 3), Parts(await leader.ExpectMsgAsync<AppendEntriesResponse>()));
        await Eventually(
            async () => Assert.Equal((3, 2), ((await StatusOf(follower)).DurableIndex, (await StatusOf(follower)).CommitIndex)));
    }

    /// <summary>
    /// A leader that gets no response keeps retrying. Pending acknowledgements must not accumulate while the follower's disk
    /// hangs.
    /// </summary>
    [Fact]
    public async Task AppendEntries_requests_waiting_for_the_same_write_get_one_acknowledgement()
    {
        var follower = await StartWithLog(WithoutElections(SettingsOf(1, 3)), term: 1, ConfigurationOf(3), 1);
        var leader = ProbeAs(2);
        Send(leader, new Heartbeat(Header(2, 1, term: 5), 1));
        await leader.ExpectMsgAsync<HeartbeatResponse>();

        follower.Journal.Break(JournalFault.Hang);
        Send(leader, new AppendEntries(Header(2, 1, term: 5), 1, 1, 1, Entries(2, 5, 5), LeaderCommit: 1));
        await Eventually(async () => Assert.Equal(3, (await StatusOf(follower)).LastLogIndex));
        for (var sequence = 2; sequence <= 50; sequence++)
        {
            Send(leader, new AppendEntries(Header(2, 1, term: 5), sequence, 1, 1, Entries(2, 5), LeaderCommit: 2));
        }

        // An AppendEntries request that needs another journal write gets a separate acknowledgement.
        Send(leader, new AppendEntries(Header(2, 1, term: 5), 51, 3, 5, Entries(4, 5), LeaderCommit: 2));
        follower.Journal.Heal();
        Assert.Equal((50, true, 3), Parts(await leader.ExpectMsgAsync<AppendEntriesResponse>()));
        Assert.Equal((51, true, 4), Parts(await leader.ExpectMsgAsync<AppendEntriesResponse>()));
    }

    [Fact]
    public async Task Follower_acknowledges_a_new_term_only_after_it_is_durable()
    {
        var follower = await StartWithLog(WithoutElections(SettingsOf(1, 3)), term: 1, ConfigurationOf(3), 1);
        var leader = ProbeAs(2);
        follower.Journal.Break(JournalFault.Hang);
        Send(leader, new Heartbeat(Header(2, 1, term: 5), 1));
        await AssertNoPendingResponse(leader);

        follower.Journal.Heal();
        Assert.Equal(5, (await leader.ExpectMsgAsync<HeartbeatResponse>()).Header.Term);
    }

    [Fact]
    public async Task Candidate_requests_votes_only_after_its_own_vote_is_durable()
    {
        var voter = ProbeAs(2);
        var candidate = await StartWithLog(WithoutStepDown(SettingsOf(1, 2)), term: 1, ConfigurationOf(2), 1);
        var request = await Next<RequestPreVote>(voter);
        candidate.Journal.Break(JournalFault.Hang);
        Grant(voter, request);
        await Eventually(async () => Assert.Equal(RaftRole.Candidate, (await StatusOf(candidate)).Role));
        await AssertNoPendingResponse(voter);

        candidate.Journal.Heal();
        Assert.Equal(2, (await voter.ExpectMsgAsync<RequestVote>()).Header.Term);
    }

    private static bool HasEntry3(AppendEntries append) => !append.Entries.IsEmpty && append.Entries[^1].Index == 3;

    /// <summary>
    /// Asserts that no response is pending: requests a pre-vote, which needs no durable state, and expects its response to
    /// arrive first.
    /// </summary>
    private async Task AssertNoPendingResponse(Probe probe)
    {
        Send(probe, new RequestPreVote(Header(2, 1, term: 99), 0, 0));
        await probe.ExpectMsgAsync<PreVoteResponse>();
    }

    private static (long Sequence, bool Success, long MatchIndex) Parts(AppendEntriesResponse response) =>
        (response.Sequence, response.Success, response.MatchIndex);
}
