using Akka.Event;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node.Consensus.Membership;

/// <summary>
/// Tests servers that restart with an empty or truncated journal, or with the data of another group of the same name.
/// </summary>
public sealed class LostDiskTests(ITestOutputHelper output) : MembershipTest(output)
{
    private bool _replaceLostJournals = true;

    private protected override RaftSettings SettingsOf(int number, int size)
    {
        var settings = base.SettingsOf(number, size);
        return settings with { Membership = settings.Membership with { ReplaceLostJournals = _replaceLostJournals } };
    }

    /// <summary>
    /// A journal that lost its tail keeps its identity and shows no sign of the loss. Only the leader knows what the server
    /// had acknowledged. Until the server has caught up, its vote must not count, or it could elect a leader that lacks those
    /// entries.
    /// </summary>
    [Fact]
    public async Task Voter_that_lost_the_tail_of_its_journal_is_demoted_until_it_has_caught_up()
    {
        StartGroup(3);
        var leader = await Leader();
        await Apply(leader, "a");
        await AwaitAllApplied("a");
        var truncated = Other(leader);
        var journal = (await StatusOf(truncated)).Journal;
        var before = await ConfigurationAt(leader);
        var lastKeptIndex = (await StatusOf(truncated)).LastLogIndex;
        await Apply(leader, "b");
        await AwaitAllApplied("a", "b");
        await StopAsync(truncated);
        truncated.Journal.OnRead = row => row is EntriesAppended appended && appended.FirstIndex > lastKeptIndex
            ? new SafetyRestored()
            : row;
        StartServer(truncated.Settings);
        await Eventually(async () =>
        {
            var now = await ConfigurationAt(leader);
            var member = now.Configuration.Find(truncated.Id)!;
            Assert.Equal((Suffrage.Voter, journal), (member.Suffrage, member.Journal));

            // One configuration entry demoted the server, and another promoted it again.
            Assert.True(now.Index >= before.Index + 2, $"{now.Index}");
        });
        await AwaitAllApplied("a", "b");
    }

    /// <summary>
    /// With two voters, the leader has every committed entry, so it can continue alone and catch the follower up.
    /// </summary>
    [Fact]
    public async Task Two_voter_group_recovers_when_the_follower_loses_its_disk()
    {
        StartGroup(2);
        var leader = await Leader();
        await Apply(leader, "a");
        var lost = Other(leader);
        await StopAsync(lost);
        StartServer(WithEmptyDisk(lost.Settings));
        await AwaitAllApplied("a");
        await Eventually(async () => Assert.Equal(2, (await ConfigurationAt(leader)).Configuration.Voters.Length));
    }

    /// <summary>
    /// The surviving server cannot know that no other leader has been elected in the meantime. An operator can, and runs
    /// <c>recover</c>.
    /// </summary>
    [Fact]
    public async Task Two_voter_group_elects_no_leader_after_the_leader_loses_its_disk()
    {
        StartGroup(2);
        var leader = await Leader();
        await Apply(leader, "a");
        await AwaitAllApplied("a");
        var survivor = Other(leader);
        await StopAsync(leader);
        StartServer(WithEmptyDisk(leader.Settings));
        await ExpectLogLines<Warning>(1, $"{survivor.Id} does not count {leader.Id} toward a quorum", () => Task.CompletedTask);
        Assert.Equal((RaftRole.PreCandidate, 3), ((await StatusOf(survivor)).Role, (await StatusOf(survivor)).LastLogIndex));
        Assert.Equal(0, (await StatusOf(this[NumberOf(leader.Id)])).LastLogIndex);
    }

    /// <summary>
    /// If the vote and acknowledgements of a server that lost its disk counted, a lagging server could become the leader, and
    /// acknowledged commands would be lost.
    /// </summary>
    [Fact]
    public async Task Voter_that_lost_its_disk_does_not_count_toward_a_quorum_until_it_is_replaced()
    {
        _replaceLostJournals = false;
        StartGroup(3);
        var leader = await Leader();
        await AwaitAllApplied();
        var (lost, behind) = (Other(leader), Other(leader, Other(leader)));
        Network.Drop(message => message is AppendEntries { Entries.IsEmpty: false } && message.Header.To == behind.Id);
        await Apply(leader, "acknowledged");
        await StopAsync(lost);
        await ExpectLogLines<Error>(1, "lost all or the tail of its journal", async () =>
        {
            lost = StartServer(WithEmptyDisk(lost.Settings));
            await Eventually(
                async () => Assert.Equal((await StatusOf(leader)).LastLogIndex, (await StatusOf(lost)).LastLogIndex));
        });

        // The server that lost its disk acknowledges the whole log, but that commits nothing.
        var pending = Send(leader, "not committed");
        await Eventually(async () => Assert.Equal((await StatusOf(leader)).LastLogIndex, (await StatusOf(lost)).DurableIndex));
        var committed = (await StatusOf(leader)).CommitIndex;
        var term = (await StatusOf(lost)).Term;
        await Eventually(async () => Assert.Equal(term, (await StatusOf(behind)).Term));
        Assert.Equal(((await StatusOf(leader)).LastLogIndex - 1, false), (committed, pending.Response.IsCompleted));

        // The vote of the server that lost its disk does not elect a leader either.
        await StopAsync(leader);
        Assert.Equal(RaftOutcome.Unknown, Assert.IsAssignableFrom<RaftFailure>(await ResponseTo(pending)).Outcome);
        await Eventually(
            async () => Assert.True((await StatusOf(behind)).LastLeaderContact > behind.Settings.ElectionTimeout * 4));
        Assert.NotEqual(RaftRole.Leader, (await StatusOf(behind)).Role);
        Network.Heal();
        StartServer(leader.Settings);
        await Apply(await Leader(), "after");

        // The lagging server has the entry, or nothing could have been committed. It learns the commit index a moment later.
        await Eventually(() =>
        {
            Assert.Contains("acknowledged", behind.Applied);
            return Task.CompletedTask;
        });
    }

    [Fact]
    public async Task Group_does_not_bootstrap_until_every_initial_voter_is_running()
    {
        StartServer(SettingsOf(1, 3));
        StartServer(SettingsOf(2, 3));
        await Eventually(
            async () => Assert.Contains("n3 has not responded", (await StatusOf(this[1])).NotServing, StringComparison.Ordinal));
        Assert.Contains("n1 will bootstrap", (await StatusOf(this[2])).NotServing, StringComparison.Ordinal);
        Assert.Equal((0, 0), ((await StatusOf(this[1])).LastLogIndex, (await StatusOf(this[2])).LastLogIndex));
        StartServer(SettingsOf(3, 3));
        await Apply(await Leader(), "a");
        var identities = await Task.WhenAll(Servers.Select(StatusOf));
        Assert.False(Assert.Single(identities.Select(static status => status.Identity).Distinct()).IsNone);
        Assert.Equal(3, identities.Select(static status => status.Journal).Distinct().Count());
    }

    [Fact]
    public async Task Two_of_three_servers_that_lost_their_disks_do_not_bootstrap_a_second_group()
    {
        StartGroup(3);
        await Apply(await Leader(), "acknowledged");
        await AwaitAllApplied("acknowledged");
        foreach (var server in Servers.ToArray())
        {
            await StopAsync(server);
        }

        StartServer(WithEmptyDisk(SettingsOf(1, 3), 6));
        StartServer(WithEmptyDisk(SettingsOf(2, 3), 7));
        var third = StartServer(SettingsOf(3, 3));
        await Eventually(
            async () => Assert.Contains("already has state", (await StatusOf(this[1])).NotServing, StringComparison.Ordinal));
        await Eventually(async () => Assert.Equal(RaftRole.PreCandidate, (await StatusOf(third)).Role));
        Assert.Equal((0, 0), ((await StatusOf(this[1])).LastLogIndex, (await StatusOf(this[2])).LastLogIndex));
        Assert.Equal(3, (await StatusOf(third)).LastLogIndex);

        // The original disks are restored.
        await StopAsync(this[1]);
        await StopAsync(this[2]);
        StartServer(SettingsOf(1, 3));
        StartServer(SettingsOf(2, 3));
        await Leader();
        await AwaitAllApplied("acknowledged");
    }

    [Fact]
    public async Task Server_that_lists_only_itself_in_raft_servers_refuses_to_add_voters()
    {
        StartGroup(1);
        await Leader();
        StartEmpty(2);
        Assert.Contains(
            "raft.servers lists only this server",
            ReasonOf(await Ask<object>(this[1], new AddVoter(Id(2), AddressOf(2)))),
            StringComparison.Ordinal);

        // After a restart with n2 listed in raft.servers, n1 keeps its data and can add voters.
        await StopAsync(this[1]);
        StartServer(SettingsOf(1, 2));
        await LeaderAmong(this[1]);
        await Change(new AddVoter(Id(2), AddressOf(2)));
        await AwaitCommittedMembers("n1 n2");

        // If raft.servers lists only n1 again, n1 logs a warning while it still has its journal. (Groups that grew under
        // older versions have such lists.)
        await StopAsync(this[1]);
        await ExpectLogLines<Warning>(
            1,
            "if it lost its disk, it would bootstrap a second group by itself",
            () => Task.FromResult(StartServer(SettingsOf(1, 1))));

        // After losing its disk, n1 requests a bootstrap vote from n2, which already has the group's state.
        await StopAsync(this[1]);
        StartServer(WithEmptyDisk(SettingsOf(1, 2)));
        await Eventually(
            async () => Assert.Contains("already has state", (await StatusOf(this[1])).NotServing, StringComparison.Ordinal));
        Assert.Equal(0, (await StatusOf(this[1])).LastLogIndex);
    }

    [Fact]
    public async Task Server_list_that_contains_no_current_voter_causes_one_warning_per_server()
    {
        StartGroup(2);
        await Leader();
        foreach (var number in new[] { 3, 4 })
        {
            StartEmpty(number);
            await Change(new AddVoter(Id(number), AddressOf(number)));
        }

        // Only n1 and n2 log the warning, because the other servers have no raft.servers list.
        await ExpectLogLines<Warning>(2, "raft.servers lists the voters n1, n2, but the group's voters are n3, n4", async () =>
        {
            await Change(new DemoteVoter(Id(1)));
            await Change(new DemoteVoter(Id(2)));
        });
    }

    [Fact]
    public async Task Server_with_data_of_another_group_of_the_same_name_neither_follows_nor_changes_it()
    {
        StartGroup(3);
        await Apply(await Leader(), "ours");
        await AwaitAllApplied("ours");
        var ours = (await StatusOf(this[1])).Identity;
        foreach (var server in Servers.ToArray())
        {
            await StopAsync(server);
        }

        // Bootstrap a second group with the same servers. Two servers then keep its disks, and the third returns to its
        // original disk.
        StartServer(WithEmptyDisk(SettingsOf(1, 3), 5));
        StartServer(WithEmptyDisk(SettingsOf(2, 3), 6));
        StartServer(WithEmptyDisk(SettingsOf(3, 3), 7));
        await Apply(await Leader(), "theirs");
        await AwaitAllApplied("theirs");
        await StopAsync(this[3]);
        var foreign = StartServer(SettingsOf(3, 3));
        await Apply(await LeaderAmong(this[1], this[2]), "more");
        await Eventually(async () => Assert.Equal(RaftRole.PreCandidate, (await StatusOf(foreign)).Role));
        Assert.Equal((3, ours), ((await StatusOf(foreign)).LastLogIndex, (await StatusOf(foreign)).Identity));
        Assert.Equal((0, true), ((await StatusOf(this[3])).CommitIndex, (await StatusOf(this[3])).LeaderId.IsNone));
        Assert.Empty(this[3].Applied);
    }

    /// <summary>
    /// Returns the same server's settings with an empty journal, by using the plugin of a server that the test does not
    /// start.
    /// </summary>
    private static RaftSettings WithEmptyDisk(RaftSettings settings, int plugin = 7) =>
        settings with { Journal = settings.Journal with { Plugin = $"test-journal.n{plugin}" } };
}
