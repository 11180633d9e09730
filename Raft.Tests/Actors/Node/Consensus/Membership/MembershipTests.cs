using Akka.Event;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node.Consensus.Membership;

/// <summary>
/// Tests adding, moving, demoting and removing servers (hashicorp/raft's TestRaft_JoinNode and the tests after it).
/// </summary>
public sealed class MembershipTests(ITestOutputHelper output) : MembershipTest(output)
{
    [Fact]
    public async Task Added_server_catches_up_and_votes()
    {
        await StartFirst();
        await Apply(await Leader(), "a");
        StartEmpty(2);
        var changed = await Change(new AddVoter(Id(2), AddressOf(2)));
        Assert.Equal([Id(1), Id(2)], changed.Configuration.Voters.AsEnumerable());
        await AwaitCommittedMembers("n1 n2");
        Assert.Equal(["a"], (await AwaitConvergence())[..1]);
        StartEmpty(3);
        await Change(new AddVoter(Id(3), AddressOf(3)));

        // The added servers' votes count: the two of them elect a leader without the first server.
        await StopAsync(this[1]);
        await Apply(await LeaderAmong(this[2], this[3]), "b");
    }

    [Fact]
    public async Task Removed_follower_learns_of_its_removal_and_does_not_disrupt_the_group()
    {
        StartGroup(3);
        var leader = await Leader();
        var removed = Other(leader);
        var term = (await StatusOf(leader)).Term;
        await ExpectLogLines<Warning>(
            1, $"/{removed.Id} was removed from its group by entry ", () => Change(new RemoveServer(removed.Id)));
        await AwaitCommittedMembers(
            string.Join(' ', Servers.Where(server => server != removed).Select(static server => server.Id)));
        await Eventually(async () => Assert.True((await StatusOf(removed)).LeaderId.IsNone));
        await Eventually(
            async () => Assert.True((await StatusOf(removed)).LastLeaderContact > removed.Settings.ElectionTimeout * 4));
        Assert.Equal((RaftRole.Leader, term), ((await StatusOf(leader)).Role, (await StatusOf(leader)).Term));
        Assert.Equal((RaftRole.Follower, term), ((await StatusOf(removed)).Role, (await StatusOf(removed)).Term));

        // The removed server rejects a client's command with the reason, so the client can try another server.
        var response = Assert.IsType<Unavailable>(await Ask<object>(removed, new Apply(Bytes("a"))));
        Assert.Contains($"server {removed.Id} is not in the group's configuration", response.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1500)]
    public async Task Server_that_was_added_again_does_not_warn_of_its_earlier_removal(int commandsBetween)
    {
        StartGroup(3);
        var leader = await Leader();
        await Apply(leader, "a");
        await AwaitConvergence();
        var absent = Other(leader);
        await StopAsync(absent);
        await Change(new RemoveServer(absent.Id));
        await AskConcurrently<Applied>(leader, Enumerable.Range(0, commandsBetween).Select(one => new Apply(Bytes($"{one}"))));

        await ExpectLogLines<Warning>(0, "was removed", async () =>
        {
            StartServer(absent.Settings);
            await Change(new AddNonvoter(absent.Id, AddressOf(NumberOf(absent.Id))));
            await AwaitConvergence();
            await ElapseTime(4 * absent.Settings.ElectionTimeout);
        });
    }

    [Fact]
    public async Task Removed_server_shuts_down_if_ShutdownOnRemove_is_set()
    {
        for (var number = 1; number <= 3; number++)
        {
            StartServer(SettingsOf(number, 3) with { ShutdownOnRemove = true });
        }

        var leader = await Leader();
        var removed = Other(leader);
        await Change(new RemoveServer(removed.Id));
        await AwaitServerTerminated(removed);
        await Apply(leader, "a");
        var last = Other(leader);
        await Change(new RemoveServer(leader.Id));
        await AwaitServerTerminated(leader);
        await Apply(await LeaderAmong(last), "b");
    }

    /// <summary>
    /// Only the leader has the configuration entry that removes it, so it must be able to lead again until the other server
    /// has that entry too (dissertation 4.2.2).
    /// </summary>
    [Fact]
    public async Task Leader_that_crashes_while_removing_itself_completes_the_removal_after_a_restart()
    {
        StartGroup(2);
        var leader = await Leader();
        var other = Other(leader);
        Network.Drop(static message => message is AppendEntries { Entries.IsEmpty: false });
        var removal = Send(leader, string.Empty, new RemoveServer(leader.Id));
        await Eventually(
            async () => Assert.Equal([other.Id], (await ConfigurationAt(leader)).Configuration.Voters.AsEnumerable()));
        await Eventually(async () => Assert.Equal((await StatusOf(leader)).LastLogIndex, (await StatusOf(leader)).DurableIndex));
        await StopAsync(leader);
        Network.Heal();
        var restarted = StartServer(leader.Settings);
        await Apply(await LeaderAmong(other), "a");
        await AwaitCommittedMembers(other.Id.Value);
        Assert.Equal(RaftRole.Follower, (await StatusOf(restarted)).Role);
        Assert.All(
            removal.Responses,
            static response => Assert.Equal(RaftOutcome.Unknown, Assert.IsAssignableFrom<RaftFailure>(response).Outcome));
    }

    [Fact]
    public async Task Demoted_voter_does_not_count_toward_the_quorum_and_can_be_promoted_again()
    {
        StartGroup(2);
        var leader = await Leader();
        var other = Other(leader);
        await Change(new DemoteVoter(other.Id));
        Network.Isolate(other.Id);
        await Apply(leader, "alone");
        Network.Heal();
        await Change(new AddVoter(other.Id, $"akka.test://raft@{other.Id}:1"));
        await AwaitCommittedMembers("n1 n2");
        await Change(new DemoteVoter(leader.Id));
        await Apply(await LeaderAmong(other), "led by the other");
        Assert.Equal(RaftRole.Follower, (await StatusOf(leader)).Role);
    }

    [Fact]
    public async Task Adding_an_existing_voter_does_not_change_the_configuration()
    {
        StartGroup(3);
        await Leader();
        await Change(new AddVoter(Id(2), AddressOf(2)));
        Assert.All(await Task.WhenAll(Servers.Select(ConfigurationAt)), static info => Assert.Equal(1, info.Index));
    }

    [Fact]
    public async Task Invalid_configuration_change_is_rejected_with_the_reason()
    {
        StartGroup(3);
        var leader = await Leader();
        var follower = Other(leader);
        var index = (await ConfigurationAt(leader)).Index;
        Assert.Contains(
            "n7 is not a member", ReasonOf(await Ask<object>(leader, new RemoveServer(Id(7)))), StringComparison.Ordinal);
        Assert.Contains(
            "has the address", ReasonOf(await Ask<object>(leader, new AddVoter(Id(7), AddressOf(1)))), StringComparison.Ordinal);
        Assert.Contains(
            "not an address", ReasonOf(await Ask<object>(leader, new AddVoter(Id(7), "n7"))), StringComparison.Ordinal);
        Assert.Contains(
            "is based on the configuration at entry",
            ReasonOf(await Ask<object>(leader, new RemoveServer(follower.Id) { PreviousIndex = index + 1 })),
            StringComparison.Ordinal);
        await Eventually(async () => Assert.Equal(
            leader.Id, Assert.IsType<NotLeader>(await Ask<object>(follower, new RemoveServer(Id(1)))).LeaderId));
        await Change(new DemoteVoter(follower.Id));
        await Change(new DemoteVoter(Other(leader, follower).Id) { PreviousIndex = (await ConfigurationAt(leader)).Index });
        Assert.Contains("last voter", ReasonOf(await Ask<object>(leader, new RemoveServer(leader.Id))), StringComparison.Ordinal);
        Assert.Contains("last voter", ReasonOf(await Ask<object>(leader, new DemoteVoter(leader.Id))), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Change_is_rejected_while_another_is_uncommitted_or_before_the_terms_first_commit()
    {
        StartGroup(3);
        var first = await Leader();
        Network.Drop(static message => message is AppendEntries { Entries.IsEmpty: false });

        // Force the change, because a newly elected leader may not have had a response from every follower yet.
        var pending = Send(first, string.Empty, new DemoteVoter(Other(first).Id) { Force = true });
        Assert.Contains(
            "not committed yet", ReasonOf(await Ask<object>(first, new RemoveServer(Other(first).Id))), StringComparison.Ordinal);
        await StopAsync(first);
        Assert.Equal(RaftOutcome.Unknown, Assert.IsAssignableFrom<RaftFailure>(await ResponseTo(pending)).Outcome);

        // No entries are delivered, so the new leader cannot commit the first entry of its term.
        var second = Servers[0];
        await Eventually(async () =>
        {
            foreach (var server in Servers)
            {
                second = (await StatusOf(server)).Role == RaftRole.Leader ? server : second;
            }

            Assert.Contains(
                "an entry of its term",
                ReasonOf(await Ask<object>(second, new RemoveServer(first.Id))),
                StringComparison.Ordinal);
        });
        Network.Heal();
        await Change(new RemoveServer(first.Id));
        await Apply(await Leader(), "a");
    }

    [Fact]
    public async Task Unresponsive_new_voter_stays_a_nonvoter_and_commits_continue()
    {
        await StartFirst();
        var leader = await Leader();
        var adding = Send(
            leader,
            string.Empty,
            new AddVoter(Id(2), AddressOf(2)) { CatchUpTimeout = TimeSpan.FromMilliseconds(500), Force = true });
        await Apply(leader, "a");
        Assert.Contains(
            "has to catch up first",
            ReasonOf(await Ask<object>(leader, new AddNonvoter(Id(3), AddressOf(3)))),
            StringComparison.Ordinal);
        var timedOut = Assert.IsType<DeadlineExceeded>(await ResponseTo(adding));
        Assert.Contains("did not catch up", timedOut.Reason, StringComparison.Ordinal);
        await AwaitCommittedMembers("n1 n2?");
        await Apply(leader, "b");

        // Removing a server that is still catching up fails the pending AddVoter request.
        var addingAgain = Send(leader, string.Empty, new AddVoter(Id(2), AddressOf(2)));
        await Change(new RemoveServer(Id(2)));
        Assert.Contains("removed before", ReasonOf(await ResponseTo(addingAgain)), StringComparison.Ordinal);
        StartEmpty(2);
        await Change(new AddVoter(Id(2), AddressOf(2)));
        await AwaitConvergence();
    }

    [Theory]
    [InlineData(false, "n1 n2 n3 n4")]
    [InlineData(true, "n1 n2 n3 n4?")]
    public async Task Next_leader_finishes_a_promotion_unless_it_was_cancelled(bool isCancelled, string members)
    {
        StartGroup(3);
        var leader = await Leader();
        await Apply(leader, "a");
        Send(leader, string.Empty, new AddVoter(Id(4), AddressOf(4)) { Force = true });
        await AwaitCommittedMembers("n1 n2 n3 n4?");
        if (isCancelled)
        {
            await Change(new DemoteVoter(Id(4)));
        }

        await Ask<LeadershipTransferred>(leader, new TransferLeadership(Other(leader).Id));
        StartEmpty(4);
        await AwaitAllApplied("a");

        await AwaitCommittedMembers(members);
        Assert.False((await ConfigurationAt(leader)).Configuration.Find(Id(4))!.AwaitsPromotion);
    }

    [Fact]
    public async Task Moved_server_is_reachable_by_all_peers_after_its_address_is_updated()
    {
        StartGroup(3);
        var leader = await Leader();
        var moved = Other(leader);
        await StopAsync(moved);
        Network.Move(moved.Id, "akka.test://raft@elsewhere:2");
        StartServer(moved.Settings);
        await Apply(leader, "while it is not found");
        await Change(new AddVoter(moved.Id, "akka.test://raft@elsewhere:2"));
        await AwaitConvergence();

        // The other follower also reaches the moved server: with the leader isolated, the two need each other for a quorum.
        Network.Isolate(leader.Id);
        await Apply(await LeaderAmong([.. Servers.Where(server => server.Id != leader.Id)]), "b");
    }

    [Fact]
    public async Task Server_that_is_removed_and_added_again_within_a_term_resumes_following()
    {
        StartGroup(3);
        var leader = await Leader();
        var term = (await StatusOf(leader)).Term;
        var server = Other(leader);
        for (var time = 0; time < 3; time++)
        {
            await Change(new RemoveServer(server.Id));
            await Change(new AddVoter(server.Id, $"akka.test://raft@{server.Id}:1"));
        }

        await AwaitConvergence();
        Assert.Equal(term, (await StatusOf(leader)).Term);
    }

    /// <summary>
    /// All servers but one are replaced while that one is cut off by a network partition. When one of the two new servers
    /// dies, the other needs the vote of the old server, whose configuration contains neither of them.
    /// </summary>
    [Fact]
    public async Task Server_that_missed_many_changes_votes_for_a_candidate_outside_its_configuration()
    {
        StartGroup(3);
        var leader = await Leader();
        var isolated = Other(leader);
        Network.Isolate(isolated.Id);
        StartEmpty(4);
        StartEmpty(5);
        await Change(new AddVoter(Id(4), AddressOf(4)));
        await Change(new AddVoter(Id(5), AddressOf(5)));
        foreach (var old in Servers.Where(server => server != isolated && server.Id != Id(4) && server.Id != Id(5)))
        {
            await Change(new RemoveServer(old.Id));
        }

        await AwaitCommittedMembers($"{isolated.Id} n4 n5", this[4], this[5]);
        foreach (var old in Servers.Where(server => server != isolated && server.Id != Id(4) && server.Id != Id(5)))
        {
            await StopAsync(old);
        }

        await StopAsync(this[5]);
        Network.Heal();
        await Apply(await LeaderAmong(this[4]), "with the vote of one that slept");
        await AwaitCommittedMembers($"{isolated.Id} n4 n5");
    }

    [Fact]
    public async Task Unreachable_server_is_not_added_unless_the_change_is_forced()
    {
        var first = StartServer(SettingsOf(1, 1) with
        {
            InitialConfiguration = Raft.Messages.Configuration.Empty,
            Membership = new MembershipSettings { ResponseTimeout = TimeSpan.FromMilliseconds(500) },
        });
        await Eventually(
            async () => Assert.IsType<ConfigurationChanged>(await Ask<object>(first, new Bootstrap(ConfigurationOf(1)))));
        await Apply(await Leader(), "a");
        foreach (var request in new MembershipRequest[]
        {
            new AddVoter(Id(2), AddressOf(2)), new AddNonvoter(Id(2), AddressOf(2)),
        })
        {
            Assert.Contains(
                $"no response at {AddressOf(2)} from server n2",
                ReasonOf(await Ask<object>(first, request)),
                StringComparison.Ordinal);
            await AwaitCommittedMembers("n1");
        }

        // Only one membership change runs at a time. This AddVoter is still probing the server, and a request to remove that
        // server cancels it.
        var addVoter = Send(first, string.Empty, new AddVoter(Id(2), AddressOf(2)));
        Assert.Contains(
            "is waiting for a response from n2",
            ReasonOf(await Ask<object>(first, new AddNonvoter(Id(3), AddressOf(3)))),
            StringComparison.Ordinal);
        Assert.Contains("not a member", ReasonOf(await Ask<object>(first, new RemoveServer(Id(2)))), StringComparison.Ordinal);
        Assert.Contains("was requested before it responded", ReasonOf(await ResponseTo(addVoter)), StringComparison.Ordinal);

        await Change(new AddNonvoter(Id(2), AddressOf(2)) { Force = true });
        await AwaitCommittedMembers("n1 n2?");
        StartEmpty(2);
        Network.Move(Id(2), AddressOf(2));
        await Change(new AddVoter(Id(2), AddressOf(2)));
        Assert.Contains(
            "no response at akka.test://raft@elsewhere:2",
            ReasonOf(await Ask<object>(first, new AddVoter(Id(2), "akka.test://raft@elsewhere:2"))),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task Leader_that_steps_down_while_probing_a_new_server_reports_NotDone()
    {
        StartGroup(3);
        var leader = await Leader();
        var addVoter = Send(leader, string.Empty, new AddVoter(Id(7), AddressOf(7)));
        Network.Isolate(leader.Id);
        Assert.Equal(RaftOutcome.NotDone, Assert.IsType<NotLeader>(await ResponseTo(addVoter)).Outcome);
    }
}
