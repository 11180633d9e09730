using Akka.Event;
using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Node.Consensus.Snapshots;

/// <summary>
/// Coordinates this server's snapshots (dissertation, chapter 5). The state machine provides a point-in-time view of its
/// state, the snapshotter stores that view, and a journal event makes the snapshot effective. Only one snapshot is taken or
/// received at a time.
/// </summary>
internal sealed class SnapshotCoordinator(
    NodeState state, NodeOutput output, StateMachineProxy machine, ILogPolicy logPolicy, RetainedSnapshots retained,
    ObservationPublisher observations)
{
    private const string UpToDate = "nothing is new since the last one";

    private readonly SnapshotPolicy _policy =
        new(state.Settings.Snapshots, state.Settings.RestartMinBackoff, state.Settings.RestartMaxBackoff);

    private readonly List<IActorRef> _waitingClients = [];
    private TimeSpan _startedAt;
    private (TimeSpan At, TimeSpan ApplyTime) _view;
    private TimeSpan? _tick;
    private TimeSpan? _logFullSince;
    private string? _lastFailure;
    private bool _wasLastFailureReceived;

    /// <summary>The snapshot being taken or received; null if there is none.</summary>
    public PendingSnapshot? Pending { get; private set; }

    /// <summary>When the last snapshot of this server's own state was begun and completed; null if there is none.</summary>
    public (TimeSpan StartedAt, TimeSpan EndedAt)? LastTaken { get; private set; }

    /// <summary>Whether a snapshot could be taken now.</summary>
    public bool MayTake => machine.StoppedAt is null && GetRejection() is null;

    /// <summary>The snapshots up to this number hold erased data, and are not retained beside a newer one.</summary>
    public long DiscardUpTo { get; set; }

    /// <summary>Whether the backoff after a failed snapshot is still running.</summary>
    public bool IsBackingOff => _policy.IsBackingOff(state.Now);

    /// <summary>
    /// Whether that backoff delays the leader's snapshot too. A server whose own snapshots keep failing is always backing off,
    /// and only the leader's can compact its log.
    /// </summary>
    public bool IsBackingOffFromReceiving => _wasLastFailureReceived && IsBackingOff;

    /// <summary>Whether only a snapshot from the leader can restore this server's state.</summary>
    public bool NeedsLeaderSnapshot => machine.WantsLeaderSnapshot && Pending is null && !logPolicy.DefersRepair;

    /// <summary>
    /// The estimated size of the next snapshot: the newest one, plus the commands since. Those may only have overwritten data, so
    /// the state's own size limits the estimate if it is known. A checkpoint takes no space.
    /// </summary>
    public long NextSnapshotBytes
    {
        get
        {
            if (machine.Profile.IsDurable || !state.Settings.Snapshots.IsEnabled)
            {
                return 0;
            }

            // A snapshot also holds the upload of a restore, and the sessions, for which the newest one stands.
            var newest = retained.Newest?.Content.Bytes ?? 0;
            var limit = machine.Applied is { StateBytes: { } known, IsStaging: false } ? Math.Max(newest, known) : long.MaxValue;
            return Math.Min(newest + _policy.BytesSinceSnapshot, limit);
        }
    }

    /// <summary>Whether the log has been full for longer than a burst or a usual snapshot would explain.</summary>
    public bool HasLogStayedFull => _logFullSince is { } since && state.Now - since > state.Settings.MaxLag;

    /// <summary>Says that the log is full, and why no snapshot has compacted it; null while it has room.</summary>
    public string? FullLogReason => state.IsLogFull ? $"its log is full (raft.snapshots.max-log-bytes), and {Obstacle}" : null;

    /// <summary>Why this build's snapshots fail their trials; null unless they do.</summary>
    public string? TrialProblem { get; set; }

    /// <summary>Describes a log that stays full, or that failing snapshots will fill; otherwise null.</summary>
    public string? Problem
    {
        get
        {
            if (HasLogStayedFull)
            {
                return FullLogReason;
            }

            return _lastFailure is not null && state.IsLogHalfFull
                ? $"its log has half of raft.snapshots.max-log-bytes, and {Obstacle}"
                : TrialProblem;
        }
    }

    private string Obstacle
    {
        get
        {
            if (_lastFailure is not null)
            {
                return $"its last snapshot failed: {_lastFailure}";
            }

            return Pending is { IsReceived: false }
                ? $"its snapshot has not ended after {(long)(state.Now - _startedAt).TotalSeconds} s"
                : $"no snapshot has compacted it ({GetRejection() ?? "one is due"})";
        }
    }

    // No hash is agreed during a dispute, and a restart would recompute this side of it, perhaps with the other side's build.
    private bool IsDisputedStateUnsaved => logPolicy.DisputedIndex is { } index && WouldReplayCommandUpTo(index);

    // A state on disk replays only what it has not committed itself.
    private bool IsReplayTooLong =>
        !machine.Profile.IsDurable
        && machine.Replay.IsDue(machine.Applied.ApplyTime, state.Settings.Snapshots.ThresholdApplyTime, state.Now);

    /// <summary>Starts the snapshot policy and its timer after recovery.</summary>
    public void Start()
    {
        _policy.Initialize(retained.NewestIndex, state.Now);
        StartTimer();
    }

    /// <summary>Returns where a snapshot comes from, if it is the pending one and still being stored; otherwise null.</summary>
    public SnapshotOrigin? FindOrigin(StoredSnapshot snapshot) =>
        Pending is { IsStored: false } pending && pending.Number == snapshot.Number ? pending.Origin : null;

    /// <summary>Continues a snapshot of this server's own state. A checkpoint waits until the state on disk is synced.</summary>
    public void OnStored(StoredSnapshot snapshot)
    {
        if (Checkpoint.Is(snapshot.Content))
        {
            output.TellStateMachine(new SyncCheckpoint(snapshot));
        }
        else
        {
            CompleteTaken(snapshot);
        }
    }

    public void CompleteTaken(StoredSnapshot snapshot) => Complete(snapshot, discardsLog: false, whenDurable: OnTaken);

    /// <summary>Applies reloaded settings.</summary>
    public void OnSettingsChanged()
    {
        _policy.Settings = state.Settings.Snapshots;
        StartTimer();
    }

    /// <summary>Sets the interval of the snapshot timer; null restores the usual one.</summary>
    public void SetTick(TimeSpan? tick)
    {
        _tick = tick;
        StartTimer();
    }

    private void StartTimer()
    {
        if (state.Settings.Snapshots.IsEnabled)
        {
            output.Timers.StartPeriodicTimer(NodeTick.Snapshot, NodeTick.Snapshot, _tick ?? _policy.Tick);
        }
    }

    /// <summary>Handles a client's request to take a snapshot.</summary>
    public void OnTakeSnapshot()
    {
        // The client may already have the result of a dispatched entry. The view is taken after all of them.
        var hasUnreportedEntries = machine.LastDispatched > retained.NewestIndex;
        if (GetRejection() is { } reason && !(reason == UpToDate && hasUnreportedEntries))
        {
            output.Reply(new SnapshotNotTaken(reason) { IsRedundant = reason == UpToDate });
            return;
        }

        _waitingClients.Add(output.Sender);
        BeginTaking();
    }

    /// <summary>Counts the entries newly committed after an index toward the snapshot threshold.</summary>
    public void OnCommitted(long previous) => _policy.OnCommitted(CommittedBytesAfter(previous));

    private long CommittedBytesAfter(long index) => state.Log.SizeOf(Math.Max(index, state.Log.BaseIndex) + 1, state.CommitIndex);

    /// <summary>Takes a snapshot if one is due.</summary>
    public void TakeIfDue()
    {
        _logFullSince = state.IsLogFull ? _logFullSince ?? state.Now : null;
        if (!MayTake)
        {
            return;
        }

        // After a restore, the newest snapshot has the old state and the upload. It wastes disk space, and a restart would have
        // to build both states again.
        var isUrgent = state.IsLogFull || machine.LargeUploadEndedAt > retained.NewestIndex || IsDisputedStateUnsaved;
        var mayFillDisk = retained.Newest is { } newest && logPolicy.MayFillDisk(newest.Content.Bytes)
            && !machine.Profile.IsDurable;
        if (!mayFillDisk && (IsDueByPolicy() || ((isUrgent || IsReplayTooLong) && !IsBackingOff)))
        {
            BeginTaking();
        }
    }

    /// <summary>
    /// Returns whether to reject new entries because the log is full and a snapshot will compact it. If no entry after the
    /// last snapshot is known to be committed, as after a restart of the whole group, no snapshot is possible and only new
    /// entries can advance the commit index. They are then accepted; the leader's own log limit bounds them.
    /// </summary>
    /// <remarks>
    /// A server whose state machine has stopped at a faulty entry accepts twice the limit. It needs the skip entry, which comes
    /// after all the entries that the leader accepted before its own state machine stopped. Such a server always accepts entries
    /// that do not come from clients, because elections may have added many of them before the skip entry. The same holds while
    /// an unchecked replay forbids snapshots.
    /// </remarks>
    public bool IsOverLogLimit(ReadOnlySpan<LogEntry> entries) => machine.StoppedAt is null && !logPolicy.IsReplayUnchecked
        ? state.IsLogFull && (NeedsLeaderSnapshot || state.CommitIndex > retained.NewestIndex)
        : state.HasLogReachedLimitTimes(2) && HasClientEntry(entries);

    private static bool HasClientEntry(ReadOnlySpan<LogEntry> entries)
    {
        foreach (var entry in entries)
        {
            if (!entry.IsControlEntry)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Returns whether a restart would run any of the commands up to an index again.</summary>
    public bool WouldReplayCommandUpTo(long last)
    {
        var first = Math.Max(retained.NewestIndex, state.Log.BaseIndex) + 1;
        for (var index = first; machine.Profile.ReplaysCommands && index <= Math.Min(last, state.Log.LastIndex); index++)
        {
            if (state.Log.SlotAt(index).Kind is EntryKind.Command or EntryKind.CompleteRestore)
            {
                return true;
            }
        }

        return false;
    }

    private bool IsDueByPolicy() => machine.Applied.IsStaging
        ? _policy.IsDueWhileStaging(state.Now, state.ExemptLogBytes)
        : _policy.IsDue(machine.LastApplied, state.Now, retained.Newest?.Content.Bytes ?? 0, machine.Replay.LoadTime);

    /// <summary>
    /// Takes a snapshot to replace damaged files, even if there are no new entries. Respects the backoff after a failure.
    /// </summary>
    public void TakeEvenIfUpToDate()
    {
        if (GetRejection() is null or UpToDate && machine.LastApplied >= Math.Max(1, retained.NewestIndex)
            && !IsBackingOff)
        {
            BeginTaking();
        }
    }

    /// <summary>Takes a snapshot if one can be taken now.</summary>
    public void TakeIfPossible()
    {
        if (GetRejection() is null)
        {
            BeginTaking();
        }
    }

    private string? GetRejection()
    {
        if (!state.Settings.Snapshots.IsEnabled)
        {
            return "no snapshot store is configured; set raft.snapshots.plugin";
        }

        if (Pending is { IsReceived: true })
        {
            return "one is being received from the leader";
        }

        if (Pending is not null)
        {
            return "one is under way";
        }

        if (!machine.HasState)
        {
            return "the state machine is still waiting for its state";
        }

        if (machine.FaultDescription is { } stopped)
        {
            return stopped;
        }

        if (logPolicy.IsReplayUnchecked)
        {
            return "the replay of the log is not checked yet";
        }

        if (state.Log.Skips.SpansIndex(machine.LastApplied))
        {
            return "an entry is being skipped";
        }

        if (machine.LastApplied <= retained.NewestIndex)
        {
            return UpToDate;
        }

        return null;
    }

    private void BeginTaking()
    {
        var number = Begin(SnapshotOrigin.Taken);
        _startedAt = state.Now;
        state.Journal.WhenDurable(() =>
        {
            if (Pending?.Number == number)
            {
                observations.PublishSnapshotProgress(SnapshotActivity.Taking, default, 0, 0, 0);
                output.TellStateMachine(new TakeView(number));
            }
        });
    }

    /// <summary>Starts tracking a new snapshot.</summary>
    /// <param name="origin">Where the snapshot comes from.</param>
    /// <param name="first">The first chunk if the snapshot is received from a leader; null if it is taken locally.</param>
    /// <returns>The snapshot's number.</returns>
    public long Begin(SnapshotOrigin origin, InstallSnapshot? first = null)
    {
        Pending = new PendingSnapshot(retained.AllocateNumber(), origin, first);
        return Pending.Number;
    }

    /// <summary>Sends the state machine's point-in-time view to the snapshotter to be written.</summary>
    public void OnViewTaken(ViewTaken view)
    {
        if (Pending?.Number != view.Number)
        {
            view.Discard(output.Logger);
            return;
        }

        if (state.Log.Skips.SpansIndex(view.Index))
        {
            view.Discard(output.Logger);
            OnFailed(view.Number, "an entry is being skipped");
            return;
        }

        _view = (state.Now, machine.Applied.ApplyTime);
        var (index, configuration) = state.Configurations.At(view.Index);
        output.Logger.Debug("{Server} started writing a snapshot at index {Index}", state.Name, view.Index);
        output.Tell(retained.Snapshotter, new WriteSnapshot(view, configuration, index));
    }

    /// <summary>Records a complete snapshot in the journal, which makes it effective.</summary>
    /// <param name="snapshot">The stored snapshot.</param>
    /// <param name="discardsLog">Whether it replaces the whole log.</param>
    /// <param name="whenDurable">A callback that runs once the event is durable.</param>
    public void Complete(StoredSnapshot snapshot, bool discardsLog, Action<StoredSnapshot> whenDurable)
    {
        Pending = Pending! with { IsStored = true };

        // Once the log is discarded, the older snapshots are useless, because the entries that follow them are gone. On a low
        // disk they hold the deleted data, and the room that the next snapshot needs.
        var needsRoom = logPolicy.NeedsRoom(snapshot.Content.Bytes);
        var older = retained.All.Where(stored => stored.Number > DiscardUpTo).Take(state.Settings.Snapshots.Retain - 1);
        ImmutableArray<StoredSnapshot> snapshots = [snapshot, .. discardsLog || needsRoom ? [] : older];
        var completed = new SnapshotCompleted(snapshots, discardsLog, state.Term, state.VotedFor)
        {
            Journal = state.Identity.Journal,
            Group = state.Identity.Group,
            LastLogIndex = state.Log.LastIndex,
        };
        state.AddSnapshot(completed);
        state.Journal.WhenDurable(OnCompleted);

        void OnCompleted()
        {
            // The leader's snapshot makes room, but this server's own will probably fail again.
            _lastFailure = Pending is { IsReceived: true } && !_wasLastFailureReceived ? _lastFailure : null;
            Pending = null;
            retained.Replace(snapshots);
            _policy.OnSnapshotTaken(snapshot.Index, CommittedBytesAfter(snapshot.Index), state.Now);
            whenDurable(snapshot);
        }
    }

    private void OnTaken(StoredSnapshot snapshot)
    {
        var index = snapshot.Index;
        var bytes = snapshot.Content.Bytes;
        LastTaken = (_startedAt, state.Now);
        machine.Replay.OnTaken(_view.ApplyTime, state.Now - _view.At, state.Now);
        output.Logger.Info("{Server} took a snapshot at index {Index} ({Bytes} bytes)", state.Name, index, bytes);
        observations.PublishSnapshotProgress(SnapshotActivity.Taken, default, index, bytes, bytes);
        RespondToWaiting(new SnapshotTaken(index, snapshot.Content.Term, bytes));
    }

    /// <summary>Handles a failure to store the pending snapshot.</summary>
    public void OnFailed(long number, string reason)
    {
        if (Pending is not { IsStored: false } pending || pending.Number != number)
        {
            return;
        }

        output.Logger.Warning(
            "{Server} failed to {Operation} a snapshot: {Reason}", state.Name, pending.IsReceived ? "receive" : "take", reason);
        _lastFailure = reason;
        _wasLastFailureReceived = pending.IsReceived;
        ClearFailed(pending);
        _policy.OnSnapshotFailed(state.Now);
        RespondToWaiting(new SnapshotNotTaken(reason));
    }

    /// <summary>Cancels the pending snapshot, unless it is already stored.</summary>
    public void Abandon(string reason)
    {
        if (Pending is { IsStored: false } pending)
        {
            ClearFailed(pending);
            output.Tell(retained.Snapshotter, new AbandonSnapshot(pending.Number));
            RespondToWaiting(new SnapshotNotTaken(reason));
        }
    }

    /// <summary>Clears the pending snapshot, and reports its failure to observers.</summary>
    private void ClearFailed(PendingSnapshot pending)
    {
        var first = pending.FirstChunk;
        observations.PublishSnapshotProgress(
            SnapshotActivity.Failed, first?.Header.From ?? default, first?.Content.Index ?? 0, 0, 0);
        Discard();
    }

    /// <summary>Forgets the pending snapshot, and releases what the state machine has read or fetched of it.</summary>
    public void Discard()
    {
        if (Pending is { IsReceived: true } received)
        {
            output.TellStateMachine(new AbandonSnapshot(received.Number));
        }

        Pending = null;
    }

    /// <summary>Responds to the clients that are waiting for a snapshot.</summary>
    public void RespondToWaiting(IRaftReply response)
    {
        foreach (var client in _waitingClients)
        {
            output.Tell(client, response);
        }

        _waitingClients.Clear();
    }
}

/// <summary>Where a snapshot comes from, which decides the component that completes it.</summary>
internal enum SnapshotOrigin
{
    /// <summary>The <see cref="SnapshotCoordinator"/> takes it of this server's state.</summary>
    Taken,

    /// <summary>The <c>SnapshotInstaller</c> receives it from the leader.</summary>
    Received,

    /// <summary><see cref="StateAdoption"/> writes it for a state on disk that is ahead of the log.</summary>
    Adopted,
}

/// <summary>A snapshot that this incarnation of the node is taking or receiving.</summary>
/// <param name="Number">The snapshot's number.</param>
/// <param name="Origin">Where it comes from.</param>
/// <param name="FirstChunk">The first chunk if the snapshot is received from a leader; null if it is taken locally.</param>
/// <param name="IsStored">Whether it is fully stored, and its journal event is being written.</param>
internal sealed record PendingSnapshot(long Number, SnapshotOrigin Origin, InstallSnapshot? FirstChunk, bool IsStored = false)
{
    /// <summary>Whether the snapshot is received from a leader.</summary>
    public bool IsReceived => Origin == SnapshotOrigin.Received;
}
