namespace Raft.Locks;

/// <summary>The time to live, renewal interval and timeouts of a process's locks and permits. Immutable.</summary>
public sealed record CoordinationSettings
{
    /// <summary>
    /// The time after its last renewal at which a process loses its locks. It is both how long a crashed process blocks
    /// others, and how long a live process can be cut off from the group and keep its locks. At least 1 second, and longer
    /// than a leader election takes; 15 seconds by default.
    /// </summary>
    public TimeSpan TimeToLive { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>
    /// The maximum difference between the clock rates of two machines, as a fraction. A holder considers its lock lost this
    /// much earlier than the group does. At least 0 and below 0.5; 0.02 (2 %) by default.
    /// </summary>
    public double MaxClockDrift { get; init; } = 0.02;

    /// <summary>
    /// The interval at which this process renews its locks. Greater than 0 and at most half of <see cref="TimeToLive"/>; null
    /// (the default) means a third of it.
    /// </summary>
    public TimeSpan? RenewalInterval { get; init; }

    /// <summary>
    /// The timeout of a request to the group, including any leader election. Greater than 0; 10 seconds by default.
    /// </summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The address of this process, such as its Akka address; null (the default) if unknown. A process that restarts at the
    /// same address can reacquire its locks immediately, whereas other processes must wait for them to expire. Two running
    /// processes must never have the same address.
    /// </summary>
    public string? Address { get; init; }

    /// <summary>
    /// The pause after a request that has failed. It is also how often a waiter reads its lock while the group cannot notify it.
    /// Greater than 0; 100 ms by default.
    /// </summary>
    public TimeSpan PollInterval { get; init; } = TimeSpan.FromMilliseconds(100);

    internal TimeSpan EffectiveRenewalInterval => RenewalInterval ?? (TimeToLive / 3);

    /// <summary>
    /// How long a holder may rely on its locks, measured from when it sent the last acknowledged renewal. Besides the clock
    /// drift, 2 ms are subtracted because the group rounds both the time to live and the elapsed time to whole milliseconds.
    /// </summary>
    internal TimeSpan SafeHoldTime => (TimeToLive * (1 - MaxClockDrift)) - TimeSpan.FromMilliseconds(2);

    /// <exception cref="RaftConfigurationException">A value is out of range.</exception>
    internal CoordinationSettings Validate()
    {
        Check(TimeToLive >= TimeSpan.FromSeconds(1), nameof(TimeToLive), TimeToLive, "use at least 1 second");
        Check(MaxClockDrift is >= 0 and < 0.5, nameof(MaxClockDrift), MaxClockDrift, "use 0 to 0.5");
        Check(
            EffectiveRenewalInterval > TimeSpan.Zero && EffectiveRenewalInterval <= TimeToLive / 2,
            nameof(RenewalInterval), EffectiveRenewalInterval,
            $"use more than 0, and at most half of {nameof(TimeToLive)} ({TimeToLive})");
        Check(RequestTimeout > TimeSpan.Zero, nameof(RequestTimeout), RequestTimeout, "use a value greater than 0");
        Check(PollInterval > TimeSpan.Zero, nameof(PollInterval), PollInterval, "use a value greater than 0");
        return this;

        static void Check(bool isValid, string name, object value, string advice)
        {
            if (!isValid)
            {
                throw new RaftConfigurationException($"{nameof(CoordinationSettings)}.{name} = {value}: {advice}");
            }
        }
    }
}
