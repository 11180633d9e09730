using System.Runtime.CompilerServices;
using Akka.Actor;

namespace Raft.Persistence.Client;

/// <summary>
/// The actors that have counted beyond their stored events. Akka gives the number of a rejected event to the next snapshot too.
/// Another incarnation may store an event with that number, and the snapshot would hide it. So the journal notes such actors
/// here before it answers them, and the snapshot store refuses their snapshots.
/// </summary>
internal sealed class UnstoredNumbers
{
    private readonly ConditionalWeakTable<IActorRef, Stored> _stored = [];

    /// <summary>An actor has numbers above its last stored one.</summary>
    public void Note(IActorRef actor, string entity, long stored) => _stored.AddOrUpdate(actor, new Stored(entity, stored));

    /// <summary>The actor has recovered, or its last event is stored: nobody can take a lower number now.</summary>
    public void Forget(IActorRef actor) => _stored.Remove(actor);

    public bool Has(IActorRef actor, string entity, long number) =>
        _stored.TryGetValue(actor, out var stored) && stored.Entity == entity && number > stored.Number;

    private sealed record Stored(string Entity, long Number);
}
