using System.Text;
using Raft.Partitions.Messages;
using Raft.Partitions.Model;
using Raft.Simulation.Linearizability;
using Raft.Simulation.Partitioned;
using Raft.Simulation.Registers;
using Raft.TestKit.World;

namespace Raft.Simulation.Seeds;

/// <summary>
/// A simulation of a partitioned group, with partition splits and merges, replica moves and leadership transfers under
/// faults.
/// </summary>
internal static class PartitionSimulation
{
    public const ulong FirstSeed = 2_000_000_000_000_000;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    public static SimulationResult Run(ulong seed, SimulationOptions options)
    {
        var world = new SimulatedWorld(seed, new Trace(options.KeepsText));
        var group = new CheckedPartitions(world, CheckedPartitions.DrawPlan(SeededRandom.Stream(seed, "plan")));
        var (state, rules) = (group.State, group.Rules);
        var (load, nemesis) = (new PartitionLoad(state, 2), new PartitionNemesis(state, rules));

        // Run for half the usual duration, because there are several groups.
        world.RunUntil(options.Until ?? options.Duration / 2, () => rules.Violations.Count > 0);
        load.IsStopped = nemesis.IsStopped = true;
        state.Heal();
        Await("the state has not settled", () =>
        {
            foreach (var server in state.Map.Servers.Where(static server => server.Use != ServerUse.Full))
            {
                nemesis.SendMapCommand(new SetUse(server.Id, ServerUse.Full));
            }

            return state.IsSettled && load.PendingCount == 0;
        });
        var last = load.ReadAll();
        Await("a slot cannot be read", () => last.TrueForAll(static read => read.Outcome == OperationOutcome.Done));
        if (LinearizabilityChecker.Check(load.History) is { } violation)
        {
            rules.ReportViolation(violation);
        }

        var leaders = state.Map.Partitions.Select(partition => state.LeaderOf(partition.Id)?.Observe()).ToList();
        return new SimulationResult(
            seed, world.Trace.Hash, rules.Violations, world.Elapsed, world.Steps, state.Messages,
            (int)leaders.Sum(static leader => leader?.Term - 1 ?? 0),
            rules.Counts.GetValueOrDefault("crash"), rules.Counts.GetValueOrDefault("cut"), rules.Counts,
            leaders.Sum(static leader => leader?.CommitIndex ?? 0), load.History.Count,
            load.History.Count(static operation => operation.Outcome == OperationOutcome.Done), world.Trace.Text);

        void Await(string failureMessage, Func<bool> condition)
        {
            for (var end = world.Elapsed + (2 * options.RecoveryTime); rules.Violations.Count == 0 && !condition();)
            {
                world.RunUntil(world.Elapsed + PollInterval);
                if (world.Elapsed > end)
                {
                    rules.ReportViolation(
                        $"{failureMessage}: {Encoding.UTF8.GetString(PartitionJson.Write(state.Map with { Owners = [] }))}");
                }
            }
        }
    }
}
