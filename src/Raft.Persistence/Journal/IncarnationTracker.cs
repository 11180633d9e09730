using System.Runtime.CompilerServices;
using Akka.Actor;

namespace Raft.Persistence.Journal;

/// <summary>
/// Per-actor state that a write request does not carry: a sequence number gap or an earlier failure. Normally a write
/// directly follows the highest stored sequence number, and nothing is recorded. An entry lives as long as its actor
/// reference.
/// </summary>
internal sealed class IncarnationTracker
{
    private readonly ConditionalWeakTable<IActorRef, object> _states = [];

    /// <summary>
    /// Records the sequence number that an actor has reached. It exceeds the highest stored one after a rejected event, or
    /// after a snapshot that is ahead of the events.
    /// </summary>
    public void RecordSequenceNumber(IActorRef actor, string entity, long lastUsed, long highest)
    {
        if (lastUsed > highest)
        {
            _states.AddOrUpdate(actor, new Gap(entity, lastUsed, highest));
        }
        else
        {
            _states.Remove(actor);
        }
    }

    /// <summary>
    /// Records a failed write. The actor will stop, and its later writes must fail too, because they could otherwise be
    /// appended after another incarnation's events.
    /// </summary>
    public void RecordFailure(PendingEntityWrite write, RaftPersistenceException failure) =>
        _states.AddOrUpdate(write.Actor, new Failure(write.Instance, failure));

    public RaftPersistenceException? EarlierFailureOf(PendingEntityWrite write) =>
        Of(write) is Failure failure && failure.Instance == write.Instance ? failure.Cause : null;

    /// <summary>Returns the highest sequence number that a write's actor knows to be stored.</summary>
    public long LastStoredNumberOf(PendingEntityWrite write) =>
        Of(write) is Gap gap && gap.Entity == write.Entity && gap.LastUsed == write.FirstNumber - 1
            ? gap.Highest
            : write.FirstNumber - 1;

    private object? Of(PendingEntityWrite write) => _states.TryGetValue(write.Actor, out var state) ? state : null;

    private sealed record Gap(string Entity, long LastUsed, long Highest);

    private sealed record Failure(int Instance, RaftPersistenceException Cause);
}
