using Raft.Actors.StateMachine.Replica.Messages;

namespace Raft.Actors.Node.Consensus.Applying;

/// <summary>What the <see cref="StateMachineProxy"/> asks the services before it applies entries or loads a snapshot.</summary>
internal interface IApplyPolicy
{
    /// <summary>Why the state is out of service until the leader's replaces it; null while it applies the log.</summary>
    StateIsolated? Isolation { get; }

    /// <summary>Describes a replica that is out of service because its state is or was damaged; otherwise null.</summary>
    string? IsolationReason { get; }

    /// <summary>Describes a command version or level of the group that this server does not support; otherwise null.</summary>
    string? UnsupportedReason { get; }

    /// <summary>Lowers the index of the last committed entry to that of the last one which may be applied.</summary>
    long GetApplyLimit(long index);

    /// <summary>Records that a snapshot replaces the state, and returns whether the state machine can load it yet.</summary>
    bool TryBeginLoad(StoredSnapshot snapshot);

    /// <summary>Records that the state machine has loaded the snapshot.</summary>
    void OnLoaded();

    /// <summary>Records that entries are being dispatched, and returns the hash that a replay must reproduce, if any.</summary>
    RecordedHash? OnDispatching(long limit, ImmutableArray<PendingReply> replies);

    /// <summary>Records the index of the last applied entry.</summary>
    void OnApplied(long index);
}
