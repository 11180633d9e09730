using System.Runtime.CompilerServices;
using Akka.Actor;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Client;

/// <summary>
/// The snapshots that recovering actors have loaded. Akka loads a snapshot and replays events in two steps, by two plugins. So
/// the snapshot store leaves a question here, by which the journal finds a snapshot that was saved in between.
/// </summary>
internal sealed class LoadedSnapshots
{
    private readonly ConditionalWeakTable<IActorRef, FindSnapshot> _asked = [];

    public void Note(IActorRef actor, FindSnapshot question) => _asked.AddOrUpdate(actor, question);

    /// <summary>The question of an actor's last load; null if it has loaded nothing since its last replay.</summary>
    public FindSnapshot? Take(IActorRef actor) => _asked.Remove(actor, out var question) ? question : null;
}
