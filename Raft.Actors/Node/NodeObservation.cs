using Raft.Actors.Log;

namespace Raft.Actors.Node;

/// <summary>A node's state between two messages.</summary>
internal readonly record struct NodeObservation(
    RaftRole Role,
    long Term,
    long DurableTerm,
    ServerId VotedFor,
    ServerId LeaderId,
    LogView Log,
    long DurableIndex,
    long CommitIndex,
    long LastApplied,
    Configuration Configuration,
    int InFlight,
    bool HasState,
    long StoppedAt,
    QueueSizes Queues)
{
    /// <summary>The finding that keeps it out of its group; null where it takes part.</summary>
    public string? BrokenSafety { get; init; }

    /// <summary>Whether it sends no heartbeats, or expects none.</summary>
    public bool IsResting { get; init; }

    /// <summary>The last consistency check, and any damage or divergence.</summary>
    public required IntegrityStatus Integrity { get; init; }
}

/// <summary>How much a node holds that others made it hold.</summary>
/// <param name="CommandsWaiting">Commands that wait for room.</param>
/// <param name="ReadsWaiting">Reads that wait for the leader to be confirmed.</param>
/// <param name="Journal">The events and steps that wait for the journal.</param>
/// <param name="LogBytes">The bytes of the log in memory.</param>
internal readonly record struct QueueSizes(int CommandsWaiting, int ReadsWaiting, JournalQueueSize Journal, long LogBytes);
