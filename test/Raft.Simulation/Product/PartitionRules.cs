using Raft.Partitions;
using Raft.Partitions.StateMachine;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>
/// The partitioning invariants, which must hold after every step. They are checked against the most up-to-date replica of
/// each group.
/// </summary>
internal sealed class PartitionRules(SimulatedWorld world)
{
    private readonly Dictionary<int, (long Epoch, int[] Served)> _partitions = [];
    private readonly HashSet<int> _retired = [];

    public PartitionMap Map { get; private set; } = new();

    public List<string> Violations { get; init; } = [];

    /// <summary>The number of occurrences of each fault and each kind of change.</summary>
    public Dictionary<string, int> Counts { get; init; } = [];

    /// <summary>Whether a lost partition or map is being repaired, so that the two may disagree.</summary>
    public bool IsSuspended { get; set; }

    /// <summary>A callback that runs when a move of key slots between partitions starts, commits or aborts.</summary>
    public Action<SlotMove>? OnMoveChanged { get; set; }

    public void ReportViolation(string description) => Violations.Add($"at {world.Elapsed.TotalSeconds:0.000} s: {description}");

    public void Count(string eventName)
    {
        world.RecordEvent(world.Outside, eventName);
        Counts[eventName] = Counts.GetValueOrDefault(eventName) + 1;
    }

    public void Observe(PartitionMap map)
    {
        if (map.Generation <= Map.Generation)
        {
            return;
        }

        (var before, Map) = (Map, map);
        foreach (var old in before.Partitions)
        {
            if (map.Find(old.Id) is not { } now)
            {
                _retired.Add(old.Id);
                Count(old.IsBootstrapped ? "partition retired" : "bootstrap abandoned");
            }
            else if (now.Replicas.Length < old.Replicas.Length)
            {
                Count("replica moved");
            }
            else if (old.UnfinishedMove is { } cancelled && now.UnfinishedMove is null)
            {
                Count(cancelled.IsCommitted == true ? "cancelled move committed" : "cancelled move aborted");
            }
        }

        // A rebuilt map adopts the replicas of retired partitions that were not deleted yet.
        if (IsSuspended)
        {
            _retired.Clear();
        }

        if (map.Partitions.FirstOrDefault(candidate => _retired.Contains(candidate.Id)) is { } reused)
        {
            ReportViolation($"partition ID {reused.Id} was reused");
        }

        if (map.Move is { } move && (move.Id, move.IsCommitted) != (before.Move?.Id, before.Move?.IsCommitted))
        {
            Count(move.IsCommitted switch { null => "move begun", true => "move committed", false => "move aborted" });
            OnMoveChanged?.Invoke(move);
        }

        Check();
    }

    public void Observe(int partition, PartitionMachine machine)
    {
        if (machine.OwnershipChanges > _partitions.GetValueOrDefault(partition).Epoch)
        {
            _partitions[partition] = (machine.OwnershipChanges, [.. Enumerable.Range(0, Slots.Count).Where(machine.Serves)]);
            Check();
        }
    }

    /// <summary>
    /// Checks that each partition serves exactly the key slots that the partition map assigns to it. A slot that is being
    /// moved may be served by no partition.
    /// </summary>
    private void Check()
    {
        if (IsSuspended)
        {
            return;
        }

        foreach (var partition in Map.Partitions.Where(static candidate => candidate.IsBootstrapped))
        {
            var served = _partitions.GetValueOrDefault(partition.Id).Served ?? [];
            var moving = (partition.UnfinishedMove ?? Map.Move)?.Slots
                .Count(slot => Map.Owners[slot] == partition.Id && Array.BinarySearch(served, slot) < 0);
            if (served.Any(slot => Map.Owners[slot] != partition.Id))
            {
                ReportViolation($"partition {partition.Id} serves a slot that the map assigns to another partition");
            }
            else if (served.Length + (moving ?? 0) != Map.Owners.AsSpan().Count(partition.Id))
            {
                ReportViolation($"partition {partition.Id} does not serve a slot that the map assigns to it");
            }
        }
    }
}
