using Raft.Hosting.Health;
using Raft.Tests.Actors.StateMachine;

namespace Raft.Tests.Actors.Node.Consensus.Leader;

/// <summary>Tests a group in which failing snapshots fill the logs of some servers.</summary>
public sealed class FullLogTests
{
    private readonly FaultyGroup _group = new(isDurable: false);

    [Fact]
    public void Leader_with_a_full_log_names_the_cause_and_transfers_leadership()
    {
        var first = _group.Leader;
        _group.Fail(first, "blocks");

        Assert.Contains("planted failure at blocks", _group.Fill().Message, StringComparison.Ordinal);
        _group.Run(TimeSpan.FromSeconds(5));

        Assert.NotSame(first, _group.Leader);
        Assert.IsType<Applied>(_group.Apply());
        Assert.Contains($"{first.Id} stores no commands: its log is full", Health().Problem, StringComparison.Ordinal);
        Assert.Equal(0, Health().Tolerance);

        _group.Heal();
        _group.Run(TimeSpan.FromSeconds(40));
        Assert.Null(Health().Problem);
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(1, true)]
    public void Leader_stays_and_serves_reads_unless_a_majority_has_room(int otherFailures, bool isDown)
    {
        var first = _group.Leader;
        var term = first.Observe()!.Value.Term;
        _group.Fail(first, "blocks");
        foreach (var follower in _group.Followers.Take(otherFailures))
        {
            _group.Fail(follower, "blocks");
            if (isDown)
            {
                _group.Kill(follower);
            }
        }

        _group.Fill();
        _group.Run(TimeSpan.FromSeconds(60));

        Assert.Equal(term, _group.Leader.Observe()!.Value.Term);
        Assert.IsType<ReadResult>(_group.Ask(first, new Read("count")));
        Assert.Equal(-1, Health().Tolerance);
        Assert.Contains($"{first.Id} stores no commands", Health().Problem, StringComparison.Ordinal);
    }

    [Fact]
    public void Failing_snapshots_are_reported_before_the_log_is_full()
    {
        _group.Fail(_group.Leader, "take");
        for (var count = 0; count < FaultyGroup.CommandsPerLog * 2 / 3; count++)
        {
            Assert.IsType<Applied>(_group.Apply());
        }

        _group.Run(TimeSpan.FromSeconds(1));

        Assert.Contains("planted failure at take", Health().Problem, StringComparison.Ordinal);
        Assert.Equal(1, Health().Tolerance);
    }

    private GroupHealth Health() => GroupHealth.Of("test", _group.Statuses());
}
