using Raft.Tests.Infrastructure;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Actors.Replication;

/// <summary>
/// Tests how many round trips the leader needs to repair a follower's diverged log. "The follower can include the term of the
/// conflicting entry and the first index it stores for that term ... one AppendEntries RPC will be required for each term
/// with conflicting entries, rather than one RPC per entry" (dissertation 3.5).
/// </summary>
public sealed class DivergedLogTests(ITestOutputHelper output) : ScenarioTest(output)
{
    [Fact]
    public async Task Ten_thousand_conflicting_entries_of_one_term_cost_at_most_three_rejections()
    {
        var rejections = await Repair([1, .. Times(10_000, 3)], [1, .. Times(10_000, 2)]);
        Assert.InRange(rejections, 1, 3);
    }

    [Fact]
    public async Task Ten_thousand_missing_entries_cost_at_most_three_rejections()
    {
        var rejections = await Repair([1, .. Times(10_000, 3)], [1]);
        Assert.InRange(rejections, 1, 3);
    }

    [Fact]
    public async Task Ten_thousand_extra_uncommitted_entries_are_truncated()
    {
        var rejections = await Repair([1, 1, 1, 4], [1, .. Times(10_000, 2)]);
        Assert.InRange(rejections, 1, 3);
    }

    [Fact]
    public async Task Fifty_conflicting_terms_cost_one_round_trip_each()
    {
        // The leader's log has the odd terms 3 to 101 and the follower's the even ones 2 to 100, four entries each.
        var rejections = await Repair(
            [1, .. Enumerable.Range(1, 50).SelectMany(static term => Times(4, (2 * term) + 1))],
            [1, .. Enumerable.Range(1, 50).SelectMany(static term => Times(4, 2 * term))]);
        Assert.InRange(rejections, 1, 52);
    }

    [Fact]
    public async Task Terms_shared_by_both_logs_cost_no_extra_round_trips()
    {
        // Both logs share terms 1 to 41. After that, the follower has two terms that the leader lacks, and the leader has ten
        // later terms.
        long[] common = [1, .. Enumerable.Range(2, 40).SelectMany(static term => Times(4, term))];
        var rejections = await Repair(
            [.. common, .. Enumerable.Range(51, 10).SelectMany(static term => Times(4, term))],
            [.. common, 42, 42, 43, 43, 43]);
        Assert.InRange(rejections, 1, 4);
    }

    /// <summary>
    /// Starts a leader and a follower with the given logs and waits until the logs match. Returns the number of rejected
    /// AppendEntries requests.
    /// </summary>
    private async Task<int> Repair(long[] leaderLog, long[] followerLog)
    {
        OnlyCandidate(1);
        var term = Math.Max(leaderLog[^1], followerLog[^1]);
        Network.Records = static message => message is AppendEntriesResponse { Success: false };
        var follower = await StartWithLog(SettingsOf(2, 2), term, ConfigurationOf(2), followerLog);
        var leader = await StartWithLog(SettingsOf(1, 2), term, ConfigurationOf(2), leaderLog);
        await LeaderAmong(leader);
        var rejections = Network.Delivered.Count;
        var terms = await AwaitEqualLogs(leader, follower);
        Assert.Equal(leaderLog, terms.Take(leaderLog.Length));
        return rejections;
    }
}
