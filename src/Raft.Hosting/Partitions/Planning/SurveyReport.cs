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
                .Select(server => survey.NotServing(partition.Id, server) is { } reason ? $"{server}: {reason}" : null)
                .FirstOrDefault(static problem => problem is not null),
        });
        return new(map, [.. partitions], [.. map.Servers.Select(static server => server.Id).Where(id => !survey.IsUp(id))]);
    }

    private static IEnumerable<(int Partition, string Text)> PlansOf(PartitionMap map, Survey survey)
    {
        foreach (var partition in map.Partitions)
        {
            if (map.IsUnused(partition.Id) || !partition.IsBootstrapped)
            {
                yield return (partition.Id, map.IsUnused(partition.Id) ? "retire" : "bootstrap");
            }
            else if (partition.Replicas.RemoveRange(partition.Wanted) is [_, ..] spare)
            {
                yield return (partition.Id, $"remove replicas from {string.Join(", ", spare)}");
            }
        }

        if (map.Reshaping is { } reshaping)
        {
            yield return (reshaping.From, $"move {reshaping.Slots.Length} slots to {reshaping.To}");
        }

        if (map.Move is { } move)
        {
            yield return (move.To, $"receiving {move.Slots.Length} slots from {move.From}");
        }

        // A client knows neither the servers' settings nor how long a leader has been in office, so it also shows steps that
        // the planner will delay.
        if (new ReplicaPlan(map, survey, new PartitionSettings()).Next() is { } placement)
        {
            yield return (placement.Partition.Id, $"move to {string.Join(", ", placement.Servers)}: {placement.Reason}");
        }

        foreach (var step in LeaderPlan.Of(map, survey, minLeadership: TimeSpan.Zero))
        {
            yield return (step.Partition, $"transfer leadership to {step.To}: {step.Reason}");
        }
    }
}
