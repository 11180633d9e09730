using Akka.Configuration;
using static Raft.Settings.RaftSettingsReader;

namespace Raft.Settings;

/// <summary>Settings for the delivery of outbox messages (<c>raft.outbox</c>).</summary>
/// <remarks>Instances are immutable.</remarks>
public sealed record OutboxSettings
{
    /// <summary>Creates the settings with the defaults of reference.conf.</summary>
    public OutboxSettings()
        : this(Defaults)
    {
    }

    internal OutboxSettings(Config raft)
    {
        MaxBytes = ReadByteSize(raft, "outbox.max-bytes", long.MaxValue);
        MaxConcurrency = ReadInt(raft, "outbox.max-concurrency");
        Timeout = ReadDuration(raft, "outbox.timeout");
        MaxBackoff = ReadDuration(raft, "outbox.max-backoff");
        StuckAfter = ReadDuration(raft, "outbox.stuck-after");
    }

    /// <summary>
    /// The size of the undelivered messages at which <see cref="OutboxFull"/> begins and timers pause, in bytes
    /// (<c>max-bytes</c>). Must be positive. The default is 64 MiB.
    /// </summary>
    public long MaxBytes { get; init; }

    /// <summary>
    /// The number of messages of one type that a leader delivers at the same time (<c>max-concurrency</c>). Must be positive. The
    /// default is 16.
    /// </summary>
    public int MaxConcurrency { get; init; }

    /// <summary>
    /// How long a handler may take before it is cancelled and its message is retried (<c>timeout</c>). Must be positive. The
    /// default is 30 seconds.
    /// </summary>
    public TimeSpan Timeout { get; init; }

    /// <summary>
    /// The longest pause between two attempts to deliver a message (<c>max-backoff</c>). Must be positive. The default is 30
    /// seconds.
    /// </summary>
    public TimeSpan MaxBackoff { get; init; }

    /// <summary>
    /// How long a message may wait before the health check <c>outbox</c> fails (<c>stuck-after</c>). Must be positive. The
    /// default is 1 minute.
    /// </summary>
    public TimeSpan StuckAfter { get; init; }

    internal void Validate()
    {
        RaftSettings.CheckPositive(MaxBytes, "raft.outbox.max-bytes");
        RaftSettings.CheckPositive(MaxConcurrency, "raft.outbox.max-concurrency");
        RaftSettings.CheckPositive(Timeout, "raft.outbox.timeout");
        RaftSettings.CheckPositive(MaxBackoff, "raft.outbox.max-backoff");
        RaftSettings.CheckPositive(StuckAfter, "raft.outbox.stuck-after");
    }
}
