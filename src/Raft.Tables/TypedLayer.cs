using Raft.Actors.Node;
using Raft.Actors.StateMachine.Replica;
using Raft.Tables.Inspection;
using Raft.Tables.Outbox;
using Raft.Tables.Queries;
using Raft.Tables.Rows;
using Raft.Tables.Serving;

namespace Raft.Tables;

/// <summary>Puts the typed model on top of a server's replica (docs/internals/typed-layer.md).</summary>
internal sealed record TypedLayer : IReplicaLayerFactory
{
    /// <summary>The layer of a real server.</summary>
    public static TypedLayer OfProcess { get; } = new() { RowMemory = RowMemory.OfProcess, Queries = QueryWorkers.OnThreads };

    /// <summary>Where the outbox is delivered. By default every attempt fails for lack of a handler.</summary>
    public OutboxTarget? Outbox { get; init; }

    /// <summary>The memory that the rows of this process share. By default it is unlimited.</summary>
    public RowMemory RowMemory { get; init; } = new(long.MaxValue);

    /// <summary>Runs the queries. By default they run at once, because a simulation has no threads.</summary>
    public QueryWorkers Queries { get; init; } = new();

    public static TypedLayer Of(RaftEnvironment environment) => (TypedLayer?)environment.Layer ?? new();

    public TimeSpan GetDrainTimeout(RaftSettings settings) => settings.Outbox.DrainTimeout;

    public bool IsMaintenance(EncodedPayload transaction) => TransactionText.IsMaintenance(transaction);

    public IReplicaLayer? Create(ReplicaContext replica, StateCondition condition, AppliedState state)
    {
        if (TypedStateMachine.Unwrap(state.Machine) is not { } machine)
        {
            return null;
        }

        TypedStateMachine.Attach(state.Machine, replica.Changes);
        var outbox = Outbox ?? OutboxHandlers.NoneFor(replica.Settings.Group);
        return new TypedReplica(replica, condition, state, new TypedState(replica, state, machine, outbox, RowMemory), Queries);
    }
}
