using Raft.Partitions.Messages;
using Raft.Partitions.Model;

namespace Raft.Partitions.Planning;

/// <summary>A partition that has lost its majority, and what is left of it.</summary>
/// <param name="Partition">The partition's entry in the map.</param>
/// <param name="Slots">The number of its slots.</param>
/// <param name="Survivors">The replicas that responded and have data, the one with the newest log first.</param>
internal sealed record LostPartition(Partition Partition, int Slots, ImmutableArray<RaftStatus> Survivors)
{
    /// <summary>Whether a running server's replica is silent. It may have the newest log, and still be reading it.</summary>
    public bool MayHaveStartingReplica { get; init; }

    /// <summary>Whether the newest survivor is known to be the best one. Any other choice is the operator's.</summary>
    public bool HasClearChoice => Survivors is [{ LacksState: false }, ..] && !MayHaveStartingReplica;

    /// <summary>Returns why a server's replica would not serve after a recovery; null if no reason is known.</summary>
    public string? FindObstacle(string server)
    {
        if (Survivors.FirstOrDefault(status => status.ServerId.Value == server) is not { LacksState: true } unusable)
        {
            return null;
        }

        var remedy = Survivors.FirstOrDefault(static status => !status.LacksState) is { } usable
            ? $"name another survivor (--from {usable.ServerId}, whose log ends at entry {usable.LastLogIndex})"
            : "reset the partition and restore a backup";
        return $"the replica of partition {Partition.Id} on {server} could not serve alone: {unusable.NotServing}. "
            + $"Repair its files and restart it, or {remedy}";
    }

    /// <summary>Returns the command that recovers the partition from a server's replica, as the survey saw it.</summary>
    public RecoverPartition RecoverFrom(string server)
    {
        var seen = Survivors.FirstOrDefault(status => status.ServerId.Value == server);
        return new RecoverPartition(Partition.Id, Partition.Changed, server, seen is null ? null : ChosenReplica.Of(seen));
    }

    /// <summary>Returns what is left of a partition, or null with the reason why it does not count as lost.</summary>
    public static LostPartition? Find(PartitionMap map, Survey survey, int id, out string refusal)
    {
        if (map.Find(id) is not { } partition || !map.IsNeeded(partition))
        {
            refusal = map.NeedsRebuild && !map.IsRebuilding
                ? PartitionMap.RebuildAdvice
                : $"no bootstrapped partition {id} has slots; see 'raftctl partition'";
            return null;
        }

        ImmutableArray<RaftStatus> survivors =
        [
            .. partition.Replicas.Select(server => survey.StatusOf(id, server)).OfType<RaftStatus>()
                .Where(static status => !status.Configuration.Servers.IsEmpty)
                .OrderByDescending(static status => (status.LastLogTerm, status.LastLogIndex))
                .ThenBy(static status => status.LacksState)
                .ThenByDescending(static status => status.NotServing is null),
        ];

        // A majority without a leader may be electing one right now. A recovery that is stuck has a majority of one. A replica
        // that lost its disk may have caught up, but has no vote.
        var hasMajority = !partition.IsRecovering && survivors is [{ Configuration: var newest }, ..]
            && 2 * survivors.Count(status => newest.IsVoter(status.ServerId, status.Journal)) > newest.Voters.Length;
        refusal = survey.LeaderOf(id) is { } leader ? $"partition {id} is not lost: {leader.Server} leads it"
            : hasMajority ? $"partition {id} is not lost: a majority of its replicas responds. If they elect no leader, see "
                + "their status, and move the directories of damaged replicas away"
            : string.Empty;
        if (refusal.Length > 0)
        {
            return null;
        }

        return new LostPartition(partition, map.SlotsOf(id).Length, survivors)
        {
            MayHaveStartingReplica = partition.Replicas.Any(server => survey.IsUp(server) && !survey.IsRunning(id, server)),
        };
    }
}
