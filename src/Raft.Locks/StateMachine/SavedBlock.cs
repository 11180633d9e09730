namespace Raft.Locks.StateMachine;

/// <summary>One block of a coordinator snapshot. The first block holds the clock and the last fencing token.</summary>
internal sealed record SavedBlock
{
    public long Now { get; init; }

    public long LogTime { get; init; }

    public long LastToken { get; init; }

    public IReadOnlyList<SavedOwner> Owners { get; init; } = [];

    public IReadOnlyList<SavedResource> Resources { get; init; } = [];

    public IReadOnlyList<SavedCounter> Counters { get; init; } = [];
}

/// <summary>An owner in a snapshot. Its permits and queued claims are derived from the resources on restore.</summary>
internal sealed record SavedOwner(
    string Name,
    long ExpiresAt,
    long TimeToLive,
    long BegunAt,
    long LastTicket,
    string? Address = null,
    bool HasReceivedToken = false,
    long RememberedUntil = 0,
    bool IsRevoked = false);

/// <summary>A held resource in a snapshot.</summary>
internal sealed record SavedResource(string Name, int Permits, IReadOnlyList<Holder> Holders, IReadOnlyList<LockClaim> Waiters)
{
    /// <summary>The absent waiters, from version 3 on; null if there are none.</summary>
    public IReadOnlyList<LockClaim>? Absent { get; init; }
}

/// <summary>A nonzero counter in a snapshot.</summary>
internal sealed record SavedCounter(string Name, long Value);
