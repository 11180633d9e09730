using Raft.Actors.Node;
using Raft.Partitions.Model;
using Raft.Settings;
using Raft.TestKit.Groups;
using Raft.TestKit.Journal;
using Raft.TestKit.Network;
using Raft.TestKit.Servers;

namespace Raft.TestKit.Partitioned;

/// <summary>
/// The size, settings and fault rates of a simulated partitioned group (state that is sharded across several Raft groups).
/// </summary>
internal sealed record PartitionPlan(int Servers, int Partitions)
{
    /// <summary>The group's name.</summary>
    public string Name { get; init; } = PartitionedState.Name;

    /// <summary>Distinguishes the actors' names from those of other groups in the same simulation.</summary>
    public string Prefix { get; init; } = string.Empty;

    /// <summary>
    /// The kind of the group with the map's ID. If it is ordinary, there are no partitions, and <see cref="Configure"/> supplies
    /// its state machine.
    /// </summary>
    public GroupKind Kind { get; init; } = GroupKind.Map;

    /// <summary>Adjusts the environment of a partition's replica each time that it starts.</summary>
    public Func<int, SimulatedServer, RaftEnvironment, RaftEnvironment> Configure { get; init; } = static (_, _, same) => same;

    /// <summary>Called when a partition's replica has been started.</summary>
    public Action<int, SimulatedServer> Started { get; init; } = static (_, _) => { };

    /// <summary>The number in the first server's id.</summary>
    public int FirstNumber { get; init; } = 1;

    /// <summary>Whether the processes start as soon as they are created.</summary>
    public bool StartsProcesses { get; init; } = true;

    public DiskFaults Disk { get; init; } = new() { LosesWritesInACrash = true };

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
