namespace Raft;

/// <summary>Settings for read timeouts, bounded staleness and leader leases (<c>raft.reads</c>; dissertation 6.4).</summary>
/// <remarks>Instances are immutable.</remarks>
[SettingsSection("raft.reads")]
internal sealed record ReadSettings
{
    /// <summary>Creates the settings with the defaults of reference.conf.</summary>
    public ReadSettings() => SettingsBinder.SetDefaults(this);

    /// <summary>
    /// How long a read may wait for a quorum and for the state machine to reach the read index before it fails with
    /// <see cref="ReadTimedOut"/> (<c>timeout</c>). A read can override this value. Must be positive. The default is
    /// 5 seconds.
    /// </summary>
    [Setting(positive: true)]
    public TimeSpan Timeout { get; init; }

    /// <summary>The limit of a bounded-staleness read that does not specify its own.</summary>
    internal TimeSpan MaxStaleness { get; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Whether a leader serves reads with <c>Lease</c> consistency without a heartbeat round (<c>lease</c>). Must be the same
    /// on every server. The default is <see langword="false"/>.
    /// </summary>
    /// <remarks>
    /// Lease reads are linearizable only while clock drift stays within <see cref="MaxClockDrift"/>. Suspending a virtual
    /// machine together with its clock violates this assumption. With leases enabled, a server grants no votes for one
    /// heartbeat timeout after it starts.
    /// </remarks>
    [Setting]
    public bool Lease { get; init; }

    /// <summary>
    /// The maximum amount by which two servers' clocks may drift apart during one heartbeat timeout (<c>max-clock-drift</c>).
    /// Must not be negative, and must be less than the heartbeat timeout if <see cref="Lease"/> is enabled. The default is
    /// 100 ms.
    /// </summary>
    /// <remarks>
    /// If the actual drift is larger, lease reads may be stale. A higher value shortens the leader lease accordingly.
    /// </remarks>
    [Setting(min: "0")]
    public TimeSpan MaxClockDrift { get; init; }

    internal void Validate(TimeSpan heartbeatTimeout) => RaftSettings.Check(
        !Lease || MaxClockDrift < heartbeatTimeout, "raft.reads.max-clock-drift", MaxClockDrift,
        $"must be below raft.heartbeat-timeout ({heartbeatTimeout.TotalMilliseconds:0.###} ms), or no time is left for "
            + "the leader lease");
}
