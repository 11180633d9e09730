using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node;

/// <summary>Tests how the leader replicates to a restarted server.</summary>
public sealed class LostFollowerJournalTests(ITestOutputHelper output) : ScenarioTest(output)
{
    /// <summary>
    /// A follower that loses acknowledged entries violates Raft's assumptions. The leader stops counting its match index and
    /// retries with backoff.
    /// </summary>
    [Fact]
    public async Task Leader_retries_with_backoff_when_a_follower_lost_its_journal()
    {
        var follower = ProbeAs(2);
        await StartWithLog(WithoutStepDown(SettingsOf(1, 2)), term: 1, ConfigurationOf(2), 1);
        Accept(follower, await Elect(follower));
        var started = Now;
        Send(this[1], "a");
        for (var i = 0; i < 6; i++)
        {
            Reject(follower, await Next<AppendEntries>(follower), lastLogIndex: 0);
        }

        // The retry delays are 50, 100, 200, 200 and 200 ms, and jitter shortens each by up to 20%.
        Assert.True(Now - started > TimeSpan.FromMilliseconds(600), $"six rejections within {Now - started}");
        Accept(follower, await Next<AppendEntries>(follower));
        await Eventually(() =>
        {
            Assert.Equal(["a"], this[1].Applied.AsEnumerable());
            return Task.CompletedTask;
        });
    }
}
