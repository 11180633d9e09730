using CsCheck;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Api.Model;

public sealed class QuorumTests
{
    [Theory]
    [InlineData(0, 0)]
    [InlineData(1, 1)]
    [InlineData(2, 2)]
    [InlineData(3, 2)]
    [InlineData(4, 3)]
    [InlineData(5, 3)]
    [InlineData(6, 4)]
    [InlineData(7, 4)]
    public void Quorum_is_more_than_half_of_the_voters(int voters, int size)
    {
        Assert.Equal(size, Quorum.SizeOf(voters));
        Assert.Equal(voters > 0, Quorum.IsReached(size, voters));
        Assert.False(Quorum.IsReached(size - 1, voters));
    }

    [Theory]
    [InlineData(new long[] { 9 }, 9)]
    [InlineData(new long[] { 5, 9 }, 5)]
    [InlineData(new long[] { 9, 5, 7 }, 7)]
    [InlineData(new long[] { 6, 9, 7, 8 }, 7)]
    [InlineData(new long[] { 5, 9, 6, 8, 7 }, 7)]
    public void Value_reached_by_a_quorum_is_the_lower_median(long[] values, long reached) =>
        Assert.Equal(reached, Quorum.ReachedBy<long>(values));

    /// <summary>
    /// For any values of the voters, a majority is at or above the value that <c>ReachedBy</c> returns, and no majority is
    /// above it.
    /// </summary>
    [Fact]
    [Trait("Category", TestSeed.Category)]
    public void ReachedBy_returns_the_highest_value_that_a_majority_has_reached() =>
        Gen.Long[0, 9].Array[1, 9].TryEach(
            static values =>
            {
                var reached = Quorum.ReachedBy<long>([.. values]);
                return Quorum.IsReached(values.Count(value => value >= reached), values.Length)
                    && !Quorum.IsReached(values.Count(value => value > reached), values.Length);
            });

    [Fact]
    public void ReachedBy_throws_without_voters() =>
        Assert.Throws<ArgumentException>(static () => Quorum.ReachedBy<long>([]));
}
