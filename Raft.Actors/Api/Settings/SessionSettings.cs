namespace Raft;

/// <summary>Limits for client sessions (<c>raft.sessions</c>; dissertation 6.3).</summary>
/// <remarks>
/// The leader writes its limits into the log entry that registers a session, so all replicas enforce the same values.
/// Instances are immutable.
/// </remarks>
[SettingsSection("raft.sessions")]
internal sealed record SessionSettings
{
    /// <summary>Creates the settings with the defaults of reference.conf.</summary>
    public SessionSettings() => SettingsBinder.SetDefaults(this);

    /// <summary>
    /// How long a session may be idle before it expires, measured by the timestamps of log entries (<c>timeout</c>). Must be
    /// at least 1 second. The default is 10 minutes.
    /// </summary>
    /// <remarks>
    /// If the value is too low, a paused client loses its session and cannot find out whether its last command was applied.
    /// </remarks>
    [Setting(min: "1s")]
    public TimeSpan Timeout { get; init; }

    /// <summary>
    /// The maximum number of open sessions (<c>max-sessions</c>). Further registrations are rejected with
    /// <see cref="SessionLimitReached"/> until sessions close or expire. Must be positive. The default is 10,000.
    /// </summary>
    [Setting(positive: true)]
    public int MaxSessions { get; init; }

    /// <summary>The maximum number of results retained per session, which also limits its commands in flight.</summary>
    internal int MaxResults { get; init; } = 1024;

    /// <summary>
    /// The maximum size of a retained result, in bytes (<c>max-result-bytes</c>). A larger result is returned once, and
    /// retries learn only that the command was applied. Must be positive. The default is 64 KiB.
    /// </summary>
    [Setting(size: true, positive: true)]
    public int MaxResultBytes { get; init; }

    /// <summary>
    /// The maximum total size of the retained results of all sessions, in bytes (<c>max-retained-bytes</c>). At the limit,
    /// further session commands are refused. Must be at least <see cref="MaxResultBytes"/>. The default is 64 MiB.
    /// </summary>
    /// <remarks>Every server holds the retained results in memory, and every snapshot contains them.</remarks>
    [Setting(size: true)]
    public long MaxRetainedBytes { get; init; }

    internal void Validate() => RaftSettings.Check(
        MaxRetainedBytes >= MaxResultBytes, "raft.sessions.max-retained-bytes", MaxRetainedBytes,
        $"must be at least raft.sessions.max-result-bytes ({MaxResultBytes})");
}
