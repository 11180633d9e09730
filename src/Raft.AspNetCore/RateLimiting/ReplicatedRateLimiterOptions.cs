namespace Raft.Collections;

/// <summary>The limit of a <see cref="ReplicatedRateLimiter"/>, and its behavior in an outage. Immutable.</summary>
public sealed record ReplicatedRateLimiterOptions
{
    private readonly bool? _refusesDuringOutage;

    /// <summary>The number of permits in one window, for all processes together. At least 1.</summary>
    public required int PermitLimit { get; init; }

    /// <summary>The length of a window, which begins with its first permit: from 1 ms to 3,650 days.</summary>
    public required TimeSpan Window { get; init; }

    /// <summary>
    /// How long a request waits for the group before that counts as an outage. The default, 10 seconds, outlasts an election. The
    /// limiter then logs a warning, and the next requests do not wait, while it asks the group again in the background.
    /// </summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Whether every request is refused during an outage. <b>You must set it.</b> With <see langword="false"/>, each process
    /// counts alone, so that three processes admit up to three times the limit. It also decides about a key that the group
    /// refuses, because the key exceeds <c>raft.admission.max-command-bytes</c>, or is new while the quota is full.
    /// </summary>
    public bool RefusesDuringOutage
    {
        get => _refusesDuringOutage.GetValueOrDefault();
        init => _refusesDuringOutage = value;
    }

    internal bool HasOutageChoice => _refusesDuringOutage is not null;
}
