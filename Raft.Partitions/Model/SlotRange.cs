namespace Raft.Partitions.Model;

/// <summary>The slots with which a partition begins. A fixed partition keeps them for ever.</summary>
internal readonly record struct SlotRange(int First, int Count)
{
    /// <summary>The place of a slot's partition among so many, from 0 on.</summary>
    public static int PlaceOf(int slot, int partitions) => slot * partitions / Slots.Count;

    /// <summary>The slots of the partition at a place.</summary>
    public static SlotRange Of(int place, int partitions)
    {
        return new(FirstOf(place), FirstOf(place + 1) - FirstOf(place));

        int FirstOf(int some) => ((some * Slots.Count) + partitions - 1) / partitions;
    }
}
