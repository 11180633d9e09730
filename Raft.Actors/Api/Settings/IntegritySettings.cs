namespace Raft;

/// <summary>
/// Settings for consistency checks, scrubbing and repair (<c>raft.integrity</c>). See docs/operations/state-faults.md.
/// </summary>
/// <remarks>Instances are immutable.</remarks>
[SettingsSection("raft.integrity")]
internal sealed record IntegritySettings
{
    /// <summary>Creates the settings with the defaults of reference.conf.</summary>
    public IntegritySettings() => SettingsBinder.SetDefaults(this);

    /// <summary>
    /// The interval between consistency checks, which compare the replicas, while commands are being applied
    /// (<c>check-interval</c>). Must be at most 7 days; zero disables checks on this server. The default is 1 minute.
    /// </summary>
    /// <remarks>A shorter interval detects divergence sooner, but uses more CPU time.</remarks>
    [Setting(min: "0", max: "7d")]
    public TimeSpan CheckInterval { get; init; }

    /// <summary>
    /// Whether a server stops serving if replaying the log gives a low-level state machine another state than it had before
    /// (<c>check-replay</c>). The default is true.
    /// </summary>
    /// <remarks>Turn it off only to accept such a state (docs/operations/state-faults.md, Replay differs).</remarks>
    [Setting]
    public bool CheckReplay { get; init; }

    /// <summary>
    /// The delay between an event that triggers a replica consistency check, such as a server restart, and that check. The delay
    /// keeps checks from coinciding with elections.
    /// </summary>
    internal TimeSpan CheckDelay { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>The rate at which a consistency check hashes the state, in bytes per second.</summary>
    internal long HashBytesPerSecond { get; init; } = 256L * 1024 * 1024;

    /// <summary>
    /// The interval between scrub passes, which verify all stored data (<c>scrub-interval</c>). Must be at most 7 days; zero
    /// disables scrubbing. The default is 6 hours.
    /// </summary>
    [Setting(min: "0", max: "7d")]
    public TimeSpan ScrubInterval { get; init; }

    /// <summary>
    /// The rate at which a scrub pass reads stored data to verify it, in bytes per second (<c>scrub-bytes-per-second</c>).
    /// Must be positive. The default is 8 MiB.
    /// </summary>
    [Setting(size: true, positive: true)]
    public long ScrubBytesPerSecond { get; init; }

    /// <summary>
    /// The maximum number of times per hour that a server repairs its state (<c>max-repairs</c>). After a further fault, the
    /// server stays out of service until its process restarts. Must be positive. The default is 3.
    /// </summary>
    [Setting(positive: true)]
    public int MaxRepairs { get; init; }

    internal bool IsScrubbingEnabled => ScrubInterval > TimeSpan.Zero;

    /// <summary>
    /// Returns the delay before the first scrub pass after startup. It is short because a restart often follows a disk
    /// problem, and randomized because a process may start many groups.
    /// </summary>
    internal TimeSpan FirstScrubDelay(Random random) =>
        TimeSpan.FromTicks(Math.Min(ScrubInterval.Ticks, 10 * TimeSpan.TicksPerMinute)) * (0.1 + (0.9 * random.NextDouble()));
}
