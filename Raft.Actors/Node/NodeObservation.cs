using Raft.Actors.Storage.Log;

namespace Raft.Actors.Node;

/// <summary>
/// A read-only view of a node's state between two messages, which the simulation checks against Raft's invariants.
/// </summary>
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
    /// <summary>The safety violation that keeps the node out of its group; null if there is none.</summary>
    public string? BrokenSafety { get; init; }

    /// <summary>The index of the entry with <see cref="Configuration"/>.</summary>
    public long ConfigurationIndex { get; init; }

    /// <summary>The timestamp of the last applied entry minus its log time, in milliseconds.</summary>
    public long LogTimeOffset { get; init; }

    /// <inheritdoc cref="ReplicaCheck.IsCopy" />
    public bool IsCopy { get; init; }

    /// <summary>Whether the node leads and is sending its snapshot to a follower.</summary>
    public bool IsSendingSnapshot { get; init; }

    /// <summary>The last consistency check, and any damage or divergence.</summary>
    public required IntegrityStatus Integrity { get; init; }
}

/// <summary>The sizes of the node's buffers that clients and peers can fill.</summary>
/// <param name="CommandsWaiting">The number of commands waiting for admission.</param>
/// <param name="ReadsWaiting">The number of reads waiting for leadership to be confirmed.</param>
/// <param name="Journal">The events and callbacks waiting for the journal.</param>
/// <param name="LogBytes">The size of the in-memory log, in bytes.</param>
internal readonly record struct QueueSizes(int CommandsWaiting, int ReadsWaiting, JournalQueueSize Journal, long LogBytes);
