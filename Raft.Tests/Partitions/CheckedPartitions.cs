using Akka.Event;
using Raft.Partitions.StateMachine;
using Raft.Simulation.Product;
using Raft.TestKit.Partitioned;
using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.Tests.Partitions;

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

    private void OnStepped(int partition, SimulatedServer server)
    {
        if (server.StateMachine is MapMachine map)
        {
            Rules.Observe(map.Map);
        }
        else if (server.StateMachine is PartitionMachine machine)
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
