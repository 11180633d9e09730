using Raft.Partitions.Messages;
using Raft.Partitions.Model;

namespace Raft.Partitions.Planning;

/// <summary>A proposed set of servers for a partition's replicas.</summary>
internal sealed record Placement(Partition Partition, ImmutableArray<string> Servers, string Reason);

/// <summary>
/// Plans replica placement. It prefers distinct zones first, and then the servers with the fewest replicas.
/// </summary>
internal sealed class ReplicaPlan(PartitionMap map, Survey survey, PartitionSettings settings)
{
    private readonly Dictionary<string, int> _counts = map.Partitions.Where(partition => !map.IsUnused(partition.Id))
        .SelectMany(static partition => partition.Wanted).CountBy(static server => server).ToDictionary();

    private int ReplicationFactor => Math.Min(settings.Replicas, map.Servers.Count(static server => server.IsMember));

    /// <summary>
    /// Chooses the initial servers of a new partition. Returns null while too few servers are up, or one of them has not
    /// reported its zone.
    /// </summary>
    public Placement? PlanInitialPlacement(Partition partition)
    {
        ImmutableArray<string> servers = [];
        while (servers.Length < ReplicationFactor && BestAdditionalServer(servers, partition) is { } next)
        {
            servers = servers.Add(next);
        }

        return servers.Length == ReplicationFactor && !map.Servers.Any(server => server.Zone is null && survey.IsUp(server.Id))
            ? new Placement(partition, servers, "it is new")
            : null;
    }

    /// <summary>
    /// Returns the next placement change, or null. Repairs come first; rebalancing is planned only if all servers are up and
    /// no change is in progress.
    /// </summary>
    public Placement? Next()
    {
        var withLeader = map.Partitions
            .Where(one => one is { IsBootstrapped: true, IsRecovering: false } && !map.IsUnused(one.Id))
            .Where(one => survey.LeaderOf(one.Id) is not null);
        var isStable = map.Servers.All(server => survey.IsUp(server.Id) || GetEvictionReason(server.Id) is not null)
            && withLeader.All(static one => one.Replicas.Length == one.Wanted.Length);
        return withLeader.Select(Repair).FirstOrDefault(static repair => repair is not null)
            ?? (isStable
                ? withLeader.SelectMany(Improvements).OrderByDescending(static one => one.Gain).FirstOrDefault().Step
                : null);
    }

    /// <summary>
    /// Returns the next membership change toward a partition's target servers, or null if there is none left. No voter is
    /// removed until all target servers are voters, so the replication factor never drops.
    /// </summary>
    public MembershipRequest? NextMembershipChange(Partition partition, Members members)
    {
        var spare = members.All.Where(member => !partition.Wanted.Contains(member.Id))
            .OrderBy(member => (member.IsVoter, survey.IsRunning(partition.Id, member.Id))).FirstOrDefault();
        var missing = partition.Wanted.Select(id => new Member(id, map.FindServer(id)!.Address, IsVoter: true))
            .Except(members.All).MaxBy(member => survey.IsRunning(partition.Id, member.Id));
        if (spare is not null && (missing is null || !spare.IsVoter || spare.Address == missing.Address))
        {
            return new RemoveServer(new ServerId(spare.Id)) { PreviousIndex = members.Index };
        }

        if (missing is not null)
        {
            return new AddVoter(new ServerId(missing.Id), missing.Address) { PreviousIndex = members.Index };
        }

        return null;
    }

    /// <summary>Describes a replica that should leave its server but cannot; null if the partition has none.</summary>
    public string? FindBlockedEviction(Partition partition)
    {
        if (partition.Wanted.Select(GetEvictionReason).FirstOrDefault(static reason => reason is not null) is not { } reason)
        {
            return null;
        }

        if (survey.LeaderOf(partition.Id) is null)
        {
            return $"waiting for a leader to move a replica: {reason}";
        }

        if (Repair(partition) is null)
        {
            return $"waiting for another server to take a replica: {reason}";
        }

        return null;
    }

    private string? GetEvictionReason(string id) => map.FindServer(id) switch
    {
        null or { IsMember: false } => $"{id} was removed",
        { Use: ServerUse.None } => $"{id} is being drained",
        _ => survey.TimeSinceLastSeen(id) >= settings.ReplaceAfter ? $"{id} is unreachable" : null,
    };

    private Placement? Repair(Partition partition)
    {
        var leaving = partition.Wanted.Where(server => GetEvictionReason(server) is not null).MinBy(survey.IsUp);
        var staying = partition.Wanted.RemoveAll(server => server == leaving);

        // A map that was rebuilt during a replica move has adopted both the old and the new replica.
        if (leaving is not null && staying.Length >= settings.Replicas)
        {
            return new Placement(partition, staying, GetEvictionReason(leaving)!);
        }

        return (leaving is not null || staying.Length < ReplicationFactor) && BestAdditionalServer(staying, partition) is { } next
            ? new Placement(
                partition, staying.Add(next), leaving is null ? "it has too few replicas" : GetEvictionReason(leaving)!)
            : null;
    }

    private IEnumerable<(Placement Step, (int Zones, int Count) Gain)> Improvements(Partition partition) =>
        from leaving in partition.Wanted
        let staying = partition.Wanted.Remove(leaving)
        let next = BestAdditionalServer(staying, partition)
        where next is not null
        let zones = CountInSameZone(leaving, staying) - CountInSameZone(next, staying)
        let count = _counts[leaving] - _counts.GetValueOrDefault(next)
        where zones > 0 || (zones == 0 && count >= 2)
        let reason = zones > 0 ? "its replicas share a zone" : "the replica counts are uneven"
        select (new Placement(partition, staying.Add(next), reason), (zones, count));

    private string? BestAdditionalServer(ImmutableArray<string> others, Partition partition) => map.Servers
        .Where(server => server.Zone is not null && !server.Discards.Contains(partition.Id))
        .Select(static server => server.Id)
        .Where(id => !others.Contains(id) && survey.IsUp(id) && GetEvictionReason(id) is null)
        .MinBy(id => (CountInSameZone(id, others), _counts.GetValueOrDefault(id)));

    private int CountInSameZone(string server, ImmutableArray<string> others) =>
        map.FindServer(server)!.Zone is { Length: > 0 } zone ? others.Count(other => map.FindServer(other)!.Zone == zone) : 0;
}
