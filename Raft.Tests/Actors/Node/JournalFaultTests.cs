using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node;

/// <summary>
/// Tests journals that fail, reject writes or hang. The other servers continue, clients receive accurate outcomes, and the
/// node recovers automatically.
/// </summary>
public sealed class JournalFaultTests(ITestOutputHelper output) : GroupTest(output)
{
    private protected override RaftSettings SettingsOf(int number, int size)
    {
        var settings = base.SettingsOf(number, size);
        return settings with { Journal = settings.Journal with { StallTimeout = TimeSpan.FromMilliseconds(600) } };
    }

    [Theory]
    [InlineData(JournalFault.Fail, "a write failed: the test's disk fails")]
    [InlineData(JournalFault.FailAfterWrite, "a write failed: the test's disk fails after writing")]
    [InlineData(JournalFault.Reject, "a write was rejected: the test's journal rejects")]
    public async Task Leader_that_cannot_write_reports_StorageFailed_and_the_others_elect_a_new_leader(
        JournalFault fault, string reason)
    {
        StartGroup(3);
        var leader = await Leader();
        await Apply(leader, "before");

        // Keep the entry from the followers, so that it cannot be committed and the failed write leaves its outcome unknown.
        Network.Drop(static message => message is AppendEntries { Entries.IsEmpty: false });
        leader.Journal.Break(fault);
        var pending = Send(leader, "open");
        var failure = Assert.IsType<StorageFailed>(await ResponseTo(pending));
        Assert.Equal((reason, RaftOutcome.Unknown), (failure.Reason, failure.Outcome));
        Network.Heal();
        await Eventually(
            async () => Assert.Equal(reason, Assert.IsType<Unavailable>(await Ask<object>(leader, new GetStatus())).Reason));

        var newLeader = await LeaderAmong([.. Servers.Where(server => server != leader)]);
        await Apply(newLeader, "after");
        leader.Journal.Heal();
        await AssertResponsesMatchState([pending]);
        Assert.Equal(["before", "after"], leader.Applied[..2].AsEnumerable());
    }

    [Theory]
    [InlineData(JournalFault.Fail)]
    [InlineData(JournalFault.FailAfterWrite)]
    [InlineData(JournalFault.Reject)]
    [InlineData(JournalFault.Hang)]
    public async Task Follower_that_cannot_write_does_not_block_commits_and_later_catches_up(JournalFault fault)
    {
        StartGroup(3);
        var leader = await Leader();
        var follower = Servers.First(server => server != leader);
        follower.Journal.Break(fault);
        string[] commands = [.. Enumerable.Range(0, 50).Select(static number => $"c{number}")];
        foreach (var command in commands)
        {
            await Apply(leader, command);
        }

        Assert.Empty(follower.Applied);
        follower.Journal.Heal();
        await AwaitAllApplied(commands);
    }

    [Fact]
    public async Task Server_with_a_hung_journal_neither_grants_votes_nor_starts_an_election()
    {
        var server = await StartWithoutPeers(SettingsOf(1, 3), 3);
        await Eventually(
            async () => Assert.True(Assert.IsType<RaftStatus>(await Ask<object>(server, new GetStatus())).DurableIndex > 0));
        server.Journal.Break(JournalFault.Hang);
        var voter = CreateTestProbe();
        TellNode(
            server,
            new RequestVote(Header(2, 1, 50), 1, 1, LeadershipTransfer: false),
            voter);

        // The vote is being written. Once the write exceeds the stall timeout, the server treats its journal as stalled.
        var preVotes = CreateTestProbe();
        await Eventually(async () =>
        {
            TellNode(
                server,
                new RequestPreVote(Header(2, 1, 1000), 1, 1),
                preVotes);
            Assert.False((await preVotes.ExpectMsgAsync<PreVoteResponse>()).Granted);
        });
        Network.Records = static message => message is RequestPreVote or RequestVote;
        var polls = 0;
        await Eventually(async () =>
        {
            // The election timer has fired by now, but the server requests no votes while its journal hangs.
            Assert.Equal(RaftRole.Follower, (await StatusOf(server)).Role);
            Assert.True(++polls > 10);
        });
        Assert.Empty(Network.Delivered);
        Assert.Empty(voter.Messages);

        server.Journal.Heal();
        Assert.True((await voter.ExpectMsgAsync<VoteResponse>()).Granted);
        await Eventually(() =>
        {
            Assert.NotEmpty(Network.Delivered);
            return Task.CompletedTask;
        });
    }

    [Fact]
    public async Task Restart_backoff_grows_up_to_its_maximum()
    {
        var server = StartServer(
            SettingsOf(1, 1) with
            {
                RestartMinBackoff = TimeSpan.FromMilliseconds(50),
                RestartMaxBackoff = TimeSpan.FromMilliseconds(400),
            });
        await Leader();
        server.Journal.OnRead = static _ => throw new IOException("the test's disk cannot be read");
        server.Journal.Break(JournalFault.Fail);
        await ResponseTo(Send(server, "x"));
        await Eventually(() =>
        {
            Assert.True(server.Journal.Reads.Length >= 8, $"{server.Journal.Reads.Length} incarnations");
            return Task.CompletedTask;
        });

        // A delay may be longer on a busy machine, but is never shorter than the backoff minus 20% and the clock's
        // resolution.
        var reads = server.Journal.Reads;
        double[] backoffs = [50, 100, 200, 400, 400, 400];
        for (var incarnation = 1; incarnation <= backoffs.Length; incarnation++)
        {
            Assert.True(
                (reads[incarnation + 1] - reads[incarnation]).TotalMilliseconds >= (backoffs[incarnation - 1] * 0.8) - 20
                    || incarnation == 1,
                string.Join(' ', reads));
        }

        server.Journal.OnRead = null;
        server.Journal.Heal();
        await Apply(await Leader(), "a");
    }
}
