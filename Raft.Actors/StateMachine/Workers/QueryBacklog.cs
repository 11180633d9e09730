namespace Raft.Actors.StateMachine.Workers;

/// <summary>
/// Counts the queries that the node has sent to the state machine's actor, and that still wait. The node enforces the limit,
/// because an actor that the application's code blocks cannot refuse anything.
/// </summary>
internal sealed class QueryBacklog
{
    private int _count;
    private volatile bool _isDelaying;

    public int Count => Volatile.Read(ref _count);

    /// <summary>Whether queries have been waiting for one another for many time slices.</summary>
    public bool IsDelaying
    {
        get => _isDelaying;
        set => _isDelaying = value;
    }

    public void Add() => Interlocked.Increment(ref _count);

    public void Remove() => Interlocked.Decrement(ref _count);
}
