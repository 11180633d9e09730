using Akka.Event;
using Raft.Actors.Settings;
using Raft.Actors.StateMachine;
using Raft.Partitions.Model;
using Raft.Partitions.State;
using Raft.TestKit.Groups;
using Raft.TestKit.Network;
using Raft.TestKit.Partitioned;
using Raft.TestKit.World;

namespace Raft.Simulation.Partitioned;

/// <summary>A partitioned group of registers, whose <see cref="PartitionRules"/> are checked after each step.</summary>
internal sealed class CheckedPartitions
{
    public CheckedPartitions(SimulatedWorld world, PartitionPlan plan)
    {
        var rules = Rules = new PartitionRules(world);
        State = new PartitionedState(world, plan, random => new SlotRegister(random, rules.ReportViolation))
        {
            NodeStepped = OnStepped,
        };
        world.Logged = OnLogged;
    }

    public PartitionedState State { get; }

    public PartitionRules Rules { get; }

    public static PartitionPlan DrawPlan(SeededRandom random)
    {
        var spare = random.Next(2);
        return new PartitionPlan(random.Pick(3, 4, 4) + spare, random.Pick(1, 2, 2, 3))
        {
            Spare = spare,
            Zones = random.Pick(1, 2, 3),
            ChunkBytes = random.Pick(200, 1000, 32 * 1024),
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
            QuiesceAfter = TimeSpan.FromMilliseconds(random.Pick(0, 1, 1, 2000)),
        };
    }

    private void OnStepped(int partition, IStateMachine? stateMachine)
    {
        if (stateMachine is MapMachine map)
        {
            Rules.Observe(map.Map);
        }
        else if (stateMachine is PartitionMachine machine)
        {
            Rules.Observe(partition, machine);
        }
    }

    private void OnLogged(Incarnation? incarnation, LogEvent entry)
    {
        if (State.World.Trace.KeepsText)
        {
            State.World.Trace.Line(State.World.Now, incarnation?.Name ?? string.Empty, $"{entry.LogLevel()} {entry.Message}");
        }

        if (entry is Error && (entry.Cause is not null || incarnation is null || !State.IsNode(incarnation)))
        {
            Rules.ReportViolation($"{incarnation} logged an error: {entry.Message} {entry.Cause}");
        }
    }
}
