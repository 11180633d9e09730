using Raft.Actors.StateMachine.Replica;

namespace Raft.Tables;

/// <summary>The layer of a real server without outbox handlers. <c>OptionalLayer</c> creates it by its name.</summary>
internal sealed class DefaultLayer : IReplicaLayerFactory
{
    public TimeSpan GetDrainTimeout(RaftSettings settings) => TypedLayer.OfProcess.GetDrainTimeout(settings);

    public bool IsMaintenance(EncodedPayload transaction) => TypedLayer.OfProcess.IsMaintenance(transaction);

    public IReplicaLayer? Create(ReplicaContext replica, StateCondition condition, AppliedState state) =>
        TypedLayer.OfProcess.Create(replica, condition, state);
}
