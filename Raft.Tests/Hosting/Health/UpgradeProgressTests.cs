using Raft.Hosting.Health;
using Raft.Tests.Actors.Client;

namespace Raft.Tests.Hosting.Health;

public sealed class UpgradeProgressTests
{
    private const int Previous = GroupLevel.OfPreviousRelease;
    private const int Next = Previous + 1;

    private static readonly Server[] Servers =
        [.. Enumerable.Range(1, 3).Select(static n => new Server(new($"n{n}"), $"akka.tcp://raft@n{n}:1"))];

    /// <summary>Tries every combination of releases, stored levels and silences, with and without a new level.</summary>
    [Theory]
    [InlineData(Previous)]
    [InlineData(Next)]
    public void Rollback_is_possible_only_if_every_member_shows_it(int newest)
    {
        var kinds = (
            from isUpgraded in new[] { false, true }
            from level in new[] { GroupLevel.First, Previous, newest }.Distinct()
            from stored in new[] { level, isUpgraded ? newest : level }.Distinct()
            from role in new RaftRole?[] { RaftRole.Follower, RaftRole.Recovering, null }
            select new Member(isUpgraded ? newest : Previous, level, stored, role) { IsUpgraded = isUpgraded }).ToList();
        var groups = from first in kinds from second in kinds from third in kinds select new[] { first, second, third };

        foreach (var members in groups.Where(static members => members[0].Role == RaftRole.Follower))
        {
            var known = Array.FindAll(members, static member => member.Role == RaftRole.Follower);
            bool? expected = known.Any(static member => member.Stored > Previous) ? false
                : known.Length == members.Length ? true
                : null;

            var actual = UpgradeProgress.Of(GroupOf(members))!.CanRollBack;

            Assert.True(expected == actual, $"{actual} instead of {expected} for {string.Join(", ", members.AsEnumerable())}");
        }
    }

    [Fact]
    public void Silent_member_is_named_as_the_reason_for_an_unknown_rollback()
    {
        var member = new Member(Next, Previous, Previous, RaftRole.Follower);

        var summary = UpgradeProgress.Of(GroupOf(member, member, member with { Role = null }))!.Summary;

        Assert.Contains("is unknown, until n3 responds", summary, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Previous, GroupLevel.First, "RaftAkka, run 'raftctl upgrade finish'")]
    [InlineData(Next, Previous, "and you will not roll it back, run 'raftctl upgrade finish'")]
    public void Unfinished_upgrade_gets_advice(int supported, int level, string advice)
    {
        var member = new Member(supported, level, level, RaftRole.Follower);

        Assert.EndsWith(advice, UpgradeProgress.Advise([GroupOf(member, member, member)]), StringComparison.Ordinal);
    }

    [Fact]
    public void New_cluster_gets_neither_advice_nor_a_word_about_rollbacks()
    {
        var member = new Member(Next, Next, Next, RaftRole.Follower);
        var group = GroupOf(member, member, member);

        Assert.Null(UpgradeProgress.Advise([group]));
        Assert.Equal($"level {Next}, the newest", UpgradeProgress.Of(group)!.Summary);
    }

    private static GroupHealth GroupOf(params Member[] members) => GroupHealth.Of(
        "group", [.. members.Zip(Servers, static (member, server) => member.StatusOf(server.Id)).OfType<RaftStatus>()]);

    /// <summary>A server with its supported level, its group's level, and the highest level in its journal.</summary>
    private sealed record Member(int Supported, int Level, int Stored, RaftRole? Role)
    {
        public bool IsUpgraded { get; init; } = true;

        // Each release speaks of the one before it.
        private bool CanRollBack => Stored <= (IsUpgraded ? Previous : GroupLevel.First);

        public RaftStatus? StatusOf(ServerId id) => Role is not { } role ? null : Statuses.Of(id.Value, role, 2, Servers) with
        {
            Upgrade = role == RaftRole.Recovering ? new(GroupLevel.First, Supported, true) : new(Level, Supported, CanRollBack),
        };
    }
}
