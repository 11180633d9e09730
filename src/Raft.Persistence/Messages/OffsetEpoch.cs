namespace Raft.Persistence.Messages;

/// <summary>
/// Divides event positions (query offsets) into ranges called epochs, so that the offsets of an import's source are never
/// valid in its target. A group starts in epoch 0, like any journal that counts from 1. An import starts its empty target in
/// the epoch after the source's. The epoch is derived from the last position, so snapshots and backups need no field for it.
/// </summary>
internal static class OffsetEpoch
{
    // The number of positions per epoch. Never change it: stored offsets depend on it. Offsets in the first eight epochs are
    // exactly representable as JSON numbers.
    private const long Size = 1_000_000_000_000_000;

    public static long Of(long position) => position / Size;

    /// <summary>The position before an epoch's first event.</summary>
    public static long StartOf(long epoch) => epoch * Size;
}
