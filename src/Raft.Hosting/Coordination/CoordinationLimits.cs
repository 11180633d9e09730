namespace Raft.Coordination;

/// <summary>The bounds on the memory of a <see cref="Coordinator"/>. All servers must have the same.</summary>
public sealed record CoordinationLimits
{
    /// <summary>How many owners may live at a time.</summary>
    public int Owners { get; init; } = 10_000;

    /// <summary>How many resources may be held at a time. Free ones take no memory.</summary>
    public int Resources { get; init; } = 100_000;

    /// <summary>How many permits a resource may have.</summary>
    public int PermitsPerResource { get; init; } = 1_000;

    /// <summary>How many owners may wait for a resource.</summary>
    public int WaitingPerResource { get; init; } = 1_000;

    /// <summary>How many counters there may be. A counter at 0 takes no memory.</summary>
    public int Counters { get; init; } = 100_000;

    /// <summary>The longest name of an owner, a resource or a counter, in characters.</summary>
    public int NameLength { get; init; } = 256;

    /// <summary>The longest text that a holder may proclaim, in characters.</summary>
    public int ValueLength { get; init; } = 4_096;

    /// <summary>The longest time to live.</summary>
    public TimeSpan TimeToLive { get; init; } = TimeSpan.FromDays(1);
}
