namespace Raft.Backups;

/// <summary>The moment to which a log archive is replayed. By default it is the latest write that the archive has.</summary>
public sealed record ArchiveTarget
{
    /// <summary>
    /// The latest write, including every write acknowledged before the call. The group's leader must confirm that, or that the
    /// group waits for a restore. Without a leader the replay is refused; name a <see cref="Timeline"/> to replay what it has.
    /// </summary>
    public static ArchiveTarget Latest { get; } = new();

    /// <summary>Selects each group's last entry whose timestamp, from its leader's clock, is not later than this.</summary>
    public DateTimeOffset? Time { get; init; }

    /// <summary>Selects the entry with this index, which is included. Each group has its own indexes, so name one.</summary>
    public long? Index { get; init; }

    /// <summary>
    /// The <see cref="ArchivePeriod.Timeline"/> to replay, of one group. The default, null, selects it by the target, and prefers
    /// this cluster's own to those of its predecessors.
    /// </summary>
    public string? Timeline { get; init; }

    /// <summary>How far from <see cref="Time"/> a period may be if none covers it. Only a listing of commands sets it.</summary>
    internal TimeSpan Tolerance { get; init; }

    /// <summary>Whether the result is restored at once, so that repeating a restore must not undo later writes.</summary>
    internal bool IsForRestore { get; init; }
}

/// <summary>A range of a group's log in which the archive can restore every index and every time.</summary>
/// <param name="Group">The group's name.</param>
/// <param name="Timeline">The history that it belongs to. A forced recovery, a gap and a new cluster each begin one.</param>
/// <param name="FirstIndex">The first index that can be restored.</param>
/// <param name="From">The time of that entry.</param>
/// <param name="LastIndex">The last index that can be restored.</param>
/// <param name="To">The time of that entry.</param>
public sealed record ArchivePeriod(
    string Group, string Timeline, long FirstIndex, DateTimeOffset From, long LastIndex, DateTimeOffset To)
{
    /// <summary>Whether another cluster has written it, such as a lost predecessor.</summary>
    public bool IsForeign { get; init; }
}

/// <summary>A command in the log archive.</summary>
/// <param name="Index">The index of its entry. To undo the command, restore the index before it.</param>
/// <param name="Time">The time at which the leader appended it.</param>
/// <param name="Text">Its type and the rows that it changed, or what it is for a state machine without tables.</param>
public sealed record ArchivedCommand(long Index, DateTimeOffset Time, string Text);
