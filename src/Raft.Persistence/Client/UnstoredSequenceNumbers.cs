using System.Runtime.CompilerServices;
using Akka.Actor;

namespace Raft.Persistence.Client;

/// <summary>
/// Tracks actors whose sequence number is ahead of their stored events. Akka also uses the sequence number of a rejected
/// event for the next snapshot. Another incarnation may store an event with that number, which the snapshot would then hide.
/// The journal therefore records such actors here before it responds to them, and the snapshot store rejects their snapshots.
/// </summary>
internal sealed class UnstoredSequenceNumbers
{
    private readonly ConditionalWeakTable<IActorRef, Stored> _stored = [];

    /// <summary>Records that an actor has used sequence numbers above its last stored one.</summary>
    public void Record(IActorRef actor, string entity, long stored) => _stored.AddOrUpdate(actor, new Stored(entity, stored));

    /// <summary>
    /// Stops tracking an actor after it has recovered or its last event was stored. From then on, no other incarnation can
    /// store an event at or below the actor's sequence number.
    /// </summary>
    public void Remove(IActorRef actor) => _stored.Remove(actor);

    public bool IsUnstored(IActorRef actor, string entity, long number) =>
        _stored.TryGetValue(actor, out var stored) && stored.Entity == entity && number > stored.Number;

    private sealed record Stored(string Entity, long Number);
}
