using Raft.Actors.Settings;
using Raft.Partitions.Model;
using Raft.TestKit.Groups;
using Raft.TestKit.Network;
using Raft.TestKit.World;

namespace Raft.Simulation.Partitioned;

/// <summary>The traits of a simulated partitioned state.</summary>
internal sealed record PartitionPlan(int Servers, int Partitions)
{
    /// <summary>How many of the servers are no members at first.</summary>
    public int Spare { get; init; }

    public int Zones { get; init; } = 1;

    public int PieceBytes { get; init; } = 32 * 1024;

    public PartitionSettings Settings { get; init; } = new();

    public TimeSpan RestAfter { get; init; } = TimeSpan.FromSeconds(2);

    public NetworkFaults Network { get; init; } = new();

    /// <summary>How often a request of a keeper, planner or mover is on its way for seconds.</summary>
    public double LateRate { get; init; }

    public SnapshotSettings Snapshots { get; init; } = new() { Plugin = GroupPlan.SnapshotPlugin };

    public static PartitionPlan Draw(SeededRandom random)
    {
        var spare = random.Next(2);
        return new PartitionPlan(random.Pick(3, 4, 4) + spare, random.Pick(1, 2, 2, 3))
        {
            Spare = spare,
            Zones = random.Pick(1, 2, 3),
            PieceBytes = random.Pick(200, 1000, 32 * 1024),
            LateRate = random.Pick(0, 0.01, 0.05),
            Network = new NetworkFaults
            {
                MaxDelay = TimeSpan.FromMilliseconds(random.Pick(2, 20)),
                LossRate = random.Pick(0, 0, 0.01),
                DuplicationRate = random.Pick(0, 0.02),
            },
            Settings = new PartitionSettings
            {
                Interval = TimeSpan.FromMilliseconds(400),
                ReplaceAfter = TimeSpan.FromSeconds(random.Pick(2, 5, 300)),
                MinLeadership = TimeSpan.FromSeconds(random.Pick(1, 5)),
                RetireAfter = TimeSpan.FromSeconds(random.Pick(0.1, 5)),
                MaxBytesPerSecond = random.Pick(20_000, 32_000_000),
                SlotsPerMove = random.Pick(100, 200, 1024),
            },
            Snapshots = new SnapshotSettings
            {
                Plugin = GroupPlan.SnapshotPlugin,
                Interval = TimeSpan.FromSeconds(1),
                ThresholdEntries = random.Pick(10, 40, 8192),
                TrailingEntries = random.Pick(0, 20),
            },
            RestAfter = TimeSpan.FromMilliseconds(random.Pick(0, 1, 1, 2000)),
        };
    }
}
