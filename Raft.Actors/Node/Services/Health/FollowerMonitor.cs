using Akka.Event;
using Raft.Actors.Common.Logging;
using Raft.Actors.Common.Telemetry;
using Raft.Actors.Node.Consensus.Leader;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Node.Services.Releases;
using Raft.Actors.Replication;

namespace Raft.Actors.Node.Services.Health;

/// <summary>
/// Judges the health of a leader's followers, and reports their status to observers, metrics and operators.
/// </summary>
internal sealed class FollowerMonitor(
    NodeState state, NodeOutput output, VersionSupport version, ReleaseReadiness release, LeaderState leadership,
    Followers followers, ObservationPublisher observations)
{
    private readonly FollowerFailureDetector _failureDetector = new();
    private readonly TimeSpan _since = state.Now;

    /// <summary>Whether a follower that responds has yet to finish its data check.</summary>
    public bool IsAnyChecking => followers.Members.Any(
        follower => follower.State?.Release?.IsChecking == true && TimeSinceContactWith(follower) < state.Settings.MaxLag);

    /// <summary>Publishes failed and resumed heartbeats, and the progress of snapshot transfers, to observers.</summary>
    public void OnTick()
    {
        var group = state.Settings.Group;
        var self = state.Self;
        var now = state.Now;
        _failureDetector.Retain(follower => followers.Find(follower) is not null);
        foreach (var follower in followers.Members)
        {
            var id = follower.Server.Id;
            switch (_failureDetector.Check(id, LastContactWith(follower), now, state.Settings.HeartbeatTimeout))
            {
                case { } silentFor when silentFor > TimeSpan.Zero:
                    output.Logger.Info("{Server} lost contact with follower {Follower}", state.Name, id);
                    observations.Publish(new HeartbeatFailed(group, self, id, silentFor));
                    break;
                case not null:
                    observations.Publish(new HeartbeatResumed(group, self, id));
                    break;
            }

            if (follower.Transfer is { } transfer && follower.PublishedTransfer != transfer.Progress)
            {
                var progress = transfer.Progress;
                follower.PublishedTransfer = progress;
                observations.PublishSnapshotProgress(
                    SnapshotActivity.Sending, id, progress.Index, progress.BytesSent, progress.Bytes);
            }
        }

        if (ServerMetrics.AreFollowerGaugesEnabled)
        {
            state.Metrics.SetFollowers(leadership.Term, [.. followers.Members.Select(MetricsOf)]);
        }
    }

    /// <summary>
    /// Returns why a follower is not healthy, or null. Health checks, the verdict and the choice of a successor all use this.
    /// </summary>
    public string? FindProblem(FollowerActors follower)
    {
        if (!(TimeSinceContactWith(follower) < state.Settings.MaxLag))
        {
            return "it does not respond to the leader";
        }

        var reported = followers.FindIncompatibility(follower.Server.Id) ?? follower.NotServing ?? follower.State?.Lagging;
        if (follower.Transfer is { Progress: var progress })
        {
            var receiving = $"it is receiving the leader's state ({ProgressText.Describe(progress)})";
            return reported is null ? receiving : $"{reported}; {receiving}";
        }

        if (reported is not null)
        {
            return reported;
        }

        return follower.Progress?.State == ProgressState.Replicate ? null : "it has yet to store the leader's entries";
    }

    /// <inheritdoc cref="Heartbeat.FewestFindings"/>
    public long FindFewestFindings()
    {
        var countsOwn = release.IsAdmitted || MayEndBetter(release.Fitness, state.Identity.Build);
        var fewest = countsOwn ? release.Fitness?.Findings ?? 0 : long.MaxValue;
        foreach (var follower in followers.Members)
        {
            if (IsResponding(follower) && MayEndBetter(follower.State?.Release, follower.Report?.Build))
            {
                fewest = Math.Min(fewest, follower.State?.Release?.Findings ?? 0);
            }
        }

        return fewest;
    }

    /// <summary>Returns the replication status of each follower.</summary>
    public IEnumerable<FollowerStatus> Statuses() => followers.Members.Select(StatusOf);

    private bool IsResponding(FollowerActors follower) =>
        (TimeSinceContactWith(follower) ?? state.Now - _since) < state.Settings.MaxLag && follower.NotServing is null;

    /// <summary>
    /// The findings of a check that still runs can only grow, so the others wait for it. That is needless once a member of the
    /// same build has ended its own.
    /// </summary>
    private bool MayEndBetter(ReleaseFitness? fitness, ServerBuild? build)
    {
        if (fitness is not { IsChecking: true } || build is null)
        {
            return true;
        }

        var hasEndedHere = build == state.Identity.Build && release.Fitness is { IsChecking: false };
        return !hasEndedHere && !HasEndedOnFollower(build);
    }

    private bool HasEndedOnFollower(ServerBuild build) => followers.Members.Any(
        follower => follower.Report?.Build == build && follower.State?.Release is { IsChecking: false }
            && IsResponding(follower));

    private TimeSpan? LastContactWith(FollowerActors follower) => leadership.Lease.LastContact(follower.Server.Id);

    private TimeSpan? TimeSinceContactWith(FollowerActors follower) => state.Now - LastContactWith(follower);

    private FollowerSample MetricsOf(FollowerActors follower) => new(
        follower.Server.Id,
        Math.Max(0, state.Log.LastIndex - (follower.Progress?.MatchIndex ?? 0)),
        LastContactWith(follower) ?? _since);

    private FollowerStatus StatusOf(FollowerActors follower) => new(
        follower.Server.Id,
        follower.Progress?.State ?? ProgressState.Probe,
        follower.Progress?.MatchIndex ?? 0,
        follower.Progress?.NextIndex ?? leadership.Commitment.StartIndex,
        TimeSinceContactWith(follower))
    {
        Problem = FindProblem(follower),
        Transfer = follower.Transfer?.Progress,
        Build = follower.Report?.Build,
        Software = follower.Capabilities?.Software,
        UnsupportedTypeCount = follower.Capabilities is { } capabilities
            ? version.Capabilities.Types.Count(type => !capabilities.SupportsType(type))
            : 0,
    };
}
