using Akka.Event;
using Raft.Actors.Settings;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Groups;

/// <summary>
/// Tests servers that restart with an empty journal, and groups that were bootstrapped alongside another (issue: identities).
/// </summary>
public sealed class LostDiskTests(ITestOutputHelper output) : MembershipTest(output)
{
    private bool _replaces = true;

    protected override RaftSettings SettingsOf(int number, int size)
    {
        var settings = base.SettingsOf(number, size);
        return settings with { Membership = settings.Membership with { ReplaceLostJournals = _replaces } };
    }

    /// <summary>
    /// The journal keeps its identity and shows no sign that its tail is missing. Only the leader knows what the server had
    /// acknowledged. Until it has caught up, its vote must not count, or it could elect a leader that lacks those entries.
    /// </summary>
    [Fact]
    public async Task A_voter_that_forgot_the_end_of_its_journal_loses_its_vote_until_it_has_it_again()
    {
        StartGroup(3);
        var leader = await Leader();
        await Apply(leader, "a");
        await EveryoneApplied("a");
        var forgetful = Other(leader);
        var journal = (await StatusOf(forgetful)).Journal;
        var before = await ConfigurationAt(leader);
        var keeps = (await StatusOf(forgetful)).LastLogIndex;
        await Apply(leader, "b");
        await EveryoneApplied("a", "b");
        await StopAsync(forgetful);
        forgetful.Journal.OnRead = row => row is EntriesAppended appended && appended.FirstIndex > keeps
            ? new SafetyRestored()
            : row;
        StartServer(forgetful.Settings);
        await Eventually(async () =>
        {
            var now = await ConfigurationAt(leader);
            var known = now.Configuration.Find(forgetful.Id)!;
            Assert.Equal((Suffrage.Voter, journal), (known.Suffrage, known.Journal));

            // One entry demoted it, and another promoted it again.
            Assert.True(now.Index >= before.Index + 2, $"{now.Index}");
        });
        await EveryoneApplied("a", "b");
    }

    /// <summary>
    /// With two voters, the leader has every committed entry, so it can continue alone and catch the follower up.
    /// </summary>
    [Fact]
    public async Task A_follower_of_two_voters_may_lose_its_disk_while_the_leader_lives()
    {
        StartGroup(2);
        var leader = await Leader();
        await Apply(leader, "a");
        var lost = Other(leader);
        await StopAsync(lost);
        StartServer(WithEmptyDisk(lost.Settings));
        await EveryoneApplied("a");
        await Eventually(async () => Assert.Equal(2, (await ConfigurationAt(leader)).Configuration.Voters.Length));
    }

    /// <summary>
    /// The remaining server cannot know that no other leader has been elected since. An operator can, and runs
    /// <c>recover</c>.
    /// </summary>
    [Fact]
    public async Task A_leader_of_two_voters_may_not_lose_its_disk()
    {
        StartGroup(2);
        var leader = await Leader();
        await Apply(leader, "a");
        await EveryoneApplied("a");
        var left = Other(leader);
        await StopAsync(leader);
        StartServer(WithEmptyDisk(leader.Settings));
        await Logs<Warning>(1, $"{left.Id} does not count {leader.Id} toward a quorum", () => Task.CompletedTask);
        Assert.Equal((RaftRole.PreCandidate, 3), ((await StatusOf(left)).Role, (await StatusOf(left)).LastLogIndex));
        Assert.Equal(0, (await StatusOf(this[NumberOf(leader.Id)])).LastLogIndex);
    }

    /// <summary>
    /// If its vote and acknowledgements counted, a lagging server could become the leader, and acknowledged commands would be
    /// lost.
    /// </summary>
    [Fact]
    public async Task A_voter_that_lost_its_disk_counts_for_nothing_while_it_is_not_replaced()
    {
        _replaces = false;
        StartGroup(3);
        var leader = await Leader();
        await EveryoneApplied();
        var (lost, behind) = (Other(leader), Other(leader, Other(leader)));
        Network.Drop(message => message is AppendEntries { Entries.IsEmpty: false } && message.Header.To == behind.Id);
        await Apply(leader, "acknowledged");
        await StopAsync(lost);
        await Logs<Error>(1, "lost all or the tail of its journal", async () =>
        {
            lost = StartServer(WithEmptyDisk(lost.Settings));
            await Eventually(
                async () => Assert.Equal((await StatusOf(leader)).LastLogIndex, (await StatusOf(lost)).LastLogIndex));
        });

        // It acknowledges the whole log, but that commits nothing.
        var open = Send(leader, "not committed");
        await Eventually(async () => Assert.Equal((await StatusOf(leader)).LastLogIndex, (await StatusOf(lost)).DurableIndex));
        var committed = (await StatusOf(leader)).CommitIndex;
        var heard = (await StatusOf(lost)).Term;
        await Eventually(async () => Assert.Equal(heard, (await StatusOf(behind)).Term));
        Assert.Equal(((await StatusOf(leader)).LastLogIndex - 1, false), (committed, open.Answer.IsCompleted));

        // Its vote does not elect a leader either.
        await StopAsync(leader);
        Assert.Equal(Outcome.Unknown, Assert.IsAssignableFrom<RaftFailure>(await AnswerTo(open)).Outcome);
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
    public async Task A_group_does_not_begin_before_each_of_its_first_voters_is_up()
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
    public async Task Two_servers_that_lost_their_disks_begin_nothing_beside_the_third()
    {
        StartGroup(3);
        await Apply(await Leader(), "acknowledged");
        await EveryoneApplied("acknowledged");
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
        await EveryoneApplied("acknowledged");
    }

    [Fact]
    public async Task A_server_that_would_begin_a_group_alone_gets_no_company()
    {
        StartGroup(1);
        await Leader();
        StartEmpty(2);
        Assert.Contains(
            "raft.servers lists only this server",
            ReasonOf(await Ask<object>(this[1], new AddVoter(Id(2), AddressOf(2)))),
            StringComparison.Ordinal);

        // After a restart with the other server listed, it keeps its data and can add voters.
        await StopAsync(this[1]);
        StartServer(SettingsOf(1, 2));
        await LeaderAmong(this[1]);
        await Change(new AddVoter(Id(2), AddressOf(2)));
        await EveryoneKnows("n1 n2");

        // If the list is changed back, the server logs a warning while it still has its journal. (Groups that grew under
        // older versions have such lists.)
        await StopAsync(this[1]);
        await Logs<Warning>(
            1,
            "if it lost its disk, it would bootstrap a second group by itself",
            () => Task.FromResult(StartServer(SettingsOf(1, 1))));

        // After losing its disk, it requests a bootstrap vote from the other server, which already has the group's state.
        await StopAsync(this[1]);
        StartServer(WithEmptyDisk(SettingsOf(1, 2)));
        await Eventually(
            async () => Assert.Contains("already has state", (await StatusOf(this[1])).NotServing, StringComparison.Ordinal));
        Assert.Equal(0, (await StatusOf(this[1])).LastLogIndex);
    }

    [Fact]
    public async Task A_list_that_names_none_of_the_voters_any_more_is_warned_of_once()
    {
        StartGroup(2);
        await Leader();
        foreach (var number in new[] { 3, 4 })
        {
            StartEmpty(number);
            await Change(new AddVoter(Id(number), AddressOf(number)));
        }

        // Logged by n1 and n2, which have this list; the other servers have none.
        await Logs<Warning>(2, "raft.servers lists the voters n1, n2, but the group's voters are n3, n4", async () =>
        {
            await Change(new DemoteVoter(Id(1)));
            await Change(new DemoteVoter(Id(2)));
        });
    }

    [Fact]
    public async Task Data_of_another_group_of_the_same_name_are_neither_followed_nor_changed()
    {
        StartGroup(3);
        await Apply(await Leader(), "ours");
        await EveryoneApplied("ours");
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
        await EveryoneApplied("theirs");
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
