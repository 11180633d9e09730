using Raft.Simulation.Invariants;
using Raft.Simulation.Registers;
using Raft.TestKit.World;

namespace Raft.Simulation.Clients;

/// <summary>The totally ordered history of all client requests and responses.</summary>
internal sealed class History(RaftRules rules, ReadDeadlines reads)
{
    private readonly List<Operation> _operations = [];
    private readonly Dictionary<int, long> _lastKnown = [];
    private readonly Dictionary<long, Operation> _byId = [];
    private readonly SortedDictionary<long, Incarnation> _pending = [];
    private long _time;
    private long _ids;

    public IReadOnlyList<Operation> Operations => _operations;

    /// <summary>The highest log index that has been acknowledged to a client.</summary>
    public long LastAcknowledged { get; private set; }

    public int Done { get; private set; }

    public long NextId() => ++_ids;

    /// <summary>Returns the last value seen in a register, so that a compare-and-set has a chance to succeed.</summary>
    public long LastKnown(int key) => _lastKnown.GetValueOrDefault(key);

    /// <summary>Records the invocation of an operation. The value to write defaults to the operation's ID.</summary>
    public Operation Call(int client, OperationKind kind, int key, long expected, long? value = null)
    {
        var id = NextId();
        var operation = new Operation(id, client, kind, key, value ?? id, expected, ++_time);
        _operations.Add(operation);
        _byId.Add(id, operation);
        return operation;
    }

    public void Acknowledge(Operation operation, long index, long term, long result)
    {
        rules.CheckAcknowledged(operation, index, term);
        LastAcknowledged = Math.Max(LastAcknowledged, index);
        Return(operation, result);
    }

    public void Return(Operation operation, long result)
    {
        operation.Done(++_time, result);
        _lastKnown[operation.Key] = operation.Writes
            && (operation.Kind is OperationKind.Write or OperationKind.Restore || result == operation.Expected)
            ? operation.Value
            : result;
        Done++;
    }

    /// <summary>Records that a manual restore replaced the group's state at an index.</summary>
    public void Restored(IEnumerable<Operation> operations, long index, long term)
    {
        rules.CheckManualRestoreAcknowledged(index, term);
        LastAcknowledged = Math.Max(LastAcknowledged, index);
        foreach (var operation in operations)
        {
            Return(operation, 0);
        }
    }

    public void Fail(Operation operation)
    {
        operation.NotDone(++_time);
        rules.CheckNotDone(operation);
    }

    /// <summary>
    /// Records that the operation's session has ended. If the operation has not been applied yet, it must never be.
    /// </summary>
    public void OnSessionEnded(Operation operation)
    {
        if (!rules.WasApplied(operation))
        {
            rules.CheckNotDone(operation);
        }
    }

    /// <summary>Records that a request arrived at an incarnation of a server.</summary>
    public void OnRequestArrived(long id, Incarnation incarnation, IRaftRequest request)
    {
        _pending[id] = incarnation;
        reads.OnRequestArrived(id, incarnation, request);
    }

    /// <summary>Records that a server sent a response, which may still be lost.</summary>
    public void OnResponseSent(long id) => reads.OnResponseSent(id);

    public void OnResponseReceived(long id) => _pending.Remove(id);

    /// <summary>The requests that arrived at a server and whose responses have not been received.</summary>
    public IReadOnlyList<long> PendingRequests => [.. _pending.Keys];

    public bool IsPending(long id) => _pending.ContainsKey(id);

    /// <summary>
    /// Checks that every request that arrived at a still-running incarnation got a response, from that server or another.
    /// This holds only if no message is lost.
    /// </summary>
    public void CheckAllResponded(IReadOnlyList<long> requestIds)
    {
        foreach (var id in requestIds)
        {
            if (_pending.TryGetValue(id, out var incarnation) && incarnation.IsAlive)
            {
                Report(
                    $"{Describe(id)} arrived at {incarnation}, which is still running, "
                        + "but got no response although no message was lost");
                return;
            }
        }
    }

    /// <summary>
    /// Checks that a bounded-staleness read reflects every write that was committed longer ago than the staleness that it
    /// reports.
    /// </summary>
    public void ReadBounded(ReadResult result, TimeSpan bound, Arrival arrival)
    {
        Done++;
        rules.CheckStaleness(result, bound, arrival);
    }

    public void Report(string violation) => rules.Report(violation);

    public string Describe(long id) => _byId.TryGetValue(id, out var operation) ? operation.ToString() : $"operation {id} ";
}
