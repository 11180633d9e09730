using MessagePack;

namespace Raft.Messages;

/// <summary>The state of a group's log archive, and the writes that it lacks (docs/operations/archive.md).</summary>
public sealed record ArchiveStatus
{
    /// <summary>
    /// How far the log archive is behind: it can restore every write that was acknowledged longer ago than this. It is null if
    /// the group is <see cref="NotArchived"/>, or gets only bases.
    /// </summary>
    [Key(0)] public TimeSpan? Lag { get; init; }

    /// <summary>The start of the newest period without a gap; null if none is known.</summary>
    [IgnoreMember] public DateTimeOffset? RestorableFrom => TimeOf(FromTimestamp);

    /// <summary>The end of that period; null if none is known.</summary>
    [IgnoreMember] public DateTimeOffset? RestorableTo => TimeOf(ToTimestamp);

    /// <summary>Why the archive is behind or cannot be maintained, with the remedy; null if it is healthy.</summary>
    [Key(1)] public string? Problem { get; init; }

    /// <summary>Why this group is not archived, although the process archives others; otherwise null.</summary>
    [Key(2)] public string? NotArchived { get; init; }

    /// <summary>
    /// The restore points that the archive has lost other than by its retention. It is null once their objects are back, or
    /// after one <c>raft.backup.interval</c>, and at least an hour. The latest writes may be restorable all the same.
    /// </summary>
    [IgnoreMember] public string? Loss => Record?.Loss;

    /// <summary>Why the store still has objects that have expired, as when it refuses deletions; otherwise null.</summary>
    [Key(11)] public string? RetentionProblem { get; init; }

    /// <summary>What the archive is known to have had; null if nothing is known.</summary>
    [Key(12)] internal ArchiveRecord? Record { get; init; }

    /// <summary>Whether the store has an earlier group's archive; null unless a waiting group has listed it.</summary>
    [Key(13)] internal bool? HasPredecessor { get; init; }

    [Key(3)] internal long FromTimestamp { get; init; }

    [Key(4)] internal long ToTimestamp { get; init; }

    /// <summary>The index of the last entry that is stored in the archive; null if it is not known.</summary>
    [Key(5)] internal long? LastIndex { get; init; }

    /// <summary>The timeline that the group writes; null if it is not known.</summary>
    [Key(6)] internal string? Timeline { get; init; }

    /// <summary>The name of the base from which the latest write can be restored; null if there is none.</summary>
    [Key(7)] internal string? Base { get; init; }

    /// <summary>
    /// Whether the <see cref="Problem"/> is that this follower could not restore what its leader archives, as when their settings
    /// differ. The leader cannot know that.
    /// </summary>
    [Key(8)] internal bool DiffersFromLeader { get; init; }

    /// <summary>The name of the last segment that the current leader has written; null if it has written none.</summary>
    [Key(9)] internal string? Segment { get; init; }

    /// <summary>Why the leader's last attempt to check the archive or to write a base has failed; null if it has not.</summary>
    [Key(10)] internal string? Failure { get; init; }

    private static DateTimeOffset? TimeOf(long timestamp) =>
        timestamp > 0 && timestamp <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()
            ? DateTimeOffset.FromUnixTimeMilliseconds(timestamp)
            : null;
}

/// <summary>What a timeline could restore when it was last seen. Each leader compares the store with its predecessor's.</summary>
/// <param name="Timeline">The timeline.</param>
/// <param name="Periods">The indexes that it could restore, in ascending order.</param>
/// <param name="Damaged">The names of the objects that are listed, but could not be read.</param>
/// <param name="ExpiredBefore">The index of an intact base before which everything has expired; 0 if none is known.</param>
/// <param name="Loss">The <see cref="ArchiveStatus.Loss"/>.</param>
/// <param name="LossLogTime">The log time at which that was noticed, in milliseconds.</param>
internal sealed record ArchiveRecord(
    string Timeline, ImmutableArray<IndexRange> Periods, ImmutableArray<string> Damaged, long ExpiredBefore, string? Loss,
    long LossLogTime)
{
    /// <summary>The stored sizes of the newest hours and bases. One that has changed reveals a truncated object.</summary>
    [Key(6)] public ImmutableArray<StoredSize> Sizes { get; init; } = [];

    /// <summary>What the <see cref="Loss"/> is about. Once the store has all of it again, the loss has ended.</summary>
    [Key(7)] public ImmutableArray<MissingPoints> Missing { get; init; } = [];
}

/// <summary>Restore points that a timeline has lost.</summary>
/// <param name="Timeline">The timeline.</param>
/// <param name="Indexes">Their indexes; null if the whole timeline is gone.</param>
internal sealed record MissingPoints(string Timeline, IndexRange? Indexes);

/// <summary>The size of a base, or of an hour's segments, when it was last listed.</summary>
/// <param name="Name">The base's name, or the hour's.</param>
/// <param name="LastIndex">The last entry.</param>
/// <param name="Segments">The number of segments; 0 for a base.</param>
/// <param name="Bytes">The stored size.</param>
internal sealed record StoredSize(string Name, long LastIndex, int Segments, long Bytes);

/// <summary>The log indexes from one up to and including another.</summary>
internal sealed record IndexRange(long First, long Last);
