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

    private static string? PlanOf(PartitionMap map, Partition partition, ReplicaPlan replicas)
    {
        if (map.NeedsRebuild && !partition.IsRecovering)
        {
            return "waiting for 'partition rebuild': the servers have replicas of a lost map";
        }

        if (partition.IsRecovering)
        {
            return $"recover from the replica on {partition.Wanted[0]}; if this lasts, see that server's log";
        }

        if (map.IsUnused(partition.Id))
        {
            return "retire";
        }

        if (partition.Replicas.IsEmpty && replicas.PlanInitialPlacement(partition) is null)
        {
            return "bootstrap, once enough servers are up and in use";
        }

        if (!partition.IsBootstrapped)
        {
            return "bootstrap";
        }

        if (partition.Replicas.RemoveRange(partition.Wanted) is [_, ..] spare)
        {
            return $"remove replicas from {string.Join(", ", spare)}";
        }

        return replicas.FindBlockedEviction(partition);
    }

    /// <summary>Returns the clause that says what a split or merge awaits from one of its partitions, or null.</summary>
    private static string? DelayOf(PartitionMap map, Survey survey, int id)
    {
        if (!map.Find(id)!.IsBootstrapped)
        {
            return $", once {id} is bootstrapped";
        }

        if (survey.LeaderOf(id) is not { } leader)
        {
            return $", once {id} has a leader";
        }

        if (leader.Status.NotServing is not null)
        {
            return $", once {id} serves again";
        }

        if (!map.CanMoveSlots(id))
        {
            return $", once {id} has finished a cancelled move";
        }

        return null;
    }
}
