using Raft.Actors.Settings;
using Raft.Partitions.Model;
using Raft.TestKit.Groups;
using Raft.TestKit.Network;

namespace Raft.TestKit.Partitioned;

/// <summary>
/// The size, settings and fault rates of a simulated partitioned group (state that is sharded across several Raft groups).
/// </summary>
internal sealed record PartitionPlan(int Servers, int Partitions)
{
    /// <summary>The number of servers that are not initially members.</summary>
    public int Spare { get; init; }

    public int Zones { get; init; } = 1;

    public int ChunkBytes { get; init; } = 32 * 1024;

    public PartitionSettings Settings { get; init; } = new();

    public TimeSpan QuiesceAfter { get; init; } = TimeSpan.FromSeconds(2);

    public NetworkFaults Network { get; init; } = new();

    /// <summary>
    /// The probability that a request from a replica manager, placement planner or slot mover is delayed by several seconds.
    /// </summary>
    public double LateRate { get; init; }

    public SnapshotSettings Snapshots { get; init; } = new() { Plugin = GroupPlan.SnapshotPlugin };
}
