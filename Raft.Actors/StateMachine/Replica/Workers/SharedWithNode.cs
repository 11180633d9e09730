namespace Raft.Actors.StateMachine.Replica.Workers;

/// <summary>
/// The only mutable objects that the node and the state machine's actor share. Everything else between them is a message.
/// </summary>
/// <remarks>
/// That actor runs the application's code, which may block for any time, and a blocked actor neither sends nor reads messages.
/// Each object carries something that must arrive nevertheless. None of them decides what is committed or applied.
/// </remarks>
internal sealed class SharedWithNode
{
    /// <summary>Lets the node notice that the actor is blocked, which the actor cannot report.</summary>
    public BusyMarker Busy { get; } = new();

    /// <summary>Lets the node bound and cancel the queries that wait for a blocked actor.</summary>
    public QueryBacklog Queries { get; } = new();

    /// <summary>Gives a handler the latest agreed wall time. A message would wait behind the commands, and be outdated.</summary>
    public GroupClock GroupClock { get; } = new();

    /// <summary>Stops the outbox's threads as soon as the leadership ends, even if the actor has a backlog.</summary>
    public DeliveryLease DeliveryLease { get; } = new();
}
