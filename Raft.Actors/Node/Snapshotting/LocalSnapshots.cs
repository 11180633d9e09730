using Akka.Event;
using Raft.Actors.Durable;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Machine;
using Raft.Actors.Node.State;
using Raft.Actors.Snapshots;

namespace Raft.Actors.Node.Snapshotting;

/// <summary>
/// The making of this server's snapshots (dissertation, chapter 5). The state machine gives the view, the keeper stores it, and
/// the journal's event makes it count. One snapshot at a time is taken or received.
/// </summary>
internal sealed class LocalSnapshots(
    NodeState state, Outbox outbox, MachineState machine, KeptSnapshots kept, Observing observing)
{
    private readonly SnapshotPolicy _policy =
        new(state.Settings.Snapshots, state.Settings.RestartMinBackoff, state.Settings.RestartMaxBackoff);

    private readonly List<IActorRef> _awaiting = [];

    /// <summary>The snapshot that is being taken or received; null where none is.</summary>
    public SnapshotUnderWay? UnderWay { get; private set; }

    /// <summary>Whether the last one failed so short a time ago that another is not tried yet.</summary>
    public bool IsPausing => _policy.IsPausing(state.Now);

    /// <summary>Whether only a snapshot of the leader can give this server its state back.</summary>
    public bool NeedsLeaders => !machine.IsOnItsWay && UnderWay is null && !machine.Integrity.DefersRepair;

    /// <summary>The journal is read.</summary>
    public void Start()
    {
        _policy.Begin(kept.NewestIndex, state.Now);
        StartTimer();
    }

    /// <summary>Handles the state machine's view, and the keeper's word on a snapshot.</summary>
    /// <returns>False where the message is about something else.</returns>
    public bool Handle(object message)
    {
        switch (message)
        {
            case ViewTaken view:
                OnViewTaken(view);
                return true;
            case SnapshotStored { Snapshot: var stored } when IsBeingTaken(stored) && Checkpoint.Is(stored.Content):
                machine.Tell(new SyncCheckpoint(stored));
                return true;
            case SnapshotStored stored:
                CompleteIfBeingTaken(stored.Snapshot);
                return true;
            case CheckpointReached reached:
                CompleteIfBeingTaken(reached.Checkpoint);
                return true;
            case SnapshotFailed failed:
                OnFailed(failed.Number, failed.Reason);
                return true;
            default:
                return false;
        }
    }

    /// <summary>There are other settings.</summary>
    public void ChangeSettings()
    {
        _policy.Settings = state.Settings.Snapshots;
        StartTimer();
    }

    private void StartTimer()
    {
        if (state.Settings.Snapshots.AreOn)
        {
            outbox.Timers.StartPeriodicTimer(NodeTick.Snapshot, NodeTick.Snapshot, _policy.Tick);
        }
    }

    /// <summary>A client wants a snapshot to be taken.</summary>
    public void OnTakeSnapshot()
    {
        if (WhyNot() is { } reason)
        {
            outbox.Reply(new SnapshotNotTaken(reason));
            return;
        }

        _awaiting.Add(outbox.Sender);
        BeginTaking();
    }

    /// <summary>The entries after an index are newly committed: they count towards the next snapshot.</summary>
    public void OnCommitted(long before) => _policy.Committed(CommittedBytesAfter(before));

    private long CommittedBytesAfter(long index) => state.Log.SizeOf(Math.Max(index, state.Log.BaseIndex) + 1, state.CommitIndex);

    /// <summary>Takes a snapshot if one is due.</summary>
    public void TakeIfDue()
    {
        if (machine.StoppedAt is null && WhyNot() is null
            && (_policy.IsDue(machine.LastApplied, state.Now) || (state.IsLogFull && !IsPausing)))
        {
            BeginTaking();
        }
    }

    /// <summary>Takes a snapshot to replace damaged files, also if no entry is new. Waits out the backoff of a failure.</summary>
    public void TakeEvenIfUpToDate()
    {
        if (WhyNot() is null or SnapshotNotTaken.UpToDate && machine.LastApplied >= Math.Max(1, kept.NewestIndex) && !IsPausing)
        {
            BeginTaking();
        }
    }

    /// <summary>Takes a snapshot, unless something speaks against it.</summary>
    public void TakeIfPossible()
    {
        if (WhyNot() is null)
        {
            BeginTaking();
        }
    }

    private string? WhyNot() =>
        !state.Settings.Snapshots.AreOn ? "there is no snapshot store; name one by raft.snapshots.plugin"
        : UnderWay is { IsReceived: true } ? SnapshotNotTaken.Receiving
        : UnderWay is not null ? SnapshotNotTaken.InProgress
        : !machine.HasState ? "the state machine waits for its own state"
        : machine.StoppedInWords is { } stopped ? stopped
        : state.Log.Skips.Cover(machine.LastApplied) ? "an entry is being skipped"
        : machine.LastApplied <= kept.NewestIndex ? SnapshotNotTaken.UpToDate
        : null;

    private void BeginTaking()
    {
        var number = Begin(first: null);
        state.Journal.WhenDurable(() =>
        {
            if (UnderWay?.Number == number)
            {
                observing.TellSnapshot(SnapshotActivity.Taking, default, 0, 0, 0);
                machine.Tell(new TakeView(number));
            }
        });
    }

    /// <summary>One is under way now.</summary>
    /// <param name="first">The first message of one that is received; null for one that is taken.</param>
    /// <returns>Its number.</returns>
    public long Begin(InstallSnapshot? first)
    {
        UnderWay = new SnapshotUnderWay(kept.DrawNumber(), first);
        return UnderWay.Number;
    }

    /// <summary>The state machine has given a view of its state.</summary>
    private void OnViewTaken(ViewTaken view)
    {
        if (UnderWay?.Number != view.Number)
        {
            view.View?.Dispose();
            return;
        }

        if (state.Log.Skips.Cover(view.Index))
        {
            view.View?.Dispose();
            OnFailed(view.Number, "an entry is being skipped");
            return;
        }

        var (index, configuration) = state.Configurations.At(view.Index);
        outbox.Logger.Debug("{0} writes a snapshot of entry {1}", state.Name, view.Index);
        outbox.Tell(kept.Keeper, new WriteSnapshot(view, configuration, index));
    }

    private bool IsBeingTaken(StoredSnapshot snapshot) =>
        UnderWay is { IsReceived: false, IsStored: false } underWay && underWay.Number == snapshot.Number;

    private void CompleteIfBeingTaken(StoredSnapshot snapshot)
    {
        if (IsBeingTaken(snapshot))
        {
            Complete(snapshot, discardsLog: false, whenDurable: OnTaken);
        }
    }

    /// <summary>Has the journal say that a snapshot is complete, and so that it counts.</summary>
    /// <param name="snapshot">The snapshot.</param>
    /// <param name="discardsLog">Whether it takes the place of all of the log.</param>
    /// <param name="whenDurable">Runs as soon as it counts.</param>
    public void Complete(StoredSnapshot snapshot, bool discardsLog, Action<StoredSnapshot> whenDurable)
    {
        UnderWay = UnderWay! with { IsStored = true };

        // The log does not go on after older ones any more where it was discarded.
        ImmutableArray<StoredSnapshot> snapshots =
            [snapshot, .. discardsLog ? [] : kept.All.Take(state.Settings.Snapshots.Retain - 1)];
        var completed = new SnapshotCompleted(snapshots, discardsLog, state.Term, state.VotedFor)
        {
            Journal = state.Identity.Journal,
            Group = state.Identity.Group,
        };
        state.AddSnapshot(completed);
        state.Journal.WhenDurable(OnCompleted);

        void OnCompleted()
        {
            UnderWay = null;
            kept.Replace(snapshots);
            _policy.Taken(snapshot.Index, CommittedBytesAfter(snapshot.Index), state.Now);
            whenDurable(snapshot);
        }
    }

    private void OnTaken(StoredSnapshot snapshot)
    {
        var (index, bytes) = (snapshot.Index, snapshot.Content.Bytes);
        outbox.Logger.Info("{0} has taken a snapshot of entry {1} ({2} bytes)", state.Name, index, bytes);
        observing.TellSnapshot(SnapshotActivity.Taken, default, index, bytes, bytes);
        AnswerAwaiting(new SnapshotTaken(index, snapshot.Content.Term, bytes));
    }

    /// <summary>The one that was taken or received could not be stored.</summary>
    private void OnFailed(long number, string reason)
    {
        if (UnderWay is not { IsStored: false } underWay || underWay.Number != number)
        {
            return;
        }

        outbox.Logger.Warning("{0} could not {1} a snapshot: {2}", state.Name, underWay.IsReceived ? "receive" : "take", reason);
        GiveUp(underWay);
        _policy.Failed(state.Now);
        AnswerAwaiting(new SnapshotNotTaken(reason));
    }

    /// <summary>The snapshot under way is not wanted any more.</summary>
    public void Abandon(string reason)
    {
        if (UnderWay is { IsStored: false } underWay)
        {
            GiveUp(underWay);
            outbox.Tell(kept.Keeper, new AbandonSnapshot(underWay.Number));
            if (underWay.First is { } first && Checkpoint.Is(first.Content))
            {
                machine.Tell(new AbandonSnapshot(underWay.Number));
            }

            AnswerAwaiting(new SnapshotNotTaken(reason));
        }
    }

    /// <summary>Nothing comes of it.</summary>
    private void GiveUp(SnapshotUnderWay underWay)
    {
        var first = underWay.First;
        observing.TellSnapshot(SnapshotActivity.Failed, first?.Header.From ?? default, first?.Content.Index ?? 0, 0, 0);
        UnderWay = null;
    }

    /// <summary>The received snapshot is of no use any more, although all of it is stored.</summary>
    public void Discard() => UnderWay = null;

    /// <summary>Answers the clients that wait for a snapshot.</summary>
    public void AnswerAwaiting(IRaftReply answer)
    {
        foreach (var client in _awaiting)
        {
            outbox.Tell(client, answer);
        }

        _awaiting.Clear();
    }
}

/// <summary>A snapshot that this life of the node takes or receives.</summary>
/// <param name="Number">Its number.</param>
/// <param name="First">The first message of one that is received; null for one that is taken.</param>
/// <param name="IsStored">Whether all of it is in the store, and its event is on its way to the journal.</param>
internal sealed record SnapshotUnderWay(long Number, InstallSnapshot? First, bool IsStored = false)
{
    /// <summary>Whether a leader sends it.</summary>
    public bool IsReceived => First is not null;
}
