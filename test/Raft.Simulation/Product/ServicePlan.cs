using Raft.TestKit.Groups;
using Raft.TestKit.Journal;
using Raft.TestKit.Network;

namespace Raft.Simulation.Product;

/// <summary>The size, settings and fault rates of a service's group.</summary>
/// <param name="Servers">The number of servers, including the spare ones.</param>
internal sealed record ServicePlan(int Servers)
{
    /// <summary>The number in the first server's id.</summary>
    public int FirstNumber { get; init; } = 1;

    public DiskFaults Disk { get; init; } = new() { LosesWritesInACrash = true };

    /// <summary>The number of servers that are not initially members.</summary>
    public int Spare { get; init; }

    public NetworkFaults Network { get; init; } = new();

    public SnapshotSettings Snapshots { get; init; } = new() { Plugin = GroupPlan.SnapshotPlugin };
}
