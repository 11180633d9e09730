using Raft.Actors.Common.Dispatch;

namespace Raft.Actors.StateMachine.Replica.Workers;

/// <summary>
/// Counts the queries that the node has sent to the state machine's actor, and that still wait. The node enforces the limit,
/// because an actor that the application's code blocks cannot refuse anything.
/// </summary>
internal sealed class QueryBacklog
{
    private const int MaxCancellations = 4096;

    // A cancellation may overtake its read, so the latest ones are kept.
    private readonly Queue<long> _cancellations = new();
    private volatile ImmutableHashSet<long> _cancelled = [];
    private int _count;
    private volatile Dictionary<Address, TimeSpan>? _oldest;
    private volatile Dictionary<Address, TimeSpan>? _oldestInLayer;

    public int Count => Volatile.Read(ref _count);

    /// <summary>Whether queries have been waiting or running for many time slices.</summary>
    public bool IsDelaying => _oldest is not null || _oldestInLayer is not null;

    public static Address ProcessOf(IActorRef client) =>
        (client is IResponseRef responseRef ? responseRef.Client : client.Path).Address;

    /// <summary>Publishes when the oldest query of each process arrived, or null if none is delayed.</summary>
    public void SetDelayed(Dictionary<Address, TimeSpan>? oldest) => _oldest = oldest;

    /// <summary>Publishes the same for the queries that the replica's layer has begun.</summary>
    public void SetDelayedInLayer(Dictionary<Address, TimeSpan>? oldest) => _oldestInLayer = oldest;

    /// <summary>Returns when the oldest delayed query of a client's process arrived, or null.</summary>
    public TimeSpan? FindOldest(IActorRef client) => Find(_oldestInLayer, client) ?? Find(_oldest, client);

    /// <summary>Records a <see cref="CancelRead"/>. Only the node calls it.</summary>
    public void Cancel(long id)
    {
        if (_cancellations.Count == MaxCancellations)
        {
            _cancelled = _cancelled.Remove(_cancellations.Dequeue());
        }

        _cancellations.Enqueue(id);
        _cancelled = _cancelled.Add(id);
    }

    public bool IsCancelled(long id) => _cancelled.Contains(id);

    public void Add() => Interlocked.Increment(ref _count);

    public void Remove() => Interlocked.Decrement(ref _count);

    private static TimeSpan? Find(Dictionary<Address, TimeSpan>? oldest, IActorRef client) =>
        oldest is not null && oldest.TryGetValue(ProcessOf(client), out var since) ? since : null;
}
