namespace Raft.Persistence.Messages;

/// <summary>
/// Divides event positions (query offsets) into ranges, so that the offsets of an import's source are never
/// valid in its target. A group starts in range 0, like any journal that counts from 1. An import starts its empty target in
/// the range after the source's. The range is derived from the last position, so snapshots and backups need no field for it.
/// </summary>
internal static class ImportRange
{
    // The number of positions per range. Never change it: stored offsets depend on it. Offsets in the first eight ranges are
    // exactly representable as JSON numbers.
    private const long Size = 1_000_000_000_000_000;

    /// <summary>The highest range that an import may start. It leaves room for the positions of later events.</summary>
    public const long Highest = (long.MaxValue / 2 / Size) - 1;

    public static long Of(long position) => position / Size;

    /// <summary>The position before a range's first event.</summary>
    public static long StartOf(long range) => range * Size;
}
