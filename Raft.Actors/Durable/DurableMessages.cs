namespace Raft.Actors.Durable;

/// <summary>To the node: its state machine keeps its state on disk, and has opened it.</summary>
/// <param name="Index">The last entry that is in the state. It may be beyond what the node knows to be committed.</param>
internal sealed record StateOpened(long Index);

/// <summary>To the node: the state on disk holds entries that the group has taken back. Only a leader's state helps.</summary>
internal sealed record StateOverruled(string Reason);

/// <summary>
/// From the node to its state machine: a leader's checkpoint has come. Bring the state up to it, by the leader's state if need
/// be, and sync it.
/// </summary>
/// <param name="Checkpoint">The checkpoint, which does not count yet.</param>
/// <param name="Header">The header of answers to the leader.</param>
/// <param name="Leader">The actor that has sent the checkpoint.</param>
internal sealed record ReachCheckpoint(StoredSnapshot Checkpoint, PeerHeader Header, IActorRef Leader);

/// <summary>From the node to its state machine: sync the state, which is committed up to this server's own checkpoint.</summary>
internal sealed record SyncCheckpoint(StoredSnapshot Checkpoint);

/// <summary>To the node: the state is synced up to a checkpoint, or beyond.</summary>
internal sealed record CheckpointReached(StoredSnapshot Checkpoint);
