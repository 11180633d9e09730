using Raft.Actors.Common.Dispatch;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Node.Consensus.Snapshots;

/// <summary>The complete snapshots that this server retains, and the store that holds them.</summary>
internal sealed class RetainedSnapshots(NodeState state, NodeOutput output)
{
    /// <summary>The snapshot store; <c>ActorRefs.Nobody</c> if snapshots are off.</summary>
    public IActorRef Store { get; private set; } = ActorRefs.Nobody;

    /// <summary>The actor that writes to the snapshot store; <c>ActorRefs.Nobody</c> if snapshots are off.</summary>
    public IActorRef Snapshotter { get; private set; } = ActorRefs.Nobody;

    /// <summary>The usable complete snapshots, newest first.</summary>
    public ImmutableArray<StoredSnapshot> All { get; private set; } = [];

    /// <summary>
    /// The snapshots recorded in the journal, including those that this incarnation cannot use. All stay in the store until a
    /// newer one is complete, because the next incarnation looks for them and may be able to read them.
    /// </summary>
    public ImmutableArray<StoredSnapshot> Recorded { get; private set; } = [];

    /// <summary>The newest snapshot; null if there is none.</summary>
    public StoredSnapshot? Newest => All is [var newest, ..] ? newest : null;

    /// <summary>The index of the newest snapshot; 0 if there is none.</summary>
    public long NewestIndex => Newest?.Index ?? 0;

    /// <summary>The highest snapshot number ever allocated.</summary>
    public long HighestNumber { get; private set; }

    /// <summary>The keys of this server's snapshots in the store.</summary>
    public SnapshotKeys Keys { get; } = new(SnapshotKeys.PersistenceIdOf(state.Name));

    /// <summary>Starts the snapshotter for a snapshot store.</summary>
    public void Start(IActorRef store, bool hasThreads = false)
    {
        var settings = state.Settings;
        var props = Props.Create(() => new Snapshotter(settings, store, hasThreads)).On(settings.StateMachineDispatcher);
        Store = store;
        Snapshotter = output.Spawn(props, "snapshots");
    }

    /// <summary>Replays the allocation of a snapshot number from the journal.</summary>
    public void RecoverNumber(long number) => HighestNumber = Math.Max(HighestNumber, number);

    /// <summary>Replays a completed snapshot from the journal.</summary>
    public void Recover(SnapshotCompleted completed)
    {
        Replace(completed.Snapshots);
        RecoverNumber(completed.Newest.Number);
    }

    /// <summary>
    /// Allocates a snapshot number that was never used before. The number is recorded in the journal before the snapshot is
    /// written.
    /// </summary>
    public long AllocateNumber()
    {
        state.Journal.Add(new SnapshotBegun(++HighestNumber));
        return HighestNumber;
    }

    /// <summary>Replaces the list of complete snapshots.</summary>
    public void Replace(ImmutableArray<StoredSnapshot> snapshots)
    {
        All = Recorded = snapshots;
        state.Metrics.RecordSnapshot(snapshots[0].Content.Bytes);
    }

    /// <summary>Stops using an unreadable snapshot.</summary>
    public void Remove(StoredSnapshot snapshot) => All = All.Remove(snapshot);

    /// <summary>Uses the newest recorded snapshot again, after its removal.</summary>
    public void Reinstate(StoredSnapshot newest) => All = All.Insert(0, newest);

    /// <summary>Stops using the snapshots that match a predicate, because they cannot be trusted.</summary>
    public void RemoveAll(Predicate<StoredSnapshot> isUntrusted) => All = All.RemoveAll(isUntrusted);
}
