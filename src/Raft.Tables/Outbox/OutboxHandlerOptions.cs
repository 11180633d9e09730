namespace Raft;

/// <summary>
/// The timeout, concurrency and retry policy of one outbox handler. Whatever is null follows <c>raft.outbox</c>. All values must
/// be positive. Instances are immutable.
/// </summary>
public sealed record OutboxHandlerOptions
{
    /// <summary>How long an attempt may take before it is cancelled; see <see cref="OutboxSettings.Timeout"/>.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>How many attempts run at once in each group; see <see cref="OutboxSettings.MaxConcurrency"/>.</summary>
    public int? MaxConcurrency { get; init; }

    /// <summary>The number of attempts after which a message is parked; see <see cref="OutboxSettings.MaxAttempts"/>.</summary>
    public int? MaxAttempts { get; init; }

    /// <summary>The pause after the first failure; see <see cref="OutboxSettings.MinBackoff"/>.</summary>
    public TimeSpan? MinBackoff { get; init; }

    /// <summary>The longest pause between two attempts; see <see cref="OutboxSettings.MaxBackoff"/>.</summary>
    public TimeSpan? MaxBackoff { get; init; }

    /// <summary>
    /// Returns whether an attempt that threw an exception is worth repeating. If not, as for a refused card, the message is
    /// parked at once. It is not asked about a cancellation. By default, and if it throws, the message is retried.
    /// </summary>
    public Func<Exception, bool>? ShouldRetry { get; init; }

    internal OutboxSettings ApplyTo(OutboxSettings settings) => settings with
    {
        Timeout = Timeout ?? settings.Timeout,
        MaxConcurrency = MaxConcurrency ?? settings.MaxConcurrency,
        MaxAttempts = MaxAttempts ?? settings.MaxAttempts,
        MinBackoff = MinBackoff ?? settings.MinBackoff,
        MaxBackoff = MaxBackoff ?? TimeSpan.FromTicks(Math.Max(settings.MaxBackoff.Ticks, MinBackoff?.Ticks ?? 0)),
    };
}
