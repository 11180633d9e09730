using Raft.Actors.Node.Consensus.Elections;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Actors.Node.Consensus.Elections;

public sealed class VotingRuleTests
{
    /// <summary>
    /// "If the logs have last entries with different terms, then the log with the later term is more up-to-date" (3.6.1).
    /// </summary>
    [Theory]
    [InlineData(5, 9, 5, 9, true)]
    [InlineData(5, 10, 5, 9, true)]
    [InlineData(5, 8, 5, 9, false)]
    [InlineData(6, 1, 5, 9, true)]
    [InlineData(4, 100, 5, 9, false)]
    [InlineData(0, 0, 0, 0, true)]
    [InlineData(0, 0, 1, 1, false)]
    public void Up_to_date_check_compares_the_last_term_and_then_the_last_index(
        long term, long index, long ownTerm, long ownIndex, bool upToDate) =>
        Assert.Equal(upToDate, VotingRule.IsUpToDate(term, index, ownTerm, ownIndex));

    [Fact]
    public void Vote_can_be_granted_only_if_not_yet_cast_or_cast_for_the_same_candidate()
    {
        Assert.True(VotingRule.CanVoteFor(default, Server1));
        Assert.True(VotingRule.CanVoteFor(Server1, Server1));
        Assert.False(VotingRule.CanVoteFor(Server2, Server1));
    }

    [Theory]
    [InlineData(6, "n2", true)]
    [InlineData(5, "", true)]
    [InlineData(5, "n1", true)]
    [InlineData(5, "n2", false)]
    [InlineData(4, "", false)]
    public void Pre_vote_is_decided_by_the_term_of_the_prospective_election(long campaignTerm, string votedFor, bool granted) =>
        Assert.Equal(granted, VotingRule.IsVoteAvailable(
            campaignTerm, currentTerm: 5, votedFor.Length == 0 ? default : new ServerId(votedFor), Server1));

    [Theory]
    [InlineData(5, 9, 5, 10, true)]
    [InlineData(5, 9, 6, 1, true)]
    [InlineData(5, 9, 5, 9, false)]
    public void Simultaneous_candidate_yields_to_the_more_up_to_date_log_and_then_to_the_greater_id(
        long ownTerm, long ownIndex, long otherTerm, long otherIndex, bool yieldsToLesserId)
    {
        Assert.Equal(yieldsToLesserId, VotingRule.ShouldYield(Server2, ownTerm, ownIndex, Server1, otherTerm, otherIndex));
        Assert.True(VotingRule.ShouldYield(Server1, ownTerm, ownIndex, Server2, otherTerm, otherIndex));
    }
}
