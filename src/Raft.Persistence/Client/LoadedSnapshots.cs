using System.Runtime.CompilerServices;
using Akka.Actor;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Client;

/// <summary>
/// Tracks the snapshot loads of recovering actors. Akka loads a snapshot and replays events in two steps, through two
/// plugins. The snapshot store records a query here, which the journal uses to detect a snapshot that was saved in between.
/// </summary>
internal sealed class LoadedSnapshots
{
    private readonly ConditionalWeakTable<IActorRef, FindSnapshot> _queries = [];

    public void Record(IActorRef actor, FindSnapshot query) => _queries.AddOrUpdate(actor, query);

    /// <summary>
    /// Removes and returns the query that finds snapshots newer than the one that an actor loaded; null if the actor has
    /// attempted no load since its last replay.
    /// </summary>
    public FindSnapshot? Take(IActorRef actor) => _queries.Remove(actor, out var query) ? query : null;
}
