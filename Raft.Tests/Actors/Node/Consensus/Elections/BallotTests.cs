using CsCheck;
using Raft.Actors.Node.Consensus.Elections;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Actors.Node.Consensus.Elections;

public sealed class BallotTests
{
    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 2)]
    [InlineData(3, 2)]
    [InlineData(4, 3)]
    [InlineData(5, 3)]
    [InlineData(6, 4)]
    [InlineData(7, 4)]
    public void Ballot_is_won_exactly_when_a_majority_has_granted_its_vote(int size, int quorum)
    {
        var ballot = new Ballot(Voters(size));
        for (var votes = 1; votes <= size; votes++)
        {
            Assert.Equal(votes >= quorum, IsWonAfter(ballot, Voters(size)[votes - 1], granted: true));
        }
    }

    [Fact]
    public void Denied_votes_do_not_win_the_ballot()
    {
        var ballot = new Ballot(Voters(3));
        foreach (var voter in Voters(3))
        {
            Assert.False(IsWonAfter(ballot, voter, granted: false));
        }
    }

    [Fact]
    public void Only_the_first_response_of_each_voter_counts()
    {
        var ballot = new Ballot(Voters(3));
        Assert.False(IsWonAfter(ballot, Server1, granted: true));
        Assert.False(IsWonAfter(ballot, Server1, granted: true));
        Assert.False(IsWonAfter(ballot, Server2, granted: false));
        Assert.False(IsWonAfter(ballot, Server2, granted: true));
        Assert.True(IsWonAfter(ballot, Server3, granted: true));
    }

    [Fact]
    public void Votes_from_servers_that_are_not_voters_are_ignored()
    {
        var ballot = new Ballot(Voters(3));
        ballot.Record(Server1, granted: true);
        Assert.False(IsWonAfter(ballot, new ServerId("n9"), granted: true));
        Assert.False(IsWonAfter(ballot, default, granted: true));
    }

    [Fact]
    public void Ballot_without_voters_is_never_won()
    {
        Assert.False(new Ballot([]).IsWon);
        Assert.False(IsWonAfter(new Ballot([]), Server1, granted: true));
    }

    /// <summary>
    /// Two ballots among the same voters, each of which has one vote, are never both won (Election Safety, figure 3.2).
    /// </summary>
    [Fact]
    [Trait("Category", TestSeed.Category)]
    public void Two_candidates_never_both_win() =>
        Gen.Select(Gen.Int[1, 7], Gen.Int[0, 2].Array[7]).TryEach(
            static (size, choices) =>
            {
                var voters = Voters(size);
                var (one, other) = (new Ballot(voters), new Ballot(voters));
                for (var i = 0; i < size; i++)
                {
                    one.Record(voters[i], choices[i] == 1);
                    other.Record(voters[i], choices[i] == 2);
                }

                return !(one.IsWon && other.IsWon);
            });

    private static bool IsWonAfter(Ballot ballot, ServerId voter, bool granted)
    {
        ballot.Record(voter, granted);
        return ballot.IsWon;
    }
}
