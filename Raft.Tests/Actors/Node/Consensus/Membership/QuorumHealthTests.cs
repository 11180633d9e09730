using Raft.Actors.Node.Consensus.Membership;

namespace Raft.Tests.Actors.Node.Consensus.Membership;

/// <summary>Tests which membership changes leave a healthy quorum.</summary>
public sealed class QuorumHealthTests
{
    [Theory]
    [InlineData("1 2 3", "1 2", "1 2", true, "an unresponsive voter is removed")]
    [InlineData("1 2 3", "1 3", "1 2", false, "one of the two remaining voters is unresponsive")]
    [InlineData("1 2 3", "2 3", "1 2", false, "the leader is removed, and a remaining voter is unresponsive")]
    [InlineData("1 2 3", "2 3", "1 2 3", true, "the leader is removed from a healthy group")]
    [InlineData("1 2", "2", "1 2", true, "the only remaining voter is healthy")]
    [InlineData("1 2", "2", "1", false, "the only remaining voter is unresponsive")]
    [InlineData("1 2 3 4 5", "1 2 3 4", "1 2 3 5", true, "three of four remaining voters are healthy")]
    [InlineData("1 2 3 4 5", "1 2 3 4", "1 2 5", false, "two of four remaining voters are healthy")]
    [InlineData("1 2 3 4", "1 2 3", "1 4", false, "one of three remaining voters is healthy")]
    [InlineData("1 2 3 4", "1 2 3", "1 2", true, "removing an unresponsive voter repairs a group that has already stalled")]
    [InlineData("1 2 3 4", "1 2 3", "1", true, "removing an unresponsive voter never makes the quorum worse")]
    [InlineData("1 2 3", "1 2 3", "1", true, "no server loses its vote")]
    public void Change_that_leaves_no_healthy_majority_is_refused(
        string current, string next, string healthy, bool isAllowed, string because)
    {
        var numbers = healthy.Split(' ');
        var reason = QuorumHealth.GetRejectionReason(
            WithVoters(current), WithVoters(next), id => numbers.Contains(id.Value[1..]));
        Assert.True(isAllowed == reason is null, $"{because}: {reason}");
    }

    [Fact]
    public void Refusal_names_the_required_and_the_unresponsive_voters() =>
        Assert.StartsWith(
            "the group would lose its quorum without n2: 2 of the 2 remaining voters are needed, and n3 does not currently "
                + "follow the leader.",
            QuorumHealth.GetRejectionReason(WithVoters("1 2 3"), WithVoters("1 3"), static id => id.Value != "n3"),
            StringComparison.Ordinal);

    /// <summary>Nonvoters do not count, whether or not they respond.</summary>
    [Fact]
    public void Nonvoter_does_not_count_towards_a_healthy_majority()
    {
        var nonvoter = new Server(new ServerId("n4"), "a4", Suffrage.Nonvoter);
        var current = new Configuration([.. WithVoters("1 2 3").Servers, nonvoter]);
        Assert.NotNull(
            QuorumHealth.GetRejectionReason(current, current.Without(new ServerId("n2")), static id => id.Value != "n3"));
        Assert.Null(QuorumHealth.GetRejectionReason(current, current.Without(nonvoter.Id), static id => id.Value == "n1"));
    }

    private static Configuration WithVoters(string numbers) =>
        new([.. numbers.Split(' ').Select(static number => new Server(new ServerId($"n{number}"), $"a{number}"))]);
}
