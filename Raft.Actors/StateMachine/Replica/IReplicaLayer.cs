using Raft.Actors.StateMachine.Replica.Messages;

namespace Raft.Actors.StateMachine.Replica;

/// <summary>Puts a layer on top of a server's replica. Any thread may use it.</summary>
internal interface IReplicaLayerFactory
{
    /// <summary>Returns how long a planned end of the leadership waits for <see cref="DrainEffects"/>.</summary>
    TimeSpan GetDrainTimeout(RaftSettings settings);

    /// <summary>Returns whether a transaction is one that every new group runs by itself, and so is no data.</summary>
    bool IsMaintenance(EncodedPayload transaction);

    /// <summary>Returns the layer for a new replica; null if its state machine applies commands itself.</summary>
    IReplicaLayer? Create(ReplicaContext replica, StateCondition condition, AppliedState state);
}

/// <summary>
/// The interface between the Raft core and a state machine whose commands run on the leader only, such as a typed state machine
/// (docs/internals/applying.md, The seam). Its implementation is called the <i>layer</i>. Only the state machine's actor
/// calls it. The layer reports whether this build can use the stored data by sending <see cref="DataChecked"/> to the node.
/// </summary>
internal interface IReplicaLayer : IDisposable
{
    /// <summary>Whether <see cref="Evaluate"/> would take a command now.</summary>
    bool CanEvaluate { get; }

    /// <summary>
    /// Runs the handlers of the next waiting commands, and gives each resulting transaction back to <paramref name="chain"/>.
    /// </summary>
    /// <exception cref="StateDamagedException">The state is damaged. The current command is not decided.</exception>
    void Evaluate(ITransactionChain chain);

    /// <summary>Begins the queries that the layer responds to, and returns those for the state machine's <c>Query</c>.</summary>
    ImmutableArray<ClientQuery> BeginQueries(RunQueries batch);

    /// <summary>Returns the timers that may fire now, or null. Called whenever the state or the leadership has changed.</summary>
    ITimerQueue? RefreshTimers();

    /// <summary>The memory that the applied state takes, in bytes. Its snapshot is no larger.</summary>
    long StateBytes { get; }

    /// <summary>Called when entries were applied or a snapshot was loaded, before any client learns of it.</summary>
    void OnApplied();

    /// <summary>Starts the work that has become due. Called after each message.</summary>
    /// <exception cref="StateDamagedException">The state is damaged.</exception>
    void FollowUp();

    /// <summary>Handles a message of the node, such as <see cref="DrainEffects"/>, or one of the layer's own.</summary>
    /// <returns>False if the message is unknown.</returns>
    bool Receive(object message);
}
