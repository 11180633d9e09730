using Raft.Actors.StateMachine.Replica;

namespace Raft.Actors.Startup;

/// <summary>
/// The layer of a server that was started with a factory of any <see cref="IStateMachine"/>. That may still return a typed state
/// machine, and only then is the typed layer loaded.
/// </summary>
internal sealed class OptionalLayer : IReplicaLayerFactory
{
    private IReplicaLayerFactory Typed =>
        field ??= OptionalPackage.Require<IReplicaLayerFactory>("Raft.Tables", "DefaultLayer", "a typed state machine");

    public TimeSpan GetDrainTimeout(RaftSettings settings) => Typed.GetDrainTimeout(settings);

    public bool IsMaintenance(EncodedPayload transaction) => Typed.IsMaintenance(transaction);

    public IReplicaLayer? Create(ReplicaContext replica, StateCondition condition, AppliedState state) =>
        state.Machine is ITypedSource ? Typed.Create(replica, condition, state) : null;
}
