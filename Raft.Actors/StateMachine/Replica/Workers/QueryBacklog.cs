using Raft.Actors.Common.Dispatch;

namespace Raft.Actors.StateMachine.Replica.Workers;

/// <summary>
/// Counts the queries that the node has sent to the state machine's actor, and that still wait. The node enforces the limit,
/// because an actor that the application's code blocks cannot refuse anything.
/// </summary>
internal sealed class QueryBacklog
{
    private int _count;
    private volatile Dictionary<Address, TimeSpan>? _oldest;

    public int Count => Volatile.Read(ref _count);

    /// <summary>Whether queries have been waiting for one another for many time slices.</summary>
    public bool IsDelaying => _oldest is not null;

    public static Address ProcessOf(IActorRef client) => (client is IResponseRef one ? one.Client : client.Path).Address;

    /// <summary>Publishes when the oldest query of each process arrived, or null if none is delayed.</summary>
    public void SetDelayed(Dictionary<Address, TimeSpan>? oldest) => _oldest = oldest;

    /// <summary>Returns when the oldest delayed query of a client's process arrived, or null.</summary>
    public TimeSpan? FindOldest(IActorRef client) =>
        _oldest is { } oldest && oldest.TryGetValue(ProcessOf(client), out var since) ? since : null;

    public void Add() => Interlocked.Increment(ref _count);

    public void Remove() => Interlocked.Decrement(ref _count);
}
