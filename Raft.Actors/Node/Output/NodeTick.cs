namespace Raft.Actors.Node.Output;

/// <summary>The timer ticks and other messages that the node sends to itself.</summary>
internal enum NodeTick
{
    /// <summary>Persists and sends the changes that accumulated while the mailbox was drained.</summary>
    Flush,

    /// <summary>Checks whether the election timeout has elapsed.</summary>
    Election,

    /// <summary>Runs the leader's periodic checks of its quorum contact and its journal.</summary>
    Leadership,

    /// <summary>A leadership transfer has timed out.</summary>
    LeadershipTransfer,

    /// <summary>A stopping node has timed out waiting for its journal.</summary>
    StopDeadline,

    /// <summary>Checks whether a snapshot is due.</summary>
    Snapshot,

    /// <summary>Starts verifying the stored snapshots and the journal.</summary>
    Scrub,

    /// <summary>Expires a follower's waiting reads, and retries the follower's read index request.</summary>
    Reads,

    /// <summary>Reads have waited long enough for the next round, or for a follower's state machine.</summary>
    ReadsDue,

    /// <summary>Checks whether forwarded requests are waiting for a leader that is gone.</summary>
    Forwarding,

    /// <summary>The forwarded requests that a connection reset may have lost have had time for their responses.</summary>
    ForwardingReset,

    /// <summary>Retries the bootstrap vote requests that have not been granted.</summary>
    Bootstrap,

    /// <summary>Expires commands that have waited too long for admission.</summary>
    EnqueueDeadline,

    /// <summary>Retries applying the log entry at which the state machine threw.</summary>
    Retry,

    /// <summary>The pause after a snapshot that failed to load is over.</summary>
    RetryLoad,

    /// <summary>A consistency check is due.</summary>
    Check,
}
