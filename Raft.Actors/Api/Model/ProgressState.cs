namespace Raft.Messages;

/// <summary>The state of a leader's replication to one follower, as in etcd-raft (dissertation 3.5).</summary>
public enum ProgressState : byte
{
    /// <summary>
    /// The leader is searching for the last index at which the logs match, and sends one message at a time.
    /// </summary>
    Probe = 0,

    /// <summary>The logs match, and the leader pipelines several messages without waiting for their responses.</summary>
    Replicate = 1,

    /// <summary>
    /// The follower needs entries that the leader has compacted. No entries are sent until it has installed a snapshot.
    /// </summary>
    Snapshot = 2,
}
