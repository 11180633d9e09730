namespace Raft;

/// <summary>Settings for the delivery of outbox messages (<c>raft.outbox</c>).</summary>
/// <remarks>Instances are immutable.</remarks>
[SettingsSection("raft.outbox")]
internal sealed record OutboxSettings
{
    /// <summary>Creates the settings with the defaults of reference.conf.</summary>
    public OutboxSettings() => SettingsBinder.SetDefaults(this);

    /// <summary>
    /// The size of the undelivered messages of one type at which <see cref="OutboxFull"/> begins, in bytes
    /// (<c>max-bytes</c>). Must be positive. The default is 64 MiB.
    /// </summary>
    [Setting(size: true, positive: true)]
    public long MaxBytes { get; init; }

    /// <summary>
    /// The number of messages that a leader passes to one handler at once (<c>max-concurrency</c>). Must be positive. The
    /// default is 16.
    /// </summary>
    [Setting(positive: true)]
    public int MaxConcurrency { get; init; }

    /// <summary>
    /// How long a handler may take before its cancellation token is signalled (<c>timeout</c>). Must be positive. The
    /// default is 30 seconds.
    /// </summary>
    [Setting(positive: true, max: "1d")]
    public TimeSpan Timeout { get; init; }

    /// <summary>
    /// The longest pause between two attempts to deliver a message (<c>max-backoff</c>). Must be positive. The default is 30
    /// seconds.
    /// </summary>
    [Setting(positive: true, max: "1d")]
    public TimeSpan MaxBackoff { get; init; }

    /// <summary>
    /// How long a message may wait before the health check <c>outbox</c> fails (<c>stuck-after</c>). Must be positive. The
    /// default is 1 minute.
    /// </summary>
    [Setting(positive: true)]
    public TimeSpan StuckAfter { get; init; }

    /// <summary>
    /// The pause after the first failed attempt, which then doubles (<c>min-backoff</c>). Must be positive. The default is 100
    /// milliseconds.
    /// </summary>
    [Setting(positive: true, max: "1d")]
    public TimeSpan MinBackoff { get; init; }

    /// <summary>
    /// The number of attempts after which a message is parked for an operator (<c>max-attempts</c>). Must be positive. The
    /// default is 200, which takes at least 75 minutes.
    /// </summary>
    [Setting(positive: true)]
    public int MaxAttempts { get; init; }

    /// <summary>
    /// How long a leadership transfer or a graceful stop waits for running handlers (<c>drain-timeout</c>). Must be positive. The
    /// default is 3 seconds.
    /// </summary>
    [Setting(positive: true, max: "1d")]
    public TimeSpan DrainTimeout { get; init; }

    /// <summary>Whether this server delivers nothing while it leads (<c>paused</c>). The default is false.</summary>
    [Setting]
    public bool Paused { get; init; }
}
