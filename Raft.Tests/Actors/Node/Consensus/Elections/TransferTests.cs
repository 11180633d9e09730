using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node.Consensus.Elections;

/// <summary>
/// Tests leadership transfer (dissertation 3.10; hashicorp/raft's TestRaft_LeadershipTransfer and the tests after it).
/// </summary>
public sealed class TransferTests(ITestOutputHelper output) : MembershipTest(output)
{
    [Theory]
    [InlineData(3)]
    [InlineData(7)]
    public async Task Transfer_makes_the_target_the_leader_of_the_next_term(int size)
    {
        StartGroup(size);
        var leader = await Leader();
        var term = (await StatusOf(leader)).Term;
        var next = Servers.Last(server => server != leader);
        await Eventually(async () => Assert.Equal(leader.Id, (await StatusOf(next)).LeaderId));
        var moved = Assert.IsType<LeadershipTransferred>(await Ask<object>(leader, new TransferLeadership(next.Id)));
        Assert.Equal((next.Id, term + 1), (moved.LeaderId, moved.Term));
        await Apply(await LeaderAmong(next), "a");
    }

    [Fact]
    public async Task Transfer_without_a_target_chooses_the_server_with_the_longest_log()
    {
        StartGroup(3);
        var leader = await Leader();
        var behind = Servers.First(server => server != leader);
        var ahead = Servers.Last(server => server != leader);
        Network.Drop(message => message is AppendEntries && message.Header.To == behind.Id);
        await Apply(leader, "a");
        var moved = Assert.IsType<LeadershipTransferred>(await Ask<object>(leader, new TransferLeadership()));
        Assert.Equal(ahead.Id, moved.LeaderId);
    }

    [Fact]
    public async Task Transfer_to_the_leader_a_non_member_or_a_nonvoter_is_rejected()
    {
        StartGroup(3);
        var leader = await Leader();
        var nonvoter = Other(leader);
        await Change(new DemoteVoter(nonvoter.Id));
        Assert.Contains("is already the leader", await Failure(leader.Id.Value), StringComparison.Ordinal);
        Assert.Contains("n7 is not a member", await Failure("n7"), StringComparison.Ordinal);
        Assert.Contains("is not a voter", await Failure(nonvoter.Id.Value), StringComparison.Ordinal);
        await Eventually(async () => Assert.Equal(
            leader.Id, Assert.IsType<NotLeader>(await Ask<object>(nonvoter, new TransferLeadership())).LeaderId));

        // A transfer without a target does not choose a nonvoter either.
        await Change(new RemoveServer(Other(leader, nonvoter).Id));
        var noTarget = Assert.IsType<LeadershipTransferFailed>(await Ask<object>(leader, new TransferLeadership()));
        Assert.Equal((RaftOutcome.NotDone, "no other voter has responded recently"), (noTarget.Outcome, noTarget.Reason));

        async Task<string> Failure(string to) =>
            Assert.IsType<LeadershipTransferFailed>(
                await Ask<object>(leader, new TransferLeadership(new Raft.ServerId(to)))).Reason;
    }

    [Fact]
    public async Task Leader_rejects_commands_during_a_transfer_and_resumes_after_it_times_out()
    {
        StartGroup(3);
        var leader = await Leader();
        var term = (await StatusOf(leader)).Term;
        var behind = Other(leader);
        Network.Drop(message => message is AppendEntries { Entries.IsEmpty: false } && message.Header.To == behind.Id);
        await Apply(leader, "a");
        var transfer = Send(leader, string.Empty, new TransferLeadership(behind.Id));
        foreach (var request in new IRaftRequest[]
        {
            new Apply(Bytes("x")), new ApplyBarrier(), new TransferLeadership(), new AddNonvoter(Id(7), AddressOf(7)),
        })
        {
            Assert.IsType<LeadershipTransferInProgress>(await Ask<object>(leader, request));
        }

        Assert.IsType<ReadResult>(await Ask<object>(leader, new Read(Bytes("all"))));
        var failed = Assert.IsType<LeadershipTransferFailed>(await ResponseTo(transfer));
        Assert.Equal(RaftOutcome.NotDone, failed.Outcome);
        Assert.Contains("did not catch up in time", failed.Reason, StringComparison.Ordinal);
        await Apply(leader, "b");
        Assert.Equal(term, (await StatusOf(leader)).Term);
    }

    [Fact]
    public async Task Transfer_has_an_unknown_outcome_if_TimeoutNow_is_lost()
    {
        StartGroup(3);
        var leader = await Leader();
        var next = Other(leader);
        await Apply(leader, "a");
        Network.Drop(static message => message is TimeoutNow);
        await Eventually(async () => Assert.Equal(
            (await StatusOf(leader)).LastLogIndex,
            (await StatusOf(leader)).Followers.Single(follower => follower.ServerId == next.Id).MatchIndex));
        Assert.Equal(
            RaftOutcome.Unknown,
            Assert.IsType<LeadershipTransferFailed>(await Ask<object>(leader, new TransferLeadership(next.Id))).Outcome);
        await Apply(leader, "b");
    }

    [Fact]
    public async Task TimeoutNow_is_ignored_unless_it_is_from_the_current_leader_in_the_current_term()
    {
        StartGroup(3);
        var leader = await Leader();
        var follower = Other(leader);
        await Eventually(async () => Assert.Equal(leader.Id, (await StatusOf(follower)).LeaderId));
        var term = (await StatusOf(leader)).Term;
        var third = Other(leader, follower);
        foreach (var header in new[]
        {
            await HeaderTo(follower, third.Id, term),
            await HeaderTo(follower, leader.Id, term - 1),
            await HeaderTo(follower, leader.Id, term + 1),
            await HeaderTo(follower, Id(7), term),
        })
        {
            TellNode(follower, new TimeoutNow(header), TestActor);
        }

        Assert.Equal(term, (await StatusOf(follower)).Term);
        Assert.Equal(RaftRole.Leader, (await StatusOf(leader)).Role);
    }

    /// <summary>
    /// When a leader shuts down gracefully, no follower has to wait for its election timeout, so none requests a pre-vote.
    /// </summary>
    [Fact]
    public async Task Leader_transfers_leadership_before_it_shuts_down()
    {
        StartGroup(3);
        var leader = await Leader();
        await Apply(leader, "a");
        await Eventually(
            async () => Assert.All((await StatusOf(leader)).Followers, static follower => Assert.NotNull(follower.LastContact)));
        // Ignore pre-vote requests with an empty log: they are only warm-up requests from the new leader's followers.
        Network.Records = static message => message is TimeoutNow or RequestPreVote { LastLogIndex: > 0 };
        Assert.IsType<ShutdownComplete>(await Ask<object>(leader, new Shutdown()));
        await AwaitServerTerminated(leader);
        await Apply(await LeaderAmong([.. Servers]), "b");
        Assert.IsType<TimeoutNow>(Network.Delivered[0]);
        Assert.DoesNotContain(Network.Delivered, static message => message is RequestPreVote);
    }

    [Fact]
    public async Task Leader_that_removes_itself_transfers_leadership()
    {
        StartGroup(3);
        Network.Records = static message => message is TimeoutNow or RequestPreVote;
        var leader = await Leader();
        await Apply(leader, "a");
        await Eventually(
            async () => Assert.All((await StatusOf(leader)).Followers, static follower => Assert.NotNull(follower.LastContact)));
        await Change(new RemoveServer(leader.Id));
        await Apply(await LeaderAmong([.. Servers.Where(server => server != leader)]), "b");
        Assert.Contains(Network.Delivered, static message => message is TimeoutNow);
    }
}
