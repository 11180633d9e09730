using Raft.Partitions.Messages;
using Raft.Partitions.Model;

namespace Raft.Partitions.StateMachine;

/// <summary>
/// The deterministic state transitions of the partition map. The refusal strings are replicated results, so their wording
/// must not change.
/// </summary>
internal static partial class MapRules
{
    private static readonly MapResult Outdated = Refuse("the map has changed meanwhile");

    /// <summary>
    /// Applies a command to the partition map. The result holds either the new map or the reason for refusing the command.
    /// </summary>
    public static MapResult Apply(PartitionMap before, MapCommand command, long timestamp = 0)
    {
        // A repair's generation must exceed every move ID that the partition has seen, even if the map was rolled back.
        var isRepair = command is RecoverPartition or ResetPartition;
        var map = before with { Generation = Math.Max(before.Generation + 1, isRepair ? timestamp : 0) };
        return command switch
        {
            InitializeMap { Partitions: > 0 and <= PartitionMap.MaxPartitions } begin when map.Partitions.IsEmpty =>
                new(Initialize(map, begin.Partitions) with { IsFixed = begin.IsFixed }),
            PartitionChange when map.IsRecovered => Refuse(PartitionMap.RebuildAdvice),
            ResetPartition when map.IsRebuilding =>
                Refuse("the map is being rebuilt; recover the partition, or force the rebuild without it"),
            SplitPartition or MergePartitions when map.IsFixed =>
                Refuse("these partitions are fixed, because each keeps one state on disk; copy the data into a new state"),
            SplitPartition or MergePartitions when map.Reshaping is not null || map.Move is not null =>
                Refuse("another split or merge is under way; wait for its end, or cancel it"),
            SplitPartition split => Split(map with { ReshapingError = null }, split.Id),
            MergePartitions merge => Merge(map with { ReshapingError = null }, merge),

            ApproveVersion approve when approve.Generation == before.Generation =>
                new(map with { ApprovedVersion = approve.Version }),
            PublishSchemas publish when publish.Generation == before.Generation && PackedSchemas.IsValid(publish.Packed) =>
                new(map with { Schemas = publish.Packed }),
            AdoptReplicas => Adopt(map with { ApprovedVersion = 0 }, timestamp),
            CompleteRebuild rebuild => Complete(map with { Generation = Math.Max(map.Generation, rebuild.Fence) }, rebuild),
            CancelReshaping => new(DetachMove(map) with { Reshaping = null, ReshapingError = null }),
            AbandonReshaping abandon when map is { Reshaping: not null, Move: { IsCommitted: false } move }
                && move.Id == abandon.Move => new(map with { Reshaping = null, ReshapingError = abandon.Reason }),
            FinishMove finish when map.Find(finish.Partition)?.UnfinishedMove?.Id == finish.Move =>
                new(WithUnfinishedMove(map, finish.Partition, null)),
            ServerChange change => map.FindServer(change.Server) is { } server
                ? Change(map, server, change)
                : Refuse($"there is no such server, only {string.Join(", ", map.Servers.Select(static one => one.Id))}"),
            PartitionChange change when map.Find(change.Id) is { } partition && partition.Changed == change.Changed =>
                Change(map, partition, change),
            BeginMove { Slots: > 0 } begin
                when map is { Move: null, Reshaping: { } reshaping }
                    && map.CanMoveSlots(reshaping.From) && map.CanMoveSlots(reshaping.To) =>
                new(map with { Move = NextMove(map, reshaping, begin.Slots) }),
            DecideMove decide when map.Move is { IsCommitted: null } move && move.Id == decide.Move =>
                new((decide.Commits ? Commit(map, move) : map) with { Move = move with { IsCommitted = decide.Commits } }),
            EndMove end when map.Move is { IsCommitted: not null } move && move.Id == end.Move => new(map with { Move = null }),
            _ => Outdated,
        };
    }

    /// <summary>
    /// Updates the partition map's server list from the Raft configuration of its own group, so that one membership change
    /// propagates to all partitions.
    /// </summary>
    public static PartitionMap ApplyConfiguration(PartitionMap map, Configuration configuration)
    {
        // A server that joins during a rebuild may bring replicas, so the rebuild starts again.
        if (map.IsRebuilding && configuration.Servers.Any(server => map.FindServer(server.Id.Value) is null))
        {
            map = Forget(map);
        }

        var members = configuration.Servers.Select(server => map.FindServer(server.Id.Value) is { } existing
            ? existing with { Address = server.Address, IsMember = true }
            : Join(map, server));
        var former = map.Servers
            .Where(server => !configuration.Contains(new ServerId(server.Id)))
            .Select(static server => server with { IsMember = false });
        return PruneFormerMembers(map with
        {
            Identity = map.Identity.Length > 0 ? map.Identity : configuration.Identity.ToString(),
            Generation = map.Generation + 1,
            Servers = [.. members, .. former],
        });
    }

    /// <summary>
    /// Returns why a server must not be removed while it hosts replicas of partitions in use, or null if it may be.
    /// </summary>
    public static string? GetRemovalRejection(PartitionMap map, string server)
    {
        // Until a lost map is rebuilt, it lists no replicas, although its servers hold them.
        var listsNoReplicas = map.Partitions.All(static partition => partition.Replicas.IsEmpty);
        if (listsNoReplicas && map.FindServer(server) is { Found: not null } or { Zone: null })
        {
            return $"server {server} may hold replicas that this map does not list yet, and their partitions could lose their "
                + "majority. If the map was lost, run 'partition rebuild' first. Force the removal only if the server is gone "
                + "for good";
        }

        var held = map.Partitions.Where(partition => partition.Replicas.Contains(server) && !map.IsUnused(partition.Id)).ToList();
        if (held.Count == 0)
        {
            return null;
        }

        var remedy = map.FindServer(server)!.Use == ServerUse.None
            ? "It is being drained: try again when 'raftctl partition' shows no replica on it"
            : $"Drain it first: 'partition use {server} none', or PartitionClient.SetUseAsync with ServerUse.None";
        return $"server {server} still holds replicas of the partitions {string.Join(", ", held.Select(static one => one.Id))}, "
            + $"which could lose their majority when it stops. {remedy}. Replicas move only if another server can take them. "
            + "Force the removal only if the server is gone for good";
    }

    private static MapResult Refuse(string reason) => new(null, reason);

    private static PartitionMap Initialize(PartitionMap map, int count) => map with
    {
        LastId = Math.Max(map.LastId, count),
        Partitions = [.. Enumerable.Range(1, count).Select(static id => new Partition(id))],
        Owners = [.. Enumerable.Range(0, Slots.Count).Select(slot => 1 + SlotRange.PositionOf(slot, count))],
    };

    private static MapResult Split(PartitionMap map, int id)
    {
        var slots = map.SlotsOf(id);
        var refusal = CheckServing(map, id)
            ?? (slots.Length == 1 ? $"partition {id} has only one slot"
                : map.Partitions.Length >= PartitionMap.MaxPartitions ? $"there are {map.Partitions.Length} partitions already"
                : null);
        return refusal is null
            ? new(AddPartition(map, out var added) with { Reshaping = new Reshaping(id, added, slots[(slots.Length / 2)..]) })
            : Refuse(refusal);
    }

    private static MapResult Merge(PartitionMap map, MergePartitions merge)
    {
        if (merge.From == merge.Into)
        {
            return Refuse($"partition {merge.From} is named twice");
        }

        if ((CheckServing(map, merge.From) ?? CheckServing(map, merge.Into)) is { } refusal)
        {
            return Refuse(refusal);
        }

        return new(map with { Reshaping = new Reshaping(merge.From, merge.Into, map.SlotsOf(merge.From)) });
    }

    private static SlotMove NextMove(PartitionMap map, Reshaping reshaping, int slots) =>
        new(map.Generation, reshaping.From, reshaping.To, [.. reshaping.Slots.Take(slots)], null);

    private static string? CheckServing(PartitionMap map, int id)
    {
        if (!map.Owners.Contains(id))
        {
            return $"no partition {id} has slots";
        }

        if (!map.Find(id)!.IsBootstrapped)
        {
            return $"partition {id} has not begun yet; try again in a moment";
        }

        return null;
    }

    // Leaves the move in progress to its two partitions, so that one that is down does not block the moves of others. A move
    // without a decision is aborted.
    private static PartitionMap DetachMove(PartitionMap map)
    {
        if (map.Move is not { } move)
        {
            return map;
        }

        var decided = move with { IsCommitted = move.IsCommitted ?? false };
        return WithUnfinishedMove(WithUnfinishedMove(map with { Move = null }, move.From, decided), move.To, decided);
    }

    private static PartitionMap WithUnfinishedMove(PartitionMap map, int id, SlotMove? move) => map with
    {
        Partitions =
        [
            .. map.Partitions.Select(partition => partition.Id == id ? partition with { UnfinishedMove = move } : partition),
        ],
    };

    private static PartitionMap AddPartition(PartitionMap map, out int id, bool isReset = false)
    {
        id = map.LastId + 1;
        return map with { LastId = id, Partitions = map.Partitions.Add(new Partition(id) { IsReset = isReset }) };
    }

    private static PartitionMap Commit(PartitionMap map, SlotMove move) => map with
    {
        Owners = [.. map.Owners.Select((owner, slot) => move.Slots.Contains(slot) ? move.To : owner)],
        Reshaping = map.Reshaping?.Slots[move.Slots.Length..] is [_, ..] remaining
            ? map.Reshaping with { Slots = remaining }
            : null,
    };

    private static MapResult Change(PartitionMap map, PartitionServer server, ServerChange change)
    {
        var changed = change switch
        {
            SetUse set when Enum.IsDefined(set.Use) => server with { Use = set.Use },
            SetZone { Zone.Length: <= 64 } set when (set.Map ?? map.Identity) == map.Identity =>
                server with { Zone = set.Zone, Found = null },
            ReportReplicas { Found.Partitions: [_, ..] ids } report when server.Zone is null && ids.Min() > Partition.MapId =>
                server with { Found = report.Found },
            ConfirmDiscards confirm when confirm.Ordered == server.Ordered => server with { Discards = [] },
            _ => null,
        };
        return changed is null ? Outdated : new(map with { Servers = map.Servers.Replace(server, changed) });
    }

    private static MapResult Change(PartitionMap map, Partition partition, PartitionChange change) => change switch
    {
        WantReplicas { Servers: var wanted } when IsValidPlacement(map, partition, wanted) =>
            new(Replace(map, partition, partition with { Wanted = wanted, Replicas = [.. partition.Replicas.Union(wanted)] })),
        ConfirmReplicas =>
            new(Replace(map, partition, partition with { Replicas = partition.Wanted, IsRecovering = false, Chosen = null })),
        ConfirmBootstrap when !partition.Replicas.IsEmpty =>
            new(Replace(map, partition, partition with { IsBootstrapped = true })),
        RestartBootstrap when !partition.IsBootstrapped =>
            new(AddPartition(Replace(map, partition, null), out var added, partition.IsReset) with
            {
                Owners = [.. map.Owners.Select(owner => owner == partition.Id ? added : owner)],
                Reshaping = map.Reshaping?.To == partition.Id ? map.Reshaping with { To = added } : map.Reshaping,
            }),
        RecoverPartition recover when map.FindServer(recover.Server) is not { IsMember: true } =>
            Refuse($"{recover.Server} is not a member of the map's group; add it again first"),
        RecoverPartition recover when map.IsNeeded(partition) && partition.Replicas.Contains(recover.Server) =>
            new(Recover(map, partition.Id, recover.Server, recover.Chosen)),
        ResetPartition when map.IsNeeded(partition) => new(Reset(map, partition.Id)),
        RetirePartition when map.IsUnused(partition.Id) => new(Replace(map, partition, null)),
        _ => Outdated,
    };

    // A partition's initial servers never change before it is bootstrapped, because two different lists could bootstrap two
    // groups. A server that must still delete its old replica of the partition is rejected, because it would delete the new
    // one.
    private static bool IsValidPlacement(PartitionMap map, Partition partition, ImmutableArray<string> servers) =>
        (partition.IsBootstrapped || partition.Replicas.IsEmpty) && !partition.IsRecovering
        && !servers.IsEmpty && servers.Distinct().Count() == servers.Length
        && servers.All(id => map.FindServer(id) is { } server && !server.Discards.Contains(partition.Id));

    /// <summary>
    /// Replaces or removes a partition. Servers that no longer host it are instructed to delete their replicas.
    /// </summary>
    private static PartitionMap Replace(PartitionMap map, Partition before, Partition? after)
    {
        var vacated = before.Replicas.RemoveRange(after?.Replicas ?? []);
        var servers = map.Servers.Select(server => vacated.Contains(server.Id)
            ? server with { Discards = server.Discards.Add(before.Id), Ordered = map.Generation }
            : server);
        return PruneFormerMembers(map with
        {
            Servers = [.. servers],
            Partitions = after is null
                ? map.Partitions.Remove(before)
                : map.Partitions.Replace(before, after with { Changed = map.Generation }),
        });
    }

    private static PartitionServer Join(PartitionMap map, Server server)
    {
        var before = map.Departed.FirstOrDefault(departed => departed.Id == server.Id.Value);
        return new(server.Id.Value, server.Address) { Discards = before?.Discards ?? [], Ordered = before?.Ordered ?? 0 };
    }

    private static PartitionMap PruneFormerMembers(PartitionMap map)
    {
        const int MaxDeparted = 64;
        var leaving = map.Servers.RemoveAll(
            server => server.IsMember || map.Partitions.Any(one => one.Replicas.Contains(server.Id)));
        var departed = map.Departed
            .Where(server => map.FindServer(server.Id) is null)
            .Concat(leaving.Where(static server => !server.Discards.IsEmpty));
        return map with { Servers = map.Servers.RemoveRange(leaving), Departed = [.. departed.TakeLast(MaxDeparted)] };
    }
}
