using Raft.Partitions.Messages;
using Raft.Partitions.Model;

namespace Raft.Partitions.Planning;

/// <summary>Derives the owners of the slots, and the outcome of an interrupted move, from what the partitions hold.</summary>
internal sealed class RebuildPlan
{
    private readonly PartitionMap _map;
    private readonly IReadOnlyDictionary<int, Ownership> _claims;
    private readonly int[] _owners = new int[Slots.Count];
    private readonly int _unclaimed;
    private readonly long _fence;

    /// <summary>Assigns each slot to a partition, based on the slots that the partitions themselves report to hold.</summary>
    /// <param name="map">The map that is being rebuilt.</param>
    /// <param name="claims">The responses of the partitions that have a leader.</param>
    public RebuildPlan(PartitionMap map, IReadOnlyDictionary<int, Ownership> claims)
    {
        _map = map;
        _claims = claims;

        // The generation came from the clock, which may be behind the one that gave the lost map its generation.
        var lastMove = claims.Values.Select(static claim => Math.Max(claim.Concluded, claim.OpenMove ?? 0)).Append(0).Max();
        _fence = lastMove > map.Generation ? lastMove + 1 : map.Generation;

        // A partition that took over a slot, by a move or a reset, has concluded a later move than the previous owner. Fixed
        // partitions know no moves, but a reset gives them a higher ID.
        foreach (var (id, claim) in claims.OrderBy(static pair => (pair.Value.Concluded, pair.Key)))
        {
            foreach (var slot in claim.Served.Concat(claim.Frozen))
            {
                _owners[slot] = id;
            }
        }

        _unclaimed = _owners.Count(static owner => owner == Partition.MapId);
        foreach (var (id, claim) in claims.OrderBy(static pair => pair.Value.OpenMove))
        {
            foreach (var slot in claim.Received.Where(slot => IsNewestCopy(slot, claim.OpenMove)))
            {
                _owners[slot] = id;
            }
        }
    }

    /// <summary>Describes what is missing for a rebuild that certainly loses nothing; null if nothing is.</summary>
    public string? Gap => (Silent, _unclaimed) switch
    {
        ([], 0) => null,
        ([], var unclaimed) => $"no server has a replica with {unclaimed} of the slots",
        (var silent, 0) when silent.Max() > _owners.Min() =>
            $"these partitions do not respond: {string.Join(", ", silent)}. Others hold all slots, but those may be the outdated "
            + "remains of a reset",
        var (silent, unclaimed) =>
            $"these partitions do not respond: {string.Join(", ", silent)}; the others hold all but {unclaimed} of the slots",
    };

    private List<int> Silent =>
        [.. _map.Partitions.Select(static partition => partition.Id).Where(id => !_claims.ContainsKey(id))];

    /// <summary>
    /// Returns the command that completes the rebuild. Unclaimed slots go to the only silent partition, so that it can be
    /// recovered, or else to new, empty partitions. Partitions that are left out keep their directories.
    /// </summary>
    public CompleteRebuild ToCommand()
    {
        var owners = _owners.ToArray();
        var partitions = _map.Partitions.Where(IsCurrent).Select(Describe).ToList();
        var gaps = Enumerable.Range(0, Slots.Count).Where(slot => owners[slot] == Partition.MapId)
            .GroupBy(slot => _map.IsFixed ? SlotRange.PositionOf(slot, _map.RebuildingFrom) : 0).ToList();
        foreach (var (index, gap) in gaps.Index())
        {
            partitions.Add(gaps is [_] && Silent is [var only]
                ? _map.Find(only)!
                : new Partition(_map.LastId + 1 + index) { IsReset = true });
            foreach (var slot in gap)
            {
                owners[slot] = partitions[^1].Id;
            }
        }

        return new CompleteRebuild([.. owners], [.. partitions.OrderBy(static partition => partition.Id)]) { Fence = _fence };
    }

    /// <summary>
    /// Returns the command that starts a new epoch in a partition that has responded. It also settles an interrupted move, and
    /// drops the slots that a recovered partition has not seen leave.
    /// </summary>
    public PartitionCommand AlignmentOf(int partition) => _map.IsFixed
        ? new StartPartitionEpoch()
        : new OpenPartition([.. Enumerable.Range(0, Slots.Count).Where(slot => _owners[slot] == partition)])
        {
            Fence = _fence,
        };

    // A recovered source may have lost the freeze of a move, and a recovered target its conclusion.
    private bool IsNewestCopy(int slot, long? move) => _claims.TryGetValue(_owners[slot], out var holder)
        ? (holder.OpenMove ?? holder.Concluded) < move
        : Silent is [];

    // A partition whose slots all belong to others was replaced by a reset. In the map, it would be retired and deleted.
    private bool IsCurrent(Partition partition) =>
        _claims.TryGetValue(partition.Id, out var claim) && (claim.Served.IsEmpty || _owners.Contains(partition.Id));

    private Partition Describe(Partition partition)
    {
        var claim = _claims[partition.Id];
        var members = claim.Members.All.Select(static member => member.Id).Where(id => _map.FindServer(id) is not null).ToList();
        return partition with
        {
            Replicas = [.. partition.Replicas.Union(members)],
            Wanted = members is [] ? partition.Wanted : [.. members],
        };
    }
}
