namespace Raft.Partitions;

/// <summary>
/// The status of a partitioned group, as reported by its replicas. It is meant for operators, and may already be stale.
/// </summary>
/// <param name="Map">The map that was used to locate the replicas.</param>
/// <param name="Partitions">The status of each partition, ordered by ID.</param>
/// <param name="SilentServers">The IDs of the map's servers that did not respond within a second.</param>
public sealed record PartitionReport(
    PartitionMap Map, ImmutableArray<PartitionStatus> Partitions, ImmutableArray<string> SilentServers);

/// <summary>The status of one partition in a <see cref="PartitionReport"/>.</summary>
/// <param name="Id">The partition's ID in the map.</param>
/// <param name="Leader">The ID of the leader's server; null if no leader responded.</param>
/// <param name="EntriesPerSecond">The commit rate during the last second; null if unknown.</param>
/// <param name="Behind">
/// The servers whose replicas did not respond, are nonvoters or lag by a second or more; all replicas if there is no leader.
/// </param>
/// <param name="Plans">Descriptions of the changes that are in progress or planned next.</param>
public sealed record PartitionStatus(
    int Id, string? Leader, double? EntriesPerSecond, ImmutableArray<string> Behind, ImmutableArray<string> Plans)
{
    /// <summary>
    /// Why a replica serves no requests, such as a command at which its state machine threw; null if all that responded serve.
    /// </summary>
    public string? Problem { get; init; }
}
