using Raft.Partitions;

namespace Raft.Collections.Hosting;

/// <summary>
/// Warns when this server's replicas of a group approach a quota. It reads the usage that they publish after each batch of
/// commands, so it needs no quorum, cannot time out, and does not wake a quiescent group.
/// </summary>
/// <param name="dictionaries">The group's registered dictionaries, to name those of a hash slot.</param>
/// <param name="heapBytes">The limit of this process's heap.</param>
internal sealed class QuotaHealth(IReadOnlyList<string> dictionaries, long heapBytes)
{
    private const int WarningPercent = 75;

    // The default quota is a sixth of the heap that it was measured with.
    private const int HeapShare = 6;

    /// <summary>Checks the replicas of a group and of its partitions. Returns a description of each problem, or null.</summary>
    public string? FindProblem(ActorSystem system, string group) => FindProblem(
    [
        .. RaftExtension.Get(system).MetricsOf(group)
            .Select(static server => (server.State.Group, server.Quota))
            .OrderBy(static replica => replica.Group, StringComparer.Ordinal),
    ]);

    /// <summary>Checks the given replicas. Returns a description of each problem, or null.</summary>
    public string? FindProblem(IReadOnlyList<(string Group, QuotaLevel? Quota)> replicas)
    {
        var problems = replicas.Select(replica => Describe(replica.Group, replica.Quota)).Append(DescribeSum(replicas));
        return string.Join("; ", problems.OfType<string>().Distinct()) is { Length: > 0 } all ? all : null;
    }

    private string? Describe(string group, QuotaLevel? level)
    {
        if (level is null)
        {
            return null;
        }

        if (!level.IsKnown)
        {
            return $"the usage of '{group}' is unknown, because its replica has not loaded its state";
        }

        if (100 * (Int128)level.UsedBytes / level.QuotaBytes is var percent && percent >= WarningPercent)
        {
            var source = level.IsOfRows ? "raft.transactions.quota" : "docs/guide/collections.md, Quota";
            return $"{NameOf(level.Slot)}{level.UsedBytes} bytes of the quota of {level.QuotaBytes} are in use ({percent}%); "
                + $"remove data, or raise the quota if every server has the memory ({source})";
        }

        return null;
    }

    /// <summary>Each hash slot has its own quota, so nothing but this check limits their sum.</summary>
    private string? DescribeSum(IReadOnlyList<(string Group, QuotaLevel? Quota)> replicas) =>
        replicas.Sum(static replica => replica.Quota is { Slot: not null } level ? level.TotalBytes : 0) is var sum
        && sum > heapBytes / HeapShare
            ? $"the hash slots on this server use {sum} bytes together, more than a sixth of its heap of {heapBytes}; remove "
                + "data, add servers or add memory"
            : null;

    private string? NameOf(int? slot)
    {
        if (slot is null)
        {
            return null;
        }

        if (dictionaries.FirstOrDefault(name => Slots.Of(name) == slot) is { } dictionary)
        {
            return $"dictionary '{dictionary}': ";
        }

        return $"hash slot {slot}: ";
    }
}
