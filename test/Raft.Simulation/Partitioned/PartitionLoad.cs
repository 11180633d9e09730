using Raft.Actors.Client;
using Raft.Partitions.Client;
using Raft.Partitions.Model;
using Raft.Simulation.Registers;
using Raft.TestKit.Partitioned;
using Raft.TestKit.World;

namespace Raft.Simulation.Partitioned;

/// <summary>
/// Simulated clients that write and read a few key slots of a partitioned group through real routers, and the history of
/// their operations.
/// </summary>
internal sealed class PartitionLoad
{
    private const int Keys = 6;

    private readonly PartitionedState _state;
    private readonly SeededRandom _random;
    private readonly int[] _slots;
    private long _clock;

    public PartitionLoad(PartitionedState state, int clients)
    {
        (_state, _random) = (state, SeededRandom.Stream(state.World.Seed, "load"));
        _slots = [.. Enumerable.Range(0, Keys).Select(key => (key * Slots.Count / Keys) + _random.Next(Slots.Count / Keys))];
        for (var client = 1; client <= clients; client++)
        {
            ScheduleNextOperation(client, state.StartClient());
        }
    }

    public List<Operation> History { get; } = [];

    /// <summary>The number of operations that have no response yet.</summary>
    public int PendingCount { get; private set; }

    public bool IsStopped { get; set; }

    /// <summary>Reads every key slot in the workload with a new client.</summary>
    public List<Operation> ReadAll()
    {
        var ask = _state.StartClient();
        return [.. _slots.Select(slot => StartOperation(0, ask, OperationKind.Read, slot, TimeSpan.FromSeconds(20)))];
    }

    // The client does not wait for responses, so that an unavailable key slot does not reduce the load on the others.
    private void ScheduleNextOperation(int client, Action<object, Action<object>> ask) =>
        _state.World.Schedule(_random.Around(TimeSpan.FromMilliseconds(400)), null, () =>
        {
            if (!IsStopped)
            {
                var kind = _random.Chance(0.6) ? OperationKind.Write : OperationKind.Read;
                StartOperation(client, ask, kind, _random.Pick<int>(_slots), TimeSpan.FromSeconds(_random.Pick(1, 4)));
                ScheduleNextOperation(client, ask);
            }
        });

    private Operation StartOperation(
        int client, Action<object, Action<object>> ask, OperationKind kind, int slot, TimeSpan timeout)
    {
        var operation = new Operation(++_clock, client, kind, slot, _clock, 0, _clock);
        History.Add(operation);
        PendingCount++;
        IRaftRequest request = operation.Writes
            ? new Apply(operation.Value)
            : new Read("value", _random.Pick(ReadConsistency.Linearizable, ReadConsistency.Follower));
        ask(new SlotRequest(slot, new ClientRequest(request, timeout)), response =>
        {
            PendingCount--;
            if (response is RaftFailure { Outcome: Outcome.NotDone })
            {
                operation.NotDone(++_clock);
            }
            else if (response is not RaftFailure)
            {
                operation.Done(++_clock, (long)((response as Applied)?.Result ?? ((ReadResult)response).Result!));
            }
        });
        return operation;
    }
}
