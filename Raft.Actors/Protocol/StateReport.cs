namespace Raft.Actors.Protocol;

/// <summary>A follower's progress and fitness to lead, as reported to the leader.</summary>
/// <param name="LastApplied">The index of the last applied entry.</param>
/// <param name="StoppedAt">
/// The index of the entry on which the state machine throws, leaving the follower running without state; 0 if there is none.
/// </param>
internal sealed record StateReport(long LastApplied, long StoppedAt)
{
    /// <summary>The reason why the follower does not keep up; null if it does.</summary>
    public string? Lagging { get; init; }

    /// <summary>How well the follower's release fits the data; null if its state machine is not typed.</summary>
    public ReleaseFitness? Release { get; init; }

    /// <summary>The follower's <c>raft.leader-priority</c>.</summary>
    public int LeaderPriority { get; init; }

    /// <summary>The number of other voters that the follower cannot reach.</summary>
    public int UnreachablePeers { get; init; }

    /// <summary>The follower's wall clock when it responded, in milliseconds since the Unix epoch.</summary>
    public long WallClock { get; init; }

    /// <summary>How long the follower needs for its work.</summary>
    public Pace Pace { get; init; }

    /// <summary>The follower's <c>raft.metadata</c>.</summary>
    public ServerMetadata Metadata { get; init; } = ServerMetadata.Empty;

    /// <summary>The highest <see cref="GroupLevel"/> that the follower supports.</summary>
    public int SupportedLevel { get; init; } = GroupLevel.First;
}
