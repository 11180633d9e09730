namespace Raft.Partitions.Model;

/// <summary>
/// The contiguous range of hash slots that a partition initially owns. A fixed partition, which cannot be split or merged,
/// keeps it forever.
/// </summary>
internal readonly record struct SlotRange(int First, int Count)
{
    public bool Contains(int slot) => slot >= First && slot < First + Count;

    /// <summary>
    /// Returns the zero-based index of the partition that initially owns a slot, for the given number of partitions.
    /// </summary>
    public static int PositionOf(int slot, int partitions) => slot * partitions / Slots.Count;

    /// <summary>Returns the slots of the partition at a zero-based position.</summary>
    public static SlotRange Of(int position, int partitions)
    {
        return new(FirstOf(position), FirstOf(position + 1) - FirstOf(position));

        int FirstOf(int index) => ((index * Slots.Count) + partitions - 1) / partitions;
    }
}

/// <summary>The identity of a fixed partition: one whose slots never move.</summary>
/// <param name="Map">The identity of the partition map, which is the same for all partitions of the group.</param>
/// <param name="Slots">The partition's slots.</param>
internal sealed record FixedPartition(string Map, SlotRange Slots);
