using Raft.Partitions.Model;

namespace Raft.Partitions.Planning;

/// <summary>
/// Builds a <see cref="PartitionReport"/> from the polled replica statuses, including the placement and leadership changes
/// that would be planned next.
/// </summary>
internal static class SurveyReport
{
    public static PartitionReport Of(PartitionMap map, Survey survey)
    {
        var plans = PlansOf(map, survey).ToLookup(static plan => plan.Partition, static plan => plan.Text);
        var partitions = map.Partitions.Select(partition => new PartitionStatus(
            partition.Id,
            survey.LeaderOf(partition.Id)?.Server,
            survey.LeaderOf(partition.Id)?.Load,
            partition.Replicas.RemoveAll(server => survey.CouldLead(partition.Id, server)),
            [.. plans[partition.Id]])
        {
            Problem = partition.Replicas
                .Select(server => survey.ProblemOf(partition.Id, server) is { } reason ? $"{server}: {reason}" : null)
                .FirstOrDefault(static problem => problem is not null),
        });
        return new(map, [.. partitions], [.. map.Servers.Select(static server => server.Id).Where(id => !survey.IsUp(id))]);
    }

    private static IEnumerable<(int Partition, string Text)> PlansOf(PartitionMap map, Survey survey)
    {
        // A client knows neither the servers' settings nor how long a leader has been in office, so it also shows steps that
        // the planner will delay.
        var replicas = new ReplicaPlan(map, survey, new PartitionSettings());
        foreach (var partition in map.Partitions)
        {
            if (PlanOf(map, partition, replicas) is { } plan)
            {
                yield return (partition.Id, plan);
            }

            if (partition.UnfinishedMove is { } cancelled)
            {
                var delay = survey.LeaderOf(partition.Id) is null ? ", once it has a leader" : null;
                yield return (partition.Id, $"finish the cancelled move from {cancelled.From} to {cancelled.To}{delay}");
            }
        }

        if (map.Reshaping is { } reshaping)
        {
            var delay = DelayOf(map, survey, reshaping.From) ?? DelayOf(map, survey, reshaping.To);
            yield return (reshaping.From, $"move {reshaping.Slots.Length} slots to {reshaping.To}{delay}");
        }

        if (map.Move is { } move)
        {
            var delay = DelayOf(map, survey, move.From) ?? DelayOf(map, survey, move.To);
            yield return (move.To, $"receive {move.Slots.Length} slots from {move.From}{delay}");
        }

        if (map.IsRebuilding)
        {
            yield break;
        }

        if (replicas.Next() is { } placement)
        {
            yield return (placement.Partition.Id, $"move to {string.Join(", ", placement.Servers)}: {placement.Reason}");
        }

        foreach (var step in LeaderPlan.Of(map, survey, minLeadership: TimeSpan.Zero))
        {
            yield return (step.Partition, $"transfer leadership to {step.To}: {step.Reason}");
        }
    }

    private static string? PlanOf(PartitionMap map, Partition partition, ReplicaPlan replicas) =>
        map.NeedsRebuild && !partition.IsRecovering
            ? "waiting for 'partitions rebuild': the servers have replicas of a lost map"
        : partition.IsRecovering ? $"recover from the replica on {partition.Wanted[0]}"
        : map.IsUnused(partition.Id) ? "retire"
        : partition.Replicas.IsEmpty && replicas.PlanInitialPlacement(partition) is null
            ? "bootstrap, once enough servers are up and in use"
        : !partition.IsBootstrapped ? "bootstrap"
        : partition.Replicas.RemoveRange(partition.Wanted) is [_, ..] spare ? $"remove replicas from {string.Join(", ", spare)}"
        : replicas.FindBlockedEviction(partition);

    /// <summary>Returns the clause that says what a split or merge awaits from one of its partitions, or null.</summary>
    private static string? DelayOf(PartitionMap map, Survey survey, int id) =>
        !map.Find(id)!.IsBootstrapped ? $", once {id} is bootstrapped"
        : survey.LeaderOf(id) is not { } leader ? $", once {id} has a leader"
        : leader.Status.NotServing is not null ? $", once {id} serves again"
        : !map.CanMoveSlots(id) ? $", once {id} has finished a cancelled move"
        : null;
}
