using Raft.TestKit.Network;
using Raft.TestKit.World;

namespace Raft.Simulation.Invariants;

/// <summary>
/// Checks that a running server responds to each read within <c>raft.reads.timeout</c> by its own clock, regardless of the
/// state of its leader and links. Each read is checked at its deadline, not at the end of the run. Only sending the response
/// is required, not delivering it.
/// </summary>
internal sealed class ReadDeadlines(SimulatedWorld world, RaftRules rules, RaftSettings settings)
{
    // Used only for lookups and never enumerated, so its order does not affect determinism.
    private readonly HashSet<long> _waiting = [];

    /// <summary>
    /// The extra time allowed after a read's deadline. A server checks deadlines once per heartbeat interval, and a busy
    /// server first handles the messages already queued.
    /// </summary>
    private TimeSpan Slack => settings.HeartbeatTimeout + TimeSpan.FromMilliseconds(500);

    /// <summary>Records that a request arrived at an incarnation of a server.</summary>
    public void OnRequestArrived(long id, Incarnation incarnation, IRaftRequest request)
    {
        if (HasDeadline(request) && !incarnation.IsStopping)
        {
            _waiting.Add(id);
            ScheduleCheck(id, incarnation, request, world.Now);
        }
    }

    /// <summary>Records that a server sent its response.</summary>
    public void OnResponseSent(long id) => _waiting.Remove(id);

    /// <summary>
    /// Returns whether the receiving server must respond in time. A forwarded request is the leader's responsibility, and may
    /// be lost in transit.
    /// </summary>
    private bool HasDeadline(IRaftRequest request) => request switch
    {
        VerifyLeader => true,
        Read
        {
            Consistency: ReadConsistency.Linearizable or ReadConsistency.Lease,
        } => settings.ApplyOnFollower != ApplyOnFollower.Forward,
        Read => true,
        _ => false,
    };

    private void ScheduleCheck(long id, Incarnation incarnation, IRaftRequest request, long since)
    {
        var due = since + ((settings.Reads.Timeout + Slack) / incarnation.ClockRate).Ticks;
        world.Schedule(new TimeSpan(due - world.Now), null, () =>
        {
            var pausedUntil = Math.Max(incarnation.PausedUntil, incarnation.FrozenUntil);
            if (!incarnation.IsAlive || !_waiting.Contains(id))
            {
                _waiting.Remove(id);
            }
            else if (pausedUntil > since)
            {
                // A paused or frozen server cannot respond, so restart the deadline.
                ScheduleCheck(id, incarnation, request, pausedUntil);
            }
            else
            {
                rules.Report(
                    $"operation {id} ({MessageText.Of(request)}) arrived at {incarnation} at "
                        + $"{new TimeSpan(since).TotalSeconds:0.000} s and got no response, although raft.reads.timeout is "
                        + $"{settings.Reads.Timeout.TotalSeconds} s");
            }
        });
    }
}
