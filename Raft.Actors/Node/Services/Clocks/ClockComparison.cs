using Akka.Event;
using Raft.Actors.Common.Logging;
using Raft.Actors.Node.Consensus.Leader;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Replication;
using Raft.Actors.StateMachine.Replica.Workers;

namespace Raft.Actors.Node.Services.Clocks;

/// <summary>
/// Compares the wall clocks that the followers report in their heartbeat responses with the leader's. A follower has read its
/// clock between the heartbeat's departure and the response's arrival, which bounds it (Cristian, "Probabilistic clock
/// synchronization", 1989).
/// </summary>
internal sealed class ClockComparison(
    NodeState state, NodeOutput output, LeaderState leadership, Followers followers, GroupClock group, ClockRecorder recorder)
{
    private readonly Dictionary<ServerId, Sample> _samples = [];
    private readonly LogRateLimiter _logLimiter = new();

    // The test kit can skip time, which outdates the samples of earlier heartbeats.
    private (TimeSpan Total, TimeSpan At) _skipped = (state.SkippedTime(), TimeSpan.MinValue);

    /// <summary>Describes a clock that disagrees with the others; null if there is none.</summary>
    public string? Problem { get; private set; }

    private TimeSpan MaxAge => state.Settings.HeartbeatTimeout;

    public void OnHeartbeatAcknowledged(HeartbeatAcknowledged acknowledged)
    {
        if (acknowledged.WallClock is not { } wallClock)
        {
            return;
        }

        var server = acknowledged.Header.From;
        var isKnown = _samples.TryGetValue(server, out var previous) && state.Now - previous.At <= MaxAge;
        _samples[server] = new Sample(
            server, wallClock - state.Now.TotalMilliseconds, wallClock - acknowledged.SentAt.TotalMilliseconds, state.Now)
        {
            SentAt = acknowledged.SentAt,
        };

        // Reads cause thousands of heartbeats a second, so the next tick is soon enough for all but the first.
        if (!isKnown)
        {
            Compare();
        }
    }

    /// <summary>Publishes what the recent samples prove. Called on each tick.</summary>
    public void Compare()
    {
        foreach (var sample in _samples.Values)
        {
            if (state.Now - sample.At > MaxAge || followers.Find(sample.Server) is null)
            {
                _samples.Remove(sample.Server);
            }
        }

        group.Set(ComputeBounds());
        var own = SampleOwnClock();
        var offsets = BoundOffset(own);
        leadership.ClockOffset = offsets is var (lowest, highest, ownOffset)
            ? RealTimeEstimate.Update(leadership.ClockOffset, lowest, highest, ownOffset)
            : leadership.ClockOffset;
        recorder.OnCompared(offsets is { } found ? new((long)Math.Floor(found.Lowest), (long)Math.Ceiling(found.Highest)) : null);
        Problem = FindProblem(own);
        if (Problem is not null && _logLimiter.ShouldLog(state.Now, out _))
        {
            output.Logger.Warning("{Server} found that {Problem}", state.Name, Problem);
        }
    }

    private ClockBounds ComputeBounds()
    {
        var voters = _samples.Values.Where(sample => state.Configuration.IsVoter(sample.Server)).ToList();
        var quorum = state.Configuration.QuorumSize;
        if (voters.Count + 1 < quorum)
        {
            return ClockBounds.Unknown;
        }

        voters.Sort(static (left, right) => right.Lowest.CompareTo(left.Lowest));
        var reachedByQuorum = voters.Count < quorum ? double.NegativeInfinity : voters[quorum - 1].Lowest;
        var reachedWithLeader = quorum == 1 ? double.PositiveInfinity : voters[quorum - 2].Lowest;
        voters.Sort(static (left, right) => left.Highest.CompareTo(right.Highest));
        var notPassed = voters.Count < quorum ? double.PositiveInfinity : voters[quorum - 1].Highest;
        var validUntil = quorum == 1 ? TimeSpan.MaxValue : state.Now + MaxAge;
        return new ClockBounds(reachedByQuorum, reachedWithLeader, notPassed, validUntil);
    }

    private Sample SampleOwnClock()
    {
        var before = state.Now;
        var wallClock = state.WallClock().ToUnixTimeMilliseconds();
        return new Sample(state.Self, wallClock - state.Now.TotalMilliseconds, wallClock - before.TotalMilliseconds, before);
    }

    /// <summary>Bounds the difference between the majority's time and the leader's timestamps; null if it is unknown.</summary>
    private (double Lowest, double Highest, double Own)? BoundOffset(Sample own)
    {
        if (_skipped.Total != state.SkippedTime())
        {
            _skipped = (state.SkippedTime(), state.Now);
        }

        List<Sample> voters = [own, .. _samples.Values];
        voters.RemoveAll(sample => !state.Configuration.IsVoter(sample.Server) || sample.SentAt <= _skipped.At);
        var quorum = state.Configuration.QuorumSize;
        if (voters.Count < quorum)
        {
            return null;
        }

        // The real time is one that a majority has reached, and that a majority has not passed.
        var toOffset = state.Now.TotalMilliseconds - leadership.Timestamp;
        voters.Sort(static (left, right) => right.Lowest.CompareTo(left.Lowest));
        var lowest = voters[quorum - 1].Lowest + toOffset;
        voters.Sort(static (left, right) => left.Highest.CompareTo(right.Highest));
        var highest = voters[quorum - 1].Highest + toOffset;
        return (lowest, highest, own.Lowest + toOffset);
    }

    private string? FindProblem(Sample own)
    {
        if (_samples.Values.All(sample => Agree(sample, own)))
        {
            return null;
        }

        Sample[] all = [own, .. _samples.Values];
        var reference = all.MaxBy(CountAgreeingVoters)!;
        var wrong = all.Where(sample => !Agree(sample, reference)).ToList();
        if (wrong.Count == 0)
        {
            return null;
        }

        var others = CountAgreeingVoters(reference) >= state.Configuration.QuorumSize
            ? "the majority"
            : $"that of {reference.Server}, and timers wait for the slower one";
        var seconds = (wrong[0].Lowest - reference.Lowest) / 1000;
        return $"the clock of {wrong[0].Server} is {Math.Abs(seconds):0} s {(seconds > 0 ? "ahead of" : "behind")} {others} "
            + "(raft.health.max-clock-skew). Synchronize the clocks with NTP";

        int CountAgreeingVoters(Sample candidate) =>
            all.Count(other => state.Configuration.IsVoter(other.Server) && Agree(candidate, other));
    }

    private bool Agree(Sample left, Sample right) =>
        Math.Max(left.Lowest - right.Highest, right.Lowest - left.Highest) <= state.Settings.MaxClockSkew.TotalMilliseconds;

    /// <summary>The bounds of a server's wall clock, as offsets from the leader's monotonic clock, in milliseconds.</summary>
    /// <remarks>A class, because LINQ over a struct or a double is JIT-compiled while a new leader's first write waits.</remarks>
    private sealed record Sample(ServerId Server, double Lowest, double Highest, TimeSpan At)
    {
        public TimeSpan SentAt { get; init; } = TimeSpan.MaxValue;
    }
}
