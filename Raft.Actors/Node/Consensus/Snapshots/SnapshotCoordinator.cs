using Akka.Event;
using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Node.Services.Integrity;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Node.Consensus.Snapshots;

/// <summary>
/// Coordinates this server's snapshots (dissertation, chapter 5). The state machine provides a point-in-time view of its
/// state, the snapshotter stores that view, and a journal event makes the snapshot effective. Only one snapshot is taken or
/// received at a time.
/// </summary>
internal sealed class SnapshotCoordinator(
    NodeState state, NodeOutput output, StateMachineProxy machine, ReplicaIntegrity integrity, RetainedSnapshots retained,
    ObservationPublisher observations, EarlySnapshotLimiter? limiter = null)
{
    private const string UpToDate = "nothing is new since the last one";

    // While the disk is low, snapshots are at least this far apart, and take at most about a tenth of the time.
    private const int EarlySnapshotPauseFactor = 10;
    private static readonly TimeSpan MinEarlySnapshotPause = TimeSpan.FromSeconds(2);

    // The node measures its disk only after a message, so a trial needs a timer.
    private static readonly TimeSpan TrialTick = TimeSpan.FromMilliseconds(20);

    private readonly SnapshotPolicy _policy =
        new(state.Settings.Snapshots, state.Settings.RestartMinBackoff, state.Settings.RestartMaxBackoff);

    private readonly List<IActorRef> _waitingClients = [];
    private TimeSpan _startedAt;
    private long _startedAtIndex;
    private (TimeSpan At, TimeSpan ApplyTime) _view;
    private TimeSpan _noEarlySnapshotBefore;
    private long? _turn;

    // A trial is an early snapshot whose estimate does not fit. It is abandoned when less than its margin is free.
    private (long Number, long Margin)? _trial;
    private long _abandonedTrialIndex;
    private TimeSpan? _logFullSince;
    private string? _lastFailure;
    private bool _wasLastFailureReceived;

    /// <summary>The snapshot being taken or received; null if there is none.</summary>
    public PendingSnapshot? Pending { get; private set; }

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
    public bool NeedsLeaderSnapshot => machine.WantsLeaderSnapshot && Pending is null && !integrity.DefersRepair;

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
    private bool IsDisputedStateUnsaved => integrity.Dispute is { } dispute && WouldReplayCommandUpTo(dispute.Index);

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

    private void StartTimer()
    {
        if (state.Settings.Snapshots.IsEnabled)
        {
            output.Timers.StartPeriodicTimer(NodeTick.Snapshot, NodeTick.Snapshot, _trial is null ? _policy.Tick : TrialTick);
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
        SuperviseEarlySnapshot();
        if (machine.StoppedAt is not null || GetRejection() is not null)
        {
            return;
        }

        // After a restore, the newest snapshot has the old state and the upload. It wastes disk space, and a restart would have
        // to build both states again.
        var isUrgent = state.IsLogFull || machine.LargeUploadEndedAt > retained.NewestIndex || IsDisputedStateUnsaved;
        var mayFillDisk = state.Disk.Shortage?.FreeBytes < retained.Newest?.Content.Bytes && !machine.Profile.IsDurable;
        if (!mayFillDisk && (IsDueByPolicy() || ((isUrgent || IsReplayTooLong) && !IsBackingOff)))
        {
            BeginTaking();
        }
        else if (state.Disk.Shortage is { } disk && state.Now >= _noEarlySnapshotBefore && !IsBackingOff)
        {
            TakeEarly(disk.FreeBytes);
        }
    }

    /// <summary>
    /// Takes a last snapshot at a graceful stop, if it is quick and shortens the next start. Returns whether one is being taken.
    /// </summary>
    /// <param name="timeout">How long the stop may take.</param>
    /// <param name="avoidsReplay">Whether to take it even if the next start gains no time.</param>
    public bool TryTakeAtStop(TimeSpan timeout, bool avoidsReplay)
    {
        var settings = state.Settings.Snapshots;
        if (!IsQuick(timeout) || machine.Profile.IsDurable || IsBackingOff
            || !(avoidsReplay || machine.Replay.IsDueAtStop(machine.Applied.ApplyTime, settings.ThresholdApplyTime)))
        {
            return false;
        }

        TakeIfPossible();
        return Pending is { IsReceived: false };
    }

    /// <summary>Returns whether a graceful stop with this timeout has the time and the space to write the whole state.</summary>
    public bool IsQuick(TimeSpan timeout) =>
        machine.Replay.LoadTime <= timeout / 3 && NextSnapshotBytes <= state.Settings.Snapshots.ThresholdBytes
        && !machine.IsReplaying && !machine.Lag.IsBehind && !state.IsJournalStalled && state.Disk.Shortage is null;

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
    /// Takes a snapshot to release the log and the deleted data on a low disk. It must leave a margin, because a full disk
    /// would stop the journal. Deletions raise the estimate although they shrink the state, so only a trial can show whether
    /// the snapshot fits after them.
    /// </summary>
    private void TakeEarly(long free)
    {
        var margin = Math.Min(state.Disk.BaseBytes, free) / 2;
        var fits = NextSnapshotBytes < free - margin;

        // With very little space, a trial could fill the disk between two measurements.
        if ((!fits && (free < state.Disk.BaseBytes / 4 || machine.LastApplied <= _abandonedTrialIndex))
            || (limiter is not null && (_turn = limiter.TryAcquire(state.Now)) is null))
        {
            return;
        }

        BeginTaking();
        if (!fits)
        {
            _trial = (Pending!.Number, margin);
            StartTimer();
        }
    }

    /// <summary>Abandons a trial that has reached its margin, and cleans up after an early snapshot has ended.</summary>
    private void SuperviseEarlySnapshot()
    {
        if (_trial is var (number, margin))
        {
            if (Pending is { IsStored: false } pending && pending.Number == number && state.Disk.Space?.FreeBytes < margin)
            {
                output.Logger.Warning(
                    "{Server} abandoned a snapshot because less than {Margin} bytes were free; delete more data or enlarge the "
                    + "disk",
                    state.Name, margin);
                Abandon("the disk has no room for the snapshot");
                _abandonedTrialIndex = _startedAtIndex;
                PauseEarlySnapshots();
            }

            if (Pending?.Number != number)
            {
                _trial = null;
                StartTimer();
            }
        }

        if (_turn is { } turn && Pending is not { IsReceived: false })
        {
            limiter!.Release(turn);
            _turn = null;
        }
    }

    private void PauseEarlySnapshots() =>
        _noEarlySnapshotBefore = state.Now + MinEarlySnapshotPause + (EarlySnapshotPauseFactor * (state.Now - _startedAt));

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

        if (machine.ReplayCheck.IsPending)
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
        _startedAtIndex = machine.LastApplied;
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
        var needsRoom = state.Disk.Shortage is not null
            || (state.Disk is { BaseBytes: > 0 } disk && disk.Space?.FreeBytes < disk.BaseBytes + snapshot.Content.Bytes);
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
        PauseEarlySnapshots();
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
