namespace Raft.Tables.Releases;

/// <summary>Names the build that gave each index its present order, so that a cursor of an earlier order is refused.</summary>
/// <param name="Build">This build.</param>
/// <param name="Stamp">The state's stamp; null in a new state.</param>
/// <param name="Differing">The IDs of the indexes for which this build has computed other entries than the stored ones.</param>
internal readonly record struct IndexGenerations(ulong Build, WriterStamp? Stamp, ImmutableHashSet<ulong> Differing)
{
    /// <summary>Returns whether an index's stored entries are complete, and none was found to differ.</summary>
    public bool IsUnchanged(ulong index) => Stamp?.CompleteIndexes.ContainsKey(index) == true && !Differing.Contains(index);

    public ulong Of(ulong index) => IsUnchanged(index) ? Stamp!.CompleteIndexes[index] : Build;
}
