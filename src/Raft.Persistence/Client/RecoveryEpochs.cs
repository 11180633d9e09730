using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Client;

/// <summary>
/// Tracks the epoch in which each persistent actor has recovered. An actor outlives a restore of its group, and its state then
/// belongs to a history that is gone. Its commands carry that epoch, so that the group refuses them. Thread-safe.
/// </summary>
internal sealed class RecoveryEpochs
{
    private static readonly StrongBox<long> Unchecked = new(EntityEpoch.Any);

    private readonly ConditionalWeakTable<IActorRef, StrongBox<long>> _epochs = [];
    private readonly ConcurrentDictionary<long, bool> _inUse = [];
    private long _first = EntityEpoch.Any;

    /// <summary>The epochs in which an actor has recovered since <see cref="End"/> was last called for them.</summary>
    public long[] InUse => [.. _inUse.Keys.Where(static epoch => epoch != EntityEpoch.Any)];

    /// <summary>Records the epoch of the events that an actor has replayed.</summary>
    public void RecordReplay(IActorRef actor, long epoch)
    {
        Interlocked.CompareExchange(ref _first, epoch, EntityEpoch.Any);
        _epochs.AddOrUpdate(actor, new StrongBox<long>(epoch));
        _inUse.TryAdd(epoch, true);
    }

    /// <summary>Returns the actors of an epoch that has ended. A later replay in it puts it back in use.</summary>
    public List<IActorRef> End(long epoch)
    {
        _inUse.TryRemove(epoch, out _);
        return [.. _epochs.Where(entry => entry.Value.Value == epoch).Select(static entry => entry.Key)];
    }

    /// <summary>
    /// Records that an actor loads a snapshot. If no replay follows, its events are in another journal, which a restore does not
    /// change. A load never renews an epoch, because an actor may also load a snapshot long after its recovery.
    /// </summary>
    public void RecordLoad(IActorRef actor) => _epochs.TryAdd(actor, Unchecked);

    /// <summary>
    /// Returns the epoch of an actor's commands. An unknown sender, such as a task that saves an actor's snapshot, may act for
    /// any actor of this process, so it gets the oldest epoch.
    /// </summary>
    public long Of(IActorRef actor) => _epochs.TryGetValue(actor, out var epoch) ? epoch.Value : Volatile.Read(ref _first);
}
