using CsCheck;
using Raft.Actors.Storage.Log;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Actors.Storage.Log;

/// <summary>
/// Tests the AppendEntries consistency check and the leader's backtracking after a mismatch (dissertation 3.5).
/// </summary>
public sealed class LogMatchingTests
{
    [Fact]
    public void Mismatch_on_a_short_log_reports_the_index_after_its_last_entry()
    {
        var match = LogMatching.Check(LogOf(1, 1).View, prevLogIndex: 5, prevLogTerm: 1, Entries(6, 1));
        Assert.Equal(LogMatch.Mismatch(conflictTerm: 0, conflictIndex: 3), match);
    }

    [Fact]
    public void Term_mismatch_reports_the_conflicting_term_and_its_first_index()
    {
        var match = LogMatching.Check(LogOf(1, 2, 2, 2).View, prevLogIndex: 4, prevLogTerm: 3, []);
        Assert.Equal(LogMatch.Mismatch(conflictTerm: 2, conflictIndex: 2), match);
    }

    [Fact]
    public void Previous_index_zero_always_matches() =>
        Assert.Equal(LogMatch.Matches(1, 0), LogMatching.Check(LogOf(2, 2).View, 0, 0, Entries(1, 3)));

    [Fact]
    public void Match_counts_already_stored_entries_up_to_the_first_conflict()
    {
        var log = LogOf(1, 1, 2, 2).View;
        Assert.Equal(LogMatch.Matches(3, 2), LogMatching.Check(log, 1, 1, Entries(2, 1, 2)));
        Assert.Equal(LogMatch.Matches(4, 1), LogMatching.Check(log, 1, 1, Entries(2, 1, 3, 3)));
        Assert.Equal(LogMatch.Matches(5, 0), LogMatching.Check(log, 4, 2, Entries(5, 2)));
    }

    /// <summary>
    /// A delayed AppendEntries message may end before the follower's log does, and proves nothing about the later entries
    /// (dissertation 3.5).
    /// </summary>
    [Fact]
    public void Match_index_is_the_end_of_the_message_when_the_log_is_longer() =>
        Assert.Equal(LogMatch.Matches(2, 1), LogMatching.Check(LogOf(1, 1, 1, 1).View, 1, 1, Entries(2, 1)));

    [Fact]
    public void Compacted_previous_entry_counts_as_a_match()
    {
        var log = new RaftLog(baseIndex: 10, baseTerm: 2);
        log.Append(Entries(11, 2, 3));
        Assert.Equal(LogMatch.Matches(12, 7), LogMatching.Check(log.View, 5, 1, Entries(6, 1, 2, 2, 2, 2, 2, 3)));
        Assert.Equal(LogMatch.Matches(11, 0), LogMatching.Check(log.View, 10, 2, Entries(11, 5)));
        Assert.Equal(LogMatch.Mismatch(3, 12), LogMatching.Check(log.View, 12, 4, []));
    }

    [Theory]
    // The leader also has term 2: resume after its last entry of that term.
    [InlineData(new long[] { 1, 1, 2, 2, 4 }, 5, 2, 3, 5)]
    // The leader has no term 3: resume at the follower's first entry of that term.
    [InlineData(new long[] { 1, 1, 4, 4, 4 }, 5, 3, 2, 2)]
    [InlineData(new long[] { 1, 1, 4, 4, 4 }, 4, 0, 3, 3)] // The follower's log ends at index 2.
    [InlineData(new long[] { 1, 1, 4, 4, 4 }, 4, 0, 9, 4)] // A conflict hint beyond the rejected index is ignored.
    [InlineData(new long[] { 1, 1, 4, 4, 4 }, 4, 0, -3, 1)] // A conflict hint below the first log index is clamped.
    [InlineData(new long[] { 4 }, 1, 3, 1, 1)]
    public void Leader_backtracks_a_whole_term_after_a_conflict(
        long[] leader, long rejected, long conflictTerm, long conflictIndex, long next) =>
        Assert.Equal(next, LogMatching.NextIndexAfterConflict(LogOf(leader).View, rejected, conflictTerm, conflictIndex));

    [Fact]
    [Trait("Category", TestSeed.Category)]
    public void Leader_backtracks_within_its_log_for_any_conflict_hint() =>
        Gen.Select(LogPairs.Histories, Gen.Long[-5, 60], Gen.Long[-5, 60], Gen.Int[0, 1000]).TryEach(
            static (history, conflictTerm, conflictIndex, position) =>
            {
                var log = LogPairs.Build(history).Leader.View;
                var rejected = 1 + (position % (log.LastIndex + 1));
                var next = LogMatching.NextIndexAfterConflict(log, rejected, conflictTerm, conflictIndex);
                return next >= 1 && next - 1 < rejected && next <= log.LastIndex + 1;
            },
            inputs: 2000);

    /// <summary>
    /// Any two logs that satisfy the Log Matching property converge within one round trip per term plus two, the last of
    /// which delivers the entries.
    /// </summary>
    [Fact]
    [Trait("Category", TestSeed.Category)]
    public void Any_two_logs_converge_in_about_one_round_trip_per_term() =>
        LogPairs.Histories.TryEach(
            static history =>
            {
                var (leader, follower) = LogPairs.Build(history);
                var bound = leader.Distinct().Union(follower.Distinct()).Count() + 2;
                var rounds = Converge(leader, follower);
                Assert.Equal(TermsOf(leader.View), TermsOf(follower.View));
                Assert.InRange(rounds, 1, bound);
            },
            inputs: 3000);

    [Fact]
    public void Ten_thousand_conflicting_entries_of_one_term_are_replaced_in_two_round_trips()
    {
        var leader = LogOf([1, .. Times(10_000, 3)]);
        var follower = LogOf([1, .. Times(10_000, 2)]);
        Assert.Equal(2, Converge(leader, follower));
        Assert.Equal(TermsOf(leader.View), TermsOf(follower.View));
    }

    /// <summary>
    /// Simulates AppendEntries between a newly elected leader and a follower, and returns the number of round trips.
    /// </summary>
    private static int Converge(RaftLog leader, RaftLog follower)
    {
        var next = leader.LastIndex + 1;
        for (var rounds = 1; ; rounds++)
        {
            Assert.InRange(rounds, 1, 1000);
            var previous = next - 1;
            var entries = leader.View.Slice(next, int.MaxValue, long.MaxValue);
            var match = LogMatching.Check(follower.View, previous, leader.TermAt(previous)!.Value, entries);
            if (!match.IsMatch)
            {
                var back = LogMatching.NextIndexAfterConflict(leader.View, previous, match.ConflictTerm, match.ConflictIndex);
                Assert.True(back < next, "each rejection must decrease the leader's next index");
                next = back;
                continue;
            }

            if (match.KnownEntries < entries.Length)
            {
                var first = entries[match.KnownEntries].Index;
                if (first <= follower.LastIndex)
                {
                    follower.TruncateFrom(first);
                }

                follower.Append(entries[match.KnownEntries..]);
            }

            Assert.Equal(leader.LastIndex, match.MatchIndex);
            if (follower.LastIndex > match.MatchIndex)
            {
                // The follower's log is longer than the leader's. The leader's next entry would truncate it.
                follower.TruncateFrom(match.MatchIndex + 1);
            }

            return rounds;
        }
    }
}
