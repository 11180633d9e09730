namespace Raft.Actors.Node.Effects;

/// <summary>The node's timers and its messages to itself.</summary>
internal enum NodeTick
{
    /// <summary>The changes that gathered while the mailbox was emptied are to be persisted and sent.</summary>
    Flush,

    /// <summary>Time to look whether an election is due.</summary>
    Election,

    /// <summary>A leader looks at its lease and at its disk.</summary>
    Leadership,

    /// <summary>A transfer of leadership takes too long.</summary>
    Transfer,

    /// <summary>A node that stops has waited for its journal for too long.</summary>
    StopDeadline,

    /// <summary>Time to look whether a snapshot is due.</summary>
    Snapshot,

    /// <summary>Time to verify the stored snapshots and the journal.</summary>
    Scrub,

    /// <summary>Reads wait on a follower: one may have reached its deadline, or the leader is to be asked again.</summary>
    Reads,

    /// <summary>Time to look whether requests that were passed on wait for a leader that is gone.</summary>
    PassedOn,

    /// <summary>A group is to be begun here: time to ask those that have not pledged themselves.</summary>
    Founding,

    /// <summary>A command that waits to be accepted may have reached its deadline.</summary>
    EnqueueDeadline,

    /// <summary>Time to try again to apply the entry at which the state machine threw.</summary>
    Retry,

    /// <summary>A consistency check is due.</summary>
    Check,
}
