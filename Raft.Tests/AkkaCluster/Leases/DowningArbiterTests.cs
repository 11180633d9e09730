using Akka.Event;
using Raft.AkkaCluster.Leases;
using Raft.Locks;
using Raft.Locks.Messages;
using Raft.Tests.Infrastructure;
using Raft.Tests.Locks;
using MemberStatus = Akka.Cluster.MemberStatus;

namespace Raft.Tests.AkkaCluster.Leases;

/// <summary>Tests which side the split brain resolver's lease lets survive.</summary>
public sealed class DowningArbiterTests : CoordinationTest
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Every_sequence_of_single_crashes_is_survived_as_with_keep_majority(bool isGroupDown)
    {
        await using var client = ClientOf(new Connection(this) { IsDisconnected = isGroupDown }, "a");
        var branches = 0;
        await CrashEachAsync(["1", "2", "3", "4", "5"]);

        async Task CrashEachAsync(string[] addresses)
        {
            for (var crashed = 0; crashed < addresses.Length; crashed++)
            {
                // All branches share the group, so each needs its own incarnations.
                var branch = ++branches;
                var members = Array.ConvertAll(addresses, address => $"{address}#{branch}");
                string[] side = [.. members.Except([members[crashed]])];
                Assert.Equal(side.Length > 1 || side[0] == members[0], await AskAsync(client, members, side));
                await (side.Length > 1 ? CrashEachAsync(side) : Task.CompletedTask);
            }
        }
    }

    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(6)]
    public async Task One_side_survives_every_split_although_all_reach_the_group(int size)
    {
        await using var client = ClientOf(Connect(), "a");
        for (var split = 0; split < Math.Pow(3, size); split++)
        {
            string[] members = [.. Enumerable.Range(0, size).Select(member => $"{member}#{split}")];
            var sides = members.Index().GroupBy(one => split / (int)Math.Pow(3, one.Index) % 3, static one => one.Item).ToList();
            var survivors = 0;

            foreach (var side in sides.OrderBy(static side => side.Key))
            {
                survivors += await AskAsync(client, members, [.. side]) ? 1 : 0;
                Time.Advance(TimeSpan.FromHours(1));
            }

            Assert.Equal(size == 3 && sides.Count == 3 ? 0 : 1, survivors);
        }
    }

    [Fact]
    public async Task Next_leader_of_the_surviving_side_wins_the_next_split_at_once()
    {
        await using var client = ClientOf(Connect(), "a");

        Assert.True(await AskAsync(client, ["1", "2", "3", "4", "5", "6"], ["1", "2", "3", "4"]));
        Assert.True(await AskAsync(client, ["1", "2", "3", "4"], ["3", "4"]));
        Assert.False(await AskAsync(client, ["1", "2", "3", "4"], ["1", "2"]));
    }

    [Fact]
    public async Task Only_the_latest_downed_members_are_remembered()
    {
        await using var client = ClientOf(Connect(), "a");
        await client.TryDownAsync("leader", ["oldest"]);

        await client.TryDownAsync("leader", [.. Enumerable.Range(0, Down.MaxRemembered).Select(static member => $"{member}")]);

        Assert.True(await client.TryDownAsync("oldest", []));
        Assert.False(await client.TryDownAsync("0", []));
    }

    [Fact]
    public void Broken_link_between_the_other_two_members_is_left_to_the_group()
    {
        var side = SideOf(["1", "2", "3"], ["1"]);

        var heard = side with { Members = [.. side.Members.Select(static one => one with { IsHeard = true })] };

        Assert.Null(heard.DecideLocally());
    }

    [Fact]
    public void Joining_member_that_the_other_side_may_not_know_does_not_count()
    {
        var side = SideOf(["1", "2", "3"], ["3"]);

        Assert.False((side with { Members = side.Members.Add(new("4", MemberStatus.Joining, true)) }).DecideLocally());
    }

    private static ClusterSide SideOf(string[] members, string[] side) =>
        new(side[0], [.. members.Select(member => new SeenMember(member, MemberStatus.Up, side.Contains(member)))]);

    private Task<bool> AskAsync(CoordinationClient client, string[] members, string[] side)
    {
        var survives = new DowningArbiter(() => SideOf(members, side), () => client, NoLogger.Instance).MaySurviveAsync();
        Time.Advance(DowningArbiter.RecordTimeout);
        return AdvanceUntil(survives);
    }
}
