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
        MinBackoff = ReadDuration(raft, "outbox.min-backoff");
        MaxAttempts = ReadInt(raft, "outbox.max-attempts");
        DrainTimeout = ReadDuration(raft, "outbox.drain-timeout");
        Paused = ReadBoolean(raft, "outbox.paused");
        StuckAfter = ReadDuration(raft, "outbox.stuck-after");
    }

    /// <summary>
    /// The size of the undelivered messages of one type at which <see cref="OutboxFull"/> begins, in bytes
    /// (<c>max-bytes</c>). Must be positive. The default is 64 MiB.
    /// </summary>
    public long MaxBytes { get; init; }

    /// <summary>
    /// The number of messages that a leader passes to one handler at once (<c>max-concurrency</c>). Must be positive. The
    /// default is 16.
    /// </summary>
    public int MaxConcurrency { get; init; }

    /// <summary>
    /// How long a handler may take before its cancellation token is signalled (<c>timeout</c>). Must be positive. The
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

    /// <summary>
    /// The pause after the first failed attempt, which then doubles (<c>min-backoff</c>). Must be positive. The default is 100
    /// milliseconds.
    /// </summary>
    public TimeSpan MinBackoff { get; init; }

    /// <summary>
    /// The number of attempts after which a message is parked for an operator (<c>max-attempts</c>). Must be positive. The
    /// default is 200, which takes at least 75 minutes.
    /// </summary>
    public int MaxAttempts { get; init; }

    /// <summary>
    /// How long a leadership transfer or a graceful stop waits for running handlers (<c>drain-timeout</c>). Must be positive. The
    /// default is 3 seconds.
    /// </summary>
    public TimeSpan DrainTimeout { get; init; }

    /// <summary>Whether this server delivers nothing while it leads (<c>paused</c>). The default is false.</summary>
    public bool Paused { get; init; }

    internal void Validate()
    {
        RaftSettings.CheckPositive(MaxBytes, "raft.outbox.max-bytes");
        RaftSettings.CheckPositive(MaxConcurrency, "raft.outbox.max-concurrency");
        RaftSettings.CheckPositive(MaxAttempts, "raft.outbox.max-attempts");
        RaftSettings.CheckPositive(StuckAfter, "raft.outbox.stuck-after");
        CheckDelay(Timeout, "raft.outbox.timeout");
        CheckDelay(MinBackoff, "raft.outbox.min-backoff");
        CheckDelay(MaxBackoff, "raft.outbox.max-backoff");
        CheckDelay(DrainTimeout, "raft.outbox.drain-timeout");
    }

    private static void CheckDelay(TimeSpan delay, string name)
    {
        RaftSettings.CheckPositive(delay, name);
        RaftSettings.Check(delay <= TimeSpan.FromDays(1), name, delay, "must be at most a day");
    }
}
