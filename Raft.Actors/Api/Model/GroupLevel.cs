namespace Raft.Messages;

/// <summary>
/// The levels of the library. A group's level decides which formats its servers write, and what its entries mean, so that two
/// releases can share it (docs/internals/membership.md, Levels). Each change of a meaning or a format has a level of its own,
/// whose constant says everything that differs from the level below. A level never changes once it is on the main branch.
/// </summary>
internal static class GroupLevel
{
    /// <summary>Level 1 is that of 0.3.0, whose data and messages do not state it.</summary>
    public const int First = 1;

    /// <summary>
    /// From level 2 on, stored data states its level. A configuration has format 6, a snapshot's journal event 10, a bookmark 2,
    /// and a replica's image 2. A backup's manifest has the property <c>level</c>, and is restored only into a group that has
    /// at least that level. No entry changes its meaning.
    /// </summary>
    public const int Stated = 2;

    /// <summary>
    /// From level 3 on, a key is absent for reads, conditions and the quota as soon as its time has passed, and not only once
    /// the leader has deleted it. Increments and deletions by prefix are applied, which a lower level takes for malformed. No
    /// format changes.
    /// </summary>
    public const int ExactExpiry = 3;

    /// <summary>
    /// Also from level 3 on, one command registers a lock's owner and acquires the lock. A lower level ignores the first part,
    /// and responds that the owner has expired.
    /// </summary>
    public const int EnteringAcquire = 3;

    /// <summary>
    /// From level 4 on, a key's time that a write has set also runs during an outage. For that, the leader of a key-value store
    /// records the voters' clocks in the extensions of barriers and of a restore's last step, and its snapshot has format 5. A
    /// conditional write without a time, to a key that expires, is refused unless it says that the key becomes permanent.
    /// </summary>
    public const int RealTimeExpiry = 4;

    /// <summary>
    /// Also from level 4 on, a lock group refuses an addition that overflows a counter. At a lower level the sum wraps around,
    /// and the client takes the addition back.
    /// </summary>
    public const int CheckedCounters = 4;

    /// <summary>
    /// Also from level 4 on, a lock's waiter that has no request open is passed over, and keeps its place. A free lock can then
    /// have waiters, and a snapshot of locks names the absent ones.
    /// </summary>
    public const int AbsentWaiters = 4;

    /// <summary>The highest level that this release supports.</summary>
    public const int Newest = 4;

    /// <summary>
    /// The highest level that the previous release, 0.4.0, supports. A command may raise a group up to it. Only an operator may
    /// raise a group further, because that ends the way back.
    /// </summary>
    public const int OfPreviousRelease = 3;

    private static readonly (int Level, string Feature)[] Features =
    [
        (Newest, "restores of backups from groups at a higher level"),
        (ExactExpiry, "increments of keys, deletions by prefix, and keys that are absent as soon as their time has passed"),
        (EnteringAcquire, "locks over HTTP in one commit"),
        (RealTimeExpiry, "keys whose time runs during an outage, and is not lost by a conditional write"),
        (CheckedCounters, "counters that refuse an overflow before anybody sees it"),
        (AbsentWaiters, "locks that pass over an HTTP caller between its requests"),
    ];

    // Statuses compare their lists by reference.
    private static readonly ImmutableArray<string>[] Waiting =
    [
        .. Enumerable.Range(First, Newest)
            .Select(static level => Features.Where(row => row.Level > level).Select(row => row.Feature).ToImmutableArray()),
    ];

    /// <summary>Lists what a group at this level cannot do yet.</summary>
    public static ImmutableArray<string> FeaturesAbove(int level) => Waiting[Math.Min(level, Newest) - First];

    /// <summary>Describes a release that does not support a level, as the rest of a sentence about its server.</summary>
    public static string DescribeLack(string? software, int supported, int needed) =>
        $"runs RaftAkka {software?.Split('+')[0] ?? "of an unknown version"}, which supports level {supported}, not {needed}";
}
