using Raft.TestKit.Servers;

namespace Raft.Tests.Actors.StateMachine;

/// <summary>Tests that a snapshot's callback that throws or is slow costs at most that snapshot.</summary>
public sealed class SnapshotCallbackTests
{
    private const long Commands = 1 + 15;

    public static TheoryData<bool, bool, string> Failures
    {
        get
        {
            var data = new TheoryData<bool, bool, string> { { true, false, "mark" } };
            foreach (var isDurable in new[] { false, true })
            {
                Array.ForEach(["take", "blocks", "view-dispose"], point => data.Add(isDurable, true, point));
                Array.ForEach(
                    ["begin", "add", "complete", "restore-dispose", "add,restore-dispose"],
                    points => data.Add(isDurable, false, points));
            }

            return data;
        }
    }

    [Theory]
    [MemberData(nameof(Failures))]
    public void Failing_callback_restarts_no_node_and_changes_no_state(bool isDurable, bool isOnLeader, string points)
    {
        var group = new FaultyGroup(isDurable);
        var leader = group.Leader;
        var behind = FallBehind(group);
        Array.ForEach(points.Split(','), point => group.Fail(isOnLeader ? leader : behind, point));
        group.Ask(leader, new ApplyBarrier());
        group.Ask(leader, new TakeSnapshot());
        group.Start(behind);
        group.Run(TimeSpan.FromSeconds(5), () => behind.Observe() is not null);
        var nodes = (leader.Incarnation!.Node, behind.Incarnation!.Node);

        group.Run(TimeSpan.FromSeconds(20));

        Assert.True(group.Failures > 0);
        if (behind.Observe()!.Value.HasState)
        {
            Assert.Contains(FaultyGroup.CountOn(behind), new[] { 0, 1, Commands });
            Assert.Equal(behind.Observe()!.Value.LastApplied >= Commands, FaultyGroup.CountOn(behind) == Commands);
        }

        group.Heal();
        group.Run(TimeSpan.FromSeconds(45));
        Assert.Equal(Commands, FaultyGroup.CountOn(behind));
        Assert.Equal(nodes, (leader.Incarnation!.Node, behind.Incarnation!.Node));
        Assert.Equal(0, group.OpenViews);
    }

    [Fact]
    public void Follower_whose_own_snapshots_fail_installs_the_leaders()
    {
        var group = new FaultyGroup(isDurable: false);
        var follower = group.Followers[0];
        group.Fail(follower, "take");
        for (var count = 0; count < 2 * FaultyGroup.CommandsPerLog; count++)
        {
            Assert.IsType<Applied>(group.Apply());
        }

        group.Run(TimeSpan.FromSeconds(10));

        Assert.Equal(FaultyGroup.CountOn(group.Leader), FaultyGroup.CountOn(follower));
    }

    [Fact]
    public void Null_snapshot_is_refused()
    {
        var group = new FaultyGroup(isDurable: false);
        group.Fail(group.Leader, "null");

        var refusal = Assert.IsType<SnapshotNotTaken>(group.Ask(group.Leader, new TakeSnapshot()));

        Assert.Contains("null instead of a snapshot", refusal.Message, StringComparison.Ordinal);
    }

    /// <summary>A simulated call takes no time, so the state machine's actor is blocked right after it.</summary>
    [Theory]
    [InlineData("add", 25, 1)]
    [InlineData("request", 25, 1)]
    [InlineData("request", 100, 2)]
    public void State_on_disk_arrives_although_one_side_is_slow(string point, int seconds, int attempts)
    {
        // Without consistency checks the log stands still, so the blocked leader does not lag, and keeps leading.
        var group = new FaultyGroup(isDurable: true, isCanonical: false) { PaddingBlocks = 400 };
        var leader = group.Leader;
        var behind = FallBehind(group);
        var begun = 0;
        var isBlocked = false;
        group.At(behind, "mark", () =>
        {
            begun++;
            isBlocked = false;
            BlockOnce("request", leader);
        });
        group.At(behind, "add", () => BlockOnce("add", behind));

        group.Start(behind);
        group.Run(TimeSpan.FromSeconds(200), () => behind.Observe()?.LastApplied >= Commands);

        Assert.Equal(Commands, FaultyGroup.CountOn(behind));
        Assert.Equal(attempts, begun);

        void BlockOnce(string at, SimulatedServer server)
        {
            if (at == point && !isBlocked)
            {
                isBlocked = true;
                server.Incarnation!.BlockedUntil = (group.Now + TimeSpan.FromSeconds(seconds)).Ticks;
            }
        }
    }

    private static SimulatedServer FallBehind(FaultyGroup group)
    {
        var behind = group.Followers[0];
        group.Kill(behind);
        for (var count = 1; count < Commands; count++)
        {
            Assert.IsType<Applied>(group.Apply());
        }

        group.Run(TimeSpan.FromSeconds(15));
        return behind;
    }
}
