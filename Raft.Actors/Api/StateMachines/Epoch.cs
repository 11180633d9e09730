namespace Raft;

/// <summary>The event that started an <see cref="Epoch"/>.</summary>
public enum EpochCause
{
    /// <summary>A backup replaced the state.</summary>
    Restore,

    /// <summary>The state may lack acknowledged commands: its group was recovered from a survivor.</summary>
    Recovery,

    /// <summary>The group is new and its state is empty. It may replace a lost one of the same name.</summary>
    Bootstrap,
}

/// <summary>
/// The start of a history, in a new group or after a rewind. Clients may still hold tokens, versions and offsets of a history
/// that was lost (docs/internals/recovery.md, Epochs).
/// </summary>
/// <param name="Cause">The event that started the epoch.</param>
/// <param name="Revision">
/// The epoch's first revision. It is above the <see cref="Command.Revision"/> of every lost command, and below that of every
/// later one.
/// </param>
/// <param name="Timestamp">The time of that event, in milliseconds since the Unix epoch.</param>
/// <param name="LogTime">The <see cref="Command.LogTime"/> from which the epoch continues.</param>
public readonly record struct Epoch(EpochCause Cause, long Revision, long Timestamp, long LogTime)
{
    private const long NumbersPerMillisecond = 1000;
    private const long BlindJump = 100_000_000_000;

    /// <summary>The term of the entry that started the epoch.</summary>
    internal long Term { get; init; }

    /// <summary>Whether the restored state is known to come from another group, which may still be running.</summary>
    internal bool IsForeign { get; init; }

    /// <summary>The log time at which a restored state was backed up; null if no backup has replaced the state.</summary>
    internal long? BackupLogTime { get; init; }

    /// <summary>Returns the value from which a counter must continue, so that it repeats none of its lost values.</summary>
    /// <param name="lastKnown">The counter's highest value in the state that survived.</param>
    /// <returns>A number above <paramref name="lastKnown"/>: normally the Unix time in microseconds.</returns>
    public long ContinueAfter(long lastKnown)
    {
        // Rewinds cannot be counted, because the count is rewound too: a backup may be restored twice, and a survivor may have
        // missed an earlier recovery. Only the clock relates such histories, and it advances faster than any log.
        var clock = Math.Max(0, Timestamp) * NumbersPerMillisecond;
        if (lastKnown < clock + NumbersPerMillisecond)
        {
            return Math.Max(clock, lastKnown + 1);
        }

        // This clock is behind the one that started an earlier epoch. Jump further than that epoch can have counted, by an
        // amount that differs between two rewinds from the same state.
        return lastKnown + BlindJump + (clock % BlindJump);
    }

    /// <summary>Notifies a state machine. Every kind of epoch ends here.</summary>
    internal void StartIn(IStateMachine machine)
    {
        if (machine is IRestoreObserver observer)
        {
            observer.OnEpochStarted(this);
            observer.OnRestored(Revision);
        }
    }
}
