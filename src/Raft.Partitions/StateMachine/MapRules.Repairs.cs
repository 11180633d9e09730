using Raft.Partitions.Messages;
using Raft.Partitions.Model;

namespace Raft.Partitions.StateMachine;

/// <summary>The transitions that repair a lost partition or a lost map.</summary>
internal static partial class MapRules
{
    private const int IdsSkippedWithoutClock = 100;

    private static readonly long IdClockOrigin = new DateTimeOffset(2025, 1, 1, 0, 0, 0, TimeSpan.Zero).ToUnixTimeMilliseconds();

    /// <summary>
    /// Turns a map that may have been rolled back into a new one that awaits a rebuild. It may have missed slot moves, replica
    /// moves and repairs, so any of its orders could destroy the only copy of some data.
    /// </summary>
    public static PartitionMap Forget(PartitionMap map, long timestamp = 0)
    {
        var generation = Math.Max(map.Generation + 1, timestamp);
        var members = map.Servers.Where(static server => server.IsMember);
        return new PartitionMap
        {
            // Under another identity, the servers report their replicas as those of a lost map.
            Identity = FormattableString.Invariant($"recovered-{generation}"),
            Generation = generation,
            LastId = map.LastId,
            Servers = [.. members.Select(static server => new PartitionServer(server.Id, server.Address) { Use = server.Use })],
            IsRecovered = true,
        };
    }

    private static PartitionMap Recover(PartitionMap map, int id, string survivor, ChosenReplica? chosen)
    {
        map = EndReshapingOf(map, id) with { LastRecovery = map.Generation };
        return Replace(map, map.Find(id)!, map.Find(id)! with { Wanted = [survivor], IsRecovering = true, Chosen = chosen });
    }

    // No deletion is ordered, because the replicas that survive may hold the only copy of the data.
    private static PartitionMap Reset(PartitionMap map, int id)
    {
        map = AddPartition(EndReshapingOf(map, id), out var added, isReset: true);
        return PruneFormerMembers(map with
        {
            Partitions = map.Partitions.RemoveAll(partition => partition.Id == id),
            Owners = [.. map.Owners.Select(owner => owner == id ? added : owner)],
        });
    }

    private static PartitionMap EndReshapingOf(PartitionMap map, int id) =>
        map.Move?.From == id || map.Move?.To == id || map.Reshaping?.From == id || map.Reshaping?.To == id
            ? DetachMove(map) with { Reshaping = null }
            : map;

    private static MapResult Adopt(PartitionMap map, long timestamp)
    {
        var found = map.Servers.Where(static server => server.Found is not null).ToList();
        var identities = found.Select(static server => server.Found!.Map).Distinct().ToList();
        var silent = map.Servers.Where(static server => server is { Zone: null, Found: null }).Select(static server => server.Id);
        if (map.Partitions.Any(static partition => !partition.Replicas.IsEmpty))
        {
            return Refuse("this map is in use; only a map that was recovered, or lost on all servers, can be rebuilt");
        }

        if (map.Owners.IsEmpty)
        {
            return Refuse("the new map has not been initialized yet; try again in a moment");
        }

        if (silent.Any())
        {
            return Refuse($"not all servers have reported their replicas yet ({string.Join(", ", silent)}); try again in a "
                + "moment, and start or remove those that are down");
        }

        if (identities is [])
        {
            return Refuse("no member of the map's group has a replica; add the servers that have them. If none is left, start "
                + "all servers with empty directories, and restore a backup");
        }

        if (identities is not [var identity])
        {
            return Refuse($"the servers have replicas of {identities.Count} lost maps ({string.Join(", ", identities)}), but "
                + "a rebuild needs exactly one; move the directories of the others away");
        }

        // Move IDs are generations, and must exceed those that the partitions have seen. Milliseconds pass faster.
        var generation = Math.Max(map.Generation, timestamp);
        var replicas = found
            .SelectMany(static server => server.Found!.Partitions.Select(
                (id, position) => (Server: server.Id, Id: id, Term: server.Found.Terms.ElementAtOrDefault(position))))
            .DistinctBy(static replica => (replica.Server, replica.Id))
            .ToList();

        // Replicas from before a partition's forced recovery could form its old majority again. Only the lost map knew that they
        // are to be deleted.
        var newestTerms = replicas.GroupBy(static replica => replica.Id, static replica => replica.Term)
            .ToDictionary(static terms => terms.Key, Enumerable.Max);
        var superseded = replicas.FindAll(one => one.Term > 0 && TermLimits.IsRecoveryBetween(one.Term, newestTerms[one.Id]));
        var partitions = replicas.Except(superseded)
            .GroupBy(static replica => replica.Id, static replica => replica.Server)
            .OrderBy(static group => group.Key)
            .Select(group => new Partition(group.Key)
            {
                Replicas = [.. group],
                Wanted = [.. group],
                IsBootstrapped = true,
                Changed = generation,
            })
            .ToImmutableArray();
        return new(map with
        {
            Identity = identity,
            Generation = generation,
            LastRecovery = generation,
            IsRecovered = false,
            LastId = SkipLostIds(Math.Max(map.LastId, partitions[^1].Id), timestamp),
            Servers =
            [
                .. map.Servers.Select(server => server with
                {
                    Found = null,
                    Discards = [.. superseded.Where(replica => replica.Server == server.Id).Select(static replica => replica.Id)],
                    Ordered = generation,
                }),
            ],
            Partitions = partitions,
            Owners = [],
            Reshaping = null,
            RebuildingFrom = map.Owners.Distinct().Count(),
        });
    }

    /// <summary>
    /// Returns an ID above all that a lost map issued, also to partitions that were retired or whose servers are absent. It
    /// comes from the clock, because two rebuilds that find the same replicas must not continue with the same IDs.
    /// </summary>
    private static int SkipLostIds(int highestFound, long timestamp)
    {
        var seconds = (int)Math.Clamp((timestamp - IdClockOrigin) / 1000, 0, int.MaxValue / 2);
        return seconds > highestFound ? seconds : highestFound + IdsSkippedWithoutClock;
    }

    private static MapResult Complete(PartitionMap map, CompleteRebuild rebuild)
    {
        var ids = rebuild.Partitions.Select(static partition => partition?.Id ?? Partition.MapId).ToHashSet();
        var isValid = map.IsRebuilding && rebuild.Owners.Length == Slots.Count && ids.IsSupersetOf(rebuild.Owners)
            && ids.Count == rebuild.Partitions.Length && ids.Min() > Partition.MapId
            && rebuild.Partitions.All(one => one.Replicas.Concat(one.Wanted).All(id => map.FindServer(id) is not null));
        return isValid
            ? new(map with
            {
                LastId = Math.Max(map.LastId, ids.Max()),
                Partitions = [.. rebuild.Partitions.Select(partition => partition with { Changed = map.Generation })],
                Owners = rebuild.Owners,
                RebuildingFrom = 0,
            })
            : Outdated;
    }
}
