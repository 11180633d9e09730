namespace Raft.Messages;

/// <summary>
/// The levels of the library. A group's level decides which formats its servers write, and what its entries mean, so that two
/// releases can share it (docs/internals/membership.md, Levels).
/// </summary>
internal static class GroupLevel
{
    /// <summary>The level of 0.3.0, whose data and messages do not state it.</summary>
    public const int First = 1;

    /// <summary>The level from which a key is absent once its time has passed, and from which it can be incremented.</summary>
    public const int ExactExpiry = 3;

    /// <summary>The level from which one command registers a lock's owner and acquires the lock.</summary>
    public const int EnteringAcquire = 3;

    /// <summary>The highest level that this release supports.</summary>
    public const int Newest = 3;

    /// <summary>The highest level that the previous release supports.</summary>
    public const int OfPreviousRelease = 1;

    private static readonly (int Level, string Feature)[] Features =
    [
        (ExactExpiry, "restores of backups from groups at a higher level"),
        (ExactExpiry, "increments of keys, deletions by prefix, and keys that are absent as soon as their time has passed"),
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
