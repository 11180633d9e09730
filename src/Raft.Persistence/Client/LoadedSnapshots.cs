using System.Runtime.CompilerServices;
using Akka.Actor;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Client;

/// <summary>
/// Tracks the snapshot loads of recovering actors. Akka loads a snapshot and replays events in two steps, through two
/// plugins. The snapshot store records its load here, so that the journal can detect a new snapshot or a restore in between.
/// </summary>
internal sealed class LoadedSnapshots
{
    private readonly ConditionalWeakTable<IActorRef, SnapshotLoad> _loads = [];

    public void Record(IActorRef actor, SnapshotLoad load) => _loads.AddOrUpdate(actor, load);

    /// <summary>Removes and returns an actor's load; null if the actor has attempted none since its last replay.</summary>
    public SnapshotLoad? Take(IActorRef actor) => _loads.Remove(actor, out var load) ? load : null;
}

/// <summary>An actor's attempt to load a snapshot.</summary>
/// <param name="Newer">The query that finds snapshots newer than the one that the actor loaded.</param>
/// <param name="Epoch">The <see cref="EntityEpoch"/> in which the actor loaded it, or found none.</param>
internal sealed record SnapshotLoad(FindSnapshot Newer, long Epoch);
