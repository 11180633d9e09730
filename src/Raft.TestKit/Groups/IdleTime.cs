using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.TestKit.Groups;

/// <summary>
/// Advances a test group, and skips the time in which it would only exchange heartbeats. Wall clocks and log time jump. The
/// monotonic clocks do not, because every election timeout would expire.
/// </summary>
/// <param name="runner">Runs the group.</param>
/// <param name="findLeader">Returns the leader, or null if the group has not settled.</param>
/// <param name="tell">Sends a request to that leader.</param>
internal sealed class IdleTime(TestRunner runner, Func<SimulatedServer?> findLeader, Action<IRaftRequest> tell)
{
    // A round of heartbeats, and the tick in which the leader compares the clocks.
    private static readonly TimeSpan CatchUpTime = TimeSpan.FromMilliseconds(300);

    // Elections, upgrades and backfills follow a start or a fault, and wait for monotonic time.
    private static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(10);

    // A leader looks at its next timer once in each interval.
    private static readonly TimeSpan TimerMargin =
        new RaftSettings { Group = "test", ServerId = default }.LogTimeInterval + TimeSpan.FromSeconds(1);

    private TimeSpan _disturbedAt;

    /// <summary>Whether the clocks have just jumped, so that a leader's warning about them means nothing.</summary>
    public bool IsCatchingUp { get; private set; }

    private SimulatedWorld World => runner.World;

    /// <summary>Records that a server was started, killed, isolated or reconnected.</summary>
    public void OnDisturbed() => _disturbedAt = World.Elapsed;

    public void Advance(TimeSpan time)
    {
        var end = World.TotalElapsed + time;
        while (end - World.TotalElapsed is { Ticks: > 0 } remaining)
        {
            var idle = Math.Min((remaining - CatchUpTime).TotalMilliseconds, MeasureIdleMilliseconds(findLeader()));
            IsCatchingUp = idle >= CatchUpTime.TotalMilliseconds && World.Elapsed - _disturbedAt >= SettleTime;
            if (IsCatchingUp)
            {
                // The entry records the log time, which a new leader continues, and expires sessions.
                World.Skipped += TimeSpan.FromMilliseconds((long)idle);
                tell(new ApplyBarrier());
            }

            runner.RunFor(remaining < CatchUpTime ? remaining : CatchUpTime);
            IsCatchingUp = false;
        }
    }

    private double MeasureIdleMilliseconds(SimulatedServer? leader)
    {
        if (leader?.Observe() is not { InFlight: 0 } node || !RecordedOutbox.IsSettledOn(leader))
        {
            return 0;
        }

        // All clocks of a test group are right, so the log's timestamps are the wall time.
        var logTime = (SimulatedScheduler.Epoch + World.TotalElapsed).ToUnixTimeMilliseconds() - node.LogTimeOffset;
        var due = ITimerQueue.Of(leader.StateMachine)?.GetNextDue(node.LogTimeOffset) ?? double.PositiveInfinity;
        return due - logTime - TimerMargin.TotalMilliseconds;
    }
}
