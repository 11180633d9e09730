using Raft.Actors.Dispatch;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.State;
using Raft.Actors.Snapshots;

namespace Raft.Actors.Node.Snapshotting;

/// <summary>The complete snapshots of this server, and the store that has them.</summary>
internal sealed class KeptSnapshots(NodeState state, Outbox outbox)
{
    /// <summary>The snapshot store; nobody where snapshots are off.</summary>
    public IActorRef Store { get; private set; } = ActorRefs.Nobody;

    /// <summary>The actor that writes to the store; nobody where snapshots are off.</summary>
    public IActorRef Keeper { get; private set; } = ActorRefs.Nobody;

    /// <summary>The complete snapshots, the newest first.</summary>
    public ImmutableArray<StoredSnapshot> All { get; private set; } = [];

    /// <summary>
    /// The snapshots that the journal names, with those that this life cannot use. They all stay in the store until a newer one
    /// is complete: the next life looks for them, and may be able to read them.
    /// </summary>
    public ImmutableArray<StoredSnapshot> Named { get; private set; } = [];

    /// <summary>The newest snapshot; null where there is none.</summary>
    public StoredSnapshot? Newest => All is [var newest, ..] ? newest : null;

    /// <summary>The index of the newest snapshot; 0 where there is none.</summary>
    public long NewestIndex => Newest?.Index ?? 0;

    /// <summary>The highest number that a snapshot was ever begun with.</summary>
    public long HighestNumber { get; private set; }

    /// <summary>Where this server's snapshots are in the store.</summary>
    public SnapshotKeys Keys { get; } = new(SnapshotKeys.PersistenceIdOf(state.Name));

    /// <summary>The node has started, and has a store.</summary>
    public void Start(IActorRef store)
    {
        var settings = state.Settings;
        var props = Props.Create(() => new SnapshotKeeper(settings, store)).On(settings.StateMachineDispatcher);
        (Store, Keeper) = (store, outbox.Spawn(props, "snapshots"));
    }

    /// <summary>The journal tells of a snapshot that was begun.</summary>
    public void RecoverNumber(long number) => HighestNumber = Math.Max(HighestNumber, number);

    /// <summary>The journal tells of a snapshot that was complete.</summary>
    public void Recover(SnapshotCompleted completed)
    {
        Replace(completed.Snapshots);
        RecoverNumber(completed.Newest.Number);
    }

    /// <summary>A number for a new snapshot. It was never used, and is in the journal before it is.</summary>
    public long DrawNumber()
    {
        state.Journal.Add(new SnapshotBegun(++HighestNumber));
        return HighestNumber;
    }

    /// <summary>From now on these are the complete ones.</summary>
    public void Replace(ImmutableArray<StoredSnapshot> snapshots)
    {
        All = Named = snapshots;
        state.Metrics.HasSnapshot(snapshots[0].Content.Bytes);
    }

    /// <summary>A snapshot cannot be read.</summary>
    public void Remove(StoredSnapshot snapshot) => All = All.Remove(snapshot);

    /// <summary>Snapshots are not to be believed.</summary>
    public void RemoveAll(Predicate<StoredSnapshot> isWrong) => All = All.RemoveAll(isWrong);
}
