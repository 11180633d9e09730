using Raft.Actors.StateMachine.Verifying;

namespace Raft.Tests.Actors.StateMachine.Verifying;

public sealed class CheckRulesTests
{
    /// <summary>
    /// Each word of <c>members</c> describes one member in a consistency check. It starts with the state hash (a letter,
    /// upper case for another snapshot format, or '-' for no hash), followed by 'c' for a state copied from another replica,
    /// 'n' for a nonvoter or 'i' for a replica that is out of service. <c>replicas</c> has the first letter of each replica's
    /// outcome, or '.' if it was not compared.
    /// </summary>
    [Theory]
    [InlineData("a", 0, CheckOutcome.Consistent, "A")]
    [InlineData("a a a", 0, CheckOutcome.Consistent, "AAA")]
    [InlineData("a a -", 0, CheckOutcome.Consistent, "AA.")]
    [InlineData("a - -", 0, CheckOutcome.Inconclusive, "...")]
    [InlineData("a a - - -", 0, CheckOutcome.Inconclusive, "AA...")]
    [InlineData("a a b", 0, CheckOutcome.Outvoted, "AAO")]
    [InlineData("a a a bn", 0, CheckOutcome.Outvoted, "AAAO")]
    [InlineData("a a a b b", 0, CheckOutcome.Outvoted, "AAAOO")]
    [InlineData("a b", 0, CheckOutcome.NoMajority, "DD")]
    [InlineData("a b -", 0, CheckOutcome.NoMajority, "DD.")]
    [InlineData("a b d", 0, CheckOutcome.NoMajority, "DDD")]
    [InlineData("a a b - -", 0, CheckOutcome.NoMajority, "DDD..")]
    [InlineData("a an b", 0, CheckOutcome.NoMajority, "DDD")]
    [InlineData("a bn bn", 0, CheckOutcome.NoMajority, "DDD")]
    [InlineData("a ac b", 0, CheckOutcome.NoMajority, "DDD")]
    [InlineData("a a B", 0, CheckOutcome.Consistent, "AA.")]
    [InlineData("a B -", 0, CheckOutcome.Inconclusive, "...")]
    [InlineData("a a a B B", 0, CheckOutcome.Consistent, "AAA..")]
    [InlineData("a bn", 2, CheckOutcome.NoMajority, "DD")]
    [InlineData("a b d", 2, CheckOutcome.Outvoted, "OAO")]
    [InlineData("a ac b", 3, CheckOutcome.Outvoted, "OOA")]
    [InlineData("a b -i", 2, CheckOutcome.Outvoted, "OA.")]
    [InlineData("a b -", 2, CheckOutcome.NoMajority, "DD.")]
    [InlineData("a a b", 3, CheckOutcome.Outvoted, "AAO")]
    public void State_hashes_determine_the_outcome_of_a_consistency_check_and_of_each_replica(
        string members, int source, CheckOutcome outcome, string replicas)
    {
        var check = Decide(members, source);

        Assert.Equal((outcome, replicas), (check.Outcome, string.Concat(check.Replicas.Select(static replica =>
            replica.Outcome is ReplicaOutcome.NoHash or ReplicaOutcome.NotCompared ? '.' : $"{replica.Outcome}"[0]))));
    }

    [Theory]
    [InlineData("a a ac", false)]
    [InlineData("a ac ac", false)]
    [InlineData("a - ac", true)]
    [InlineData("a a b", true)]
    public void Copied_state_is_confirmed_only_by_a_majority_of_originals_or_by_all_voters(string members, bool staysCopy) =>
        Assert.Equal(staysCopy, Decide(members, 0).Replicas[2].IsCopy);

    [Fact]
    public void Consistency_check_summary_gives_the_indexes_of_the_difference_and_the_last_agreement() =>
        Assert.Contains("n3 differed from that of n1, n2 at index 90, and last agreed at index 40", Decide("a a b", 0).Summary);

    private static ConsistencyCheck Decide(string words, int source)
    {
        var members = words.Split(' ').Select(static (word, index) => new CheckedMember(
            new ReplicaCheck(
                new ServerId($"n{index + 1}"),
                ReplicaOutcome.NoHash,
                word[0] == '-' ? null : new StateHash(char.IsUpper(word[0]) ? 2UL : 1, word[0]))
            {
                IsCopy = word.EndsWith('c'),
                LastAgreedIndex = 40,
            },
            IsVoter: !word.EndsWith('n'),
            IsIsolated: word.EndsWith('i'))).ToList();
        return CheckRules.Decide(
            90, members, members.Count(static member => member.IsVoter), source == 0 ? default : new ServerId($"n{source}"));
    }
}
