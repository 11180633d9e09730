namespace Raft.Partitions.Model;

/// <summary>The slots with which a partition begins. A fixed partition keeps them for ever.</summary>
internal readonly record struct SlotRange(int First, int Count)
{
    public bool Contains(int slot) => slot >= First && slot < First + Count;

    /// <summary>The place of a slot's partition among so many, from 0 on.</summary>
    public static int PlaceOf(int slot, int partitions) => slot * partitions / Slots.Count;

    /// <summary>The slots of the partition at a place.</summary>
    public static SlotRange Of(int place, int partitions)
    {
        return new(FirstOf(place), FirstOf(place + 1) - FirstOf(place));

        int FirstOf(int some) => ((some * Slots.Count) + partitions - 1) / partitions;
    }
}

/// <summary>What a fixed partition is.</summary>
/// <param name="Map">The identity of its map, the same for all partitions of one state.</param>
/// <param name="Slots">Its slots.</param>
internal sealed record FixedPartition(string Map, SlotRange Slots);
