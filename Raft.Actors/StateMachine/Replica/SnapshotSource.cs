using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.StateMachine.Replica;

/// <summary>The store from which snapshot chunks are loaded, and the retry policy.</summary>
/// <param name="Store">The snapshot store plugin; <c>ActorRefs.Nobody</c> if there is none.</param>
/// <param name="Keys">Maps chunks to their keys in the store.</param>
/// <param name="MinBackoff">The initial delay before an unreachable store is retried. It doubles with each failure.</param>
/// <param name="MaxBackoff">The maximum retry delay.</param>
/// <param name="Seed">The seed for the backoff's jitter.</param>
internal sealed record SnapshotSource(IActorRef Store, SnapshotKeys Keys, TimeSpan MinBackoff, TimeSpan MaxBackoff, int Seed)
{
    public void Load(StoredSnapshot snapshot, int chunk, IActorRef replyTo) =>
        Store.Tell(Keys.Load(snapshot.Number, chunk), replyTo);
}
