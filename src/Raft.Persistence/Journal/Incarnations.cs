using System.Runtime.CompilerServices;
using Akka.Actor;
using Raft.Persistence.Client;

namespace Raft.Persistence.Journal;

/// <summary>
/// What a write does not say of its actor. Nearly always the number before its first is the highest stored one, and nothing is
/// kept. An entry lives as long as its actor's reference.
/// </summary>
internal sealed class Incarnations
{
    private readonly ConditionalWeakTable<IActorRef, object> _known = [];

    /// <summary>
    /// An actor has counted up to a number. That is above the highest stored one after a rejected event, and after a snapshot
    /// that is ahead of the events.
    /// </summary>
    public void Note(IActorRef actor, string entity, long counted, long highest)
    {
        if (counted > highest)
        {
            _known.AddOrUpdate(actor, new Hole(entity, counted, highest));
        }
        else
        {
            _known.Remove(actor);
        }
    }

    /// <summary>The actor will stop. A further write that it has sent might fit behind another incarnation's events.</summary>
    public void NoteFailure(OpenWrite write, RaftPersistenceException failure) =>
        _known.AddOrUpdate(write.Actor, new Failure(write.Instance, failure));

    public RaftPersistenceException? EarlierFailureOf(OpenWrite write) =>
        Of(write) is Failure failure && failure.Instance == write.Instance ? failure.Cause : null;

    /// <summary>The highest number that a write's actor knows to be stored.</summary>
    public long AfterOf(OpenWrite write) =>
        Of(write) is Hole hole && hole.Entity == write.Entity && hole.Counted == write.FirstNumber - 1
            ? hole.Highest
            : write.FirstNumber - 1;

    private object? Of(OpenWrite write) => _known.TryGetValue(write.Actor, out var known) ? known : null;

    private sealed record Hole(string Entity, long Counted, long Highest);

    private sealed record Failure(int Instance, RaftPersistenceException Cause);
}
