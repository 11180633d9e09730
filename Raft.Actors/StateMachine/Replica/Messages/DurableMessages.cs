namespace Raft.Actors.StateMachine.Replica.Messages;

/// <summary>To the node: the state machine has opened its on-disk state.</summary>
/// <param name="Index">The index of the last entry in the state. It may exceed the node's commit index, and its log.</param>
/// <param name="Term">The term of that entry.</param>
/// <param name="Version">The state machine version at that entry.</param>
/// <param name="Group">The group whose log produced the state.</param>
internal sealed record StateOpened(long Index, long Term, int Version, GroupIdentity Group)
{
    /// <summary>The group's level at that entry.</summary>
    public int Level { get; init; } = GroupLevel.First;
}

/// <summary>
/// To the node: the on-disk state includes entries that the group has discarded or skipped. It must be replaced by the
/// leader's state.
/// </summary>
internal sealed record StateInvalidated(string Reason);

/// <summary>
/// From the node to the state machine's actor: a checkpoint has arrived from the leader. Advance the state to it, fetching
/// the leader's state if necessary, and sync it.
/// </summary>
/// <param name="Checkpoint">The checkpoint, which has not taken effect yet.</param>
/// <param name="Header">The header for messages to the leader.</param>
/// <param name="Leader">The actor that sent the checkpoint.</param>
internal sealed record ReachCheckpoint(StoredSnapshot Checkpoint, PeerHeader Header, IActorRef Leader);

/// <summary>
/// From the node to the state machine's actor: fsync the on-disk state, so that a checkpoint that this server has taken
/// becomes durable.
/// </summary>
internal sealed record SyncCheckpoint(StoredSnapshot Checkpoint);

/// <summary>To the node: the state is durable at least up to the checkpoint.</summary>
internal sealed record CheckpointReached(StoredSnapshot Checkpoint);
