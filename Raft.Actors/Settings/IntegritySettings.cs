namespace Raft.Actors.Settings;

/// <summary>The section <c>raft.integrity</c>: consistency checks, scrubbing and repair (docs/integrity.md).</summary>
public sealed record IntegritySettings
{
    private static readonly TimeSpan MaxInterval = TimeSpan.FromDays(7);

    /// <summary>
    /// <c>check-interval</c>: the pause between two comparisons of the replicas while commands are applied. At most 7 days;
    /// a minute by default. Zero turns checks off on this server. Shorter: divergence is found sooner, at more CPU time.
    /// </summary>
    public TimeSpan CheckInterval { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// <c>check-delay</c>: the time from the reason for a check, such as a restarted server, to the check. Above zero, at most
    /// 7 days; 2 s by default. It keeps checks away from elections.
    /// </summary>
    public TimeSpan CheckDelay { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary><c>hash-bytes-per-second</c>: the rate at which a check reads the state. Above zero; 64 MiB by default.</summary>
    public long HashBytesPerSecond { get; init; } = 64L * 1024 * 1024;

    /// <summary>
    /// <c>scrub-interval</c>: the pause between two passes over all stored data. At most 7 days; 6 hours by default. Zero turns
    /// scrubbing off.
    /// </summary>
    public TimeSpan ScrubInterval { get; init; } = TimeSpan.FromHours(6);

    /// <summary><c>scrub-bytes-per-second</c>: the rate at which a scrubber reads. Above zero; 8 MiB by default.</summary>
    public long ScrubBytesPerSecond { get; init; } = 8L * 1024 * 1024;

    /// <summary>
    /// <c>max-repairs</c>: how often a server repairs its state within an hour. At the next fault it stays out of service until
    /// its process restarts. Above zero; 3 by default.
    /// </summary>
    public int MaxRepairs { get; init; } = 3;

    internal bool IsScrubbingOn => ScrubInterval > TimeSpan.Zero;

    /// <summary>
    /// Returns the delay of the first pass after a start: early, because a start often follows trouble with the disk, and
    /// spread out, because a process may start a thousand groups.
    /// </summary>
    internal TimeSpan FirstScrubDelay(Random random) =>
        TimeSpan.FromTicks(Math.Min(ScrubInterval.Ticks, 10 * TimeSpan.TicksPerMinute)) * (0.1 + (0.9 * random.NextDouble()));

    internal void Validate()
    {
        const string Range = "must be between zero and 7 days";
        RaftSettings.Check(IsInRange(CheckInterval), "raft.integrity.check-interval", CheckInterval, Range);
        RaftSettings.Positive(CheckDelay, "raft.integrity.check-delay");
        RaftSettings.Check(IsInRange(CheckDelay), "raft.integrity.check-delay", CheckDelay, Range);
        RaftSettings.Positive(HashBytesPerSecond, "raft.integrity.hash-bytes-per-second");
        RaftSettings.Check(IsInRange(ScrubInterval), "raft.integrity.scrub-interval", ScrubInterval, Range);
        RaftSettings.Positive(ScrubBytesPerSecond, "raft.integrity.scrub-bytes-per-second");
        RaftSettings.Positive(MaxRepairs, "raft.integrity.max-repairs");
    }

    private static bool IsInRange(TimeSpan interval) => interval >= TimeSpan.Zero && interval <= MaxInterval;
}
