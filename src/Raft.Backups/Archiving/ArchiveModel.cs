namespace Raft.Backups;

/// <summary>The moment to which a log archive is replayed. By default it is the latest write that the archive has.</summary>
public sealed record ArchiveTarget
{
    /// <summary>
    /// The latest write, including every write acknowledged before the call. The group's leader must confirm that, or that the
    /// group waits for a restore. Without a leader the replay is refused; name a <see cref="Timeline"/> to replay what it has.
    /// </summary>
    public static ArchiveTarget Latest { get; } = new();

    /// <summary>
    /// Selects each group's last entry that is not later than this, by the clocks of a majority of its servers. The replay is
    /// refused if those clocks have gone back, or disagreed, so that the time could mean two states.
    /// </summary>
    public DateTimeOffset? Time { get; init; }

    /// <summary>Selects the entry with this index, which is included. Each group has its own indexes, so name one.</summary>
    public long? Index { get; init; }

    /// <summary>
    /// The <see cref="ArchivePeriod.Timeline"/> to replay, of one group. The default, null, means the running group's own. For
    /// a group that waits for a restore, it means the only open one, and the replay is refused if there are several.
    /// </summary>
    public string? Timeline { get; init; }

    /// <summary>Whether the result is restored at once, so that repeating a restore must not undo later writes.</summary>
    internal bool IsForRestore { get; init; }
}

/// <summary>The entry to which a restore from the archive would take a group.</summary>
/// <param name="Name">The group's name.</param>
/// <param name="Index">The entry's index.</param>
/// <param name="Time">The entry's time.</param>
/// <param name="Timeline">The timeline that has it.</param>
internal sealed record RestorePreview(string Name, long Index, DateTimeOffset Time, string Timeline)
{
    /// <inheritdoc cref="BackupGroup.OtherTimelines"/>
    public string? OtherTimelines { get; init; }

    /// <summary>Whether the group waits for a restore, and so has no state to lose.</summary>
    public bool IsWaiting { get; init; }

    /// <inheritdoc cref="BackupGroup.IsForeign"/>
    public bool IsForeign { get; init; }

    /// <inheritdoc cref="BackupGroup.IsPausedAsCopy"/>
    public bool IsPausedAsCopy { get; init; }

    /// <summary>Whether the group has only bases, so that the writes after the entry are lost.</summary>
    public bool IsStale { get; init; }
}

/// <summary>A range of a group's log in which the archive can restore every index and every time.</summary>
/// <param name="Group">The group's name.</param>
/// <param name="Timeline">The history that it belongs to. A new cluster and a forced recovery each begin one.</param>
/// <param name="FirstIndex">The first index that can be restored.</param>
/// <param name="From">The time of that entry.</param>
/// <param name="LastIndex">The last index that can be restored.</param>
/// <param name="To">The time of that entry.</param>
public sealed record ArchivePeriod(
    string Group, string Timeline, long FirstIndex, DateTimeOffset From, long LastIndex, DateTimeOffset To)
{
    /// <summary>Whether the running group writes its timeline.</summary>
    public bool IsCurrent { get; init; }

    /// <summary>Whether its timeline is open. A lost cluster is restored from a closed one only if that is named.</summary>
    public bool IsOpen { get; init; }

    /// <summary>The path or URL of its newest base, which is an ordinary backup of the group.</summary>
    public string NewestBase { get; init; } = string.Empty;
}

/// <summary>A command in the log archive.</summary>
/// <param name="Index">The index of its entry. To undo the command, restore the index before it.</param>
/// <param name="Time">The time at which the leader appended it.</param>
/// <param name="Text">Its type and the rows that it changed, or what it is for a state machine without tables.</param>
public sealed record ArchivedCommand(long Index, DateTimeOffset Time, string Text);
