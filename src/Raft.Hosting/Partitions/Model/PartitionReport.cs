namespace Raft.Partitions.Model;

/// <summary>A partitioned state as its replicas have just reported it. It is for people: it may be outdated already.</summary>
/// <param name="Map">The map by which they were asked.</param>
/// <param name="Partitions">The map's partitions, by rising id.</param>
/// <param name="SilentServers">The map's servers that have not answered within a second.</param>
public sealed record PartitionReport(
    PartitionMap Map, ImmutableArray<PartitionStatus> Partitions, ImmutableArray<string> SilentServers);

/// <summary>One partition of a <see cref="PartitionReport"/>.</summary>
/// <param name="Id">Its id in the map.</param>
/// <param name="Leader">Its leader's server; null if none has answered.</param>
/// <param name="EntriesPerSecond">Its load during the last second; null if that is not known.</param>
/// <param name="Behind">The servers whose replicas are silent, have no vote or are a second behind; all without a leader.</param>
/// <param name="Plans">The changes that are under way or that the planner wants next, in words.</param>
public sealed record PartitionStatus(
    int Id, string? Leader, double? EntriesPerSecond, ImmutableArray<string> Behind, ImmutableArray<string> Plans);
