using Raft.Coordination.Messages;

namespace Raft.Coordination.State;

/// <summary>A part of the state in a snapshot. The first one has the clock and the last token.</summary>
internal sealed record SavedBlock
{
    public long Now { get; init; }

    public long LogTime { get; init; }

    public long LastToken { get; init; }

    public IReadOnlyList<SavedOwner> Owners { get; init; } = [];

    public IReadOnlyList<SavedResource> Resources { get; init; } = [];

    public IReadOnlyList<SavedCounter> Counters { get; init; } = [];
}

/// <summary>An owner; its holds and its places in lines follow from the resources.</summary>
internal sealed record SavedOwner(
    string Name,
    long ExpiresAt,
    long TimeToLive,
    long BegunAt,
    long LastTicket,
    string? Address = null,
    int Tokens = 0,
    long RememberedUntil = 0);

/// <summary>A resource that somebody holds.</summary>
internal sealed record SavedResource(string Name, int Permits, IReadOnlyList<Holder> Holders, IReadOnlyList<Claim> Line);

/// <summary>A counter that is not 0.</summary>
internal sealed record SavedCounter(string Name, long Value);
