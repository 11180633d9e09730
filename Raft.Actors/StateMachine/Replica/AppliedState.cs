using Akka.Event;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.StateMachine.Sessions;
using Raft.Actors.Storage.Restore;

namespace Raft.Actors.StateMachine.Replica;

/// <summary>
/// The result of the applied entries: the application's state machine, the client sessions, and their position in the log.
/// </summary>
internal sealed class AppliedState(ReplicaContext replica, StateCondition condition)
{
    private StateReplacement? _replacement;
    private bool _isCommitDue;
    private IDisposable? _stateWatch;
    private long _lastSkip;
    private long _loads;
    private TimeSpan _applyTime;

    public IStateMachine Machine { get; private set; } = replica.Factory();

    /// <summary>The state machine, if it keeps its state on disk.</summary>
    public IDurableStateMachine? Disk { get; private set; }

    /// <summary>The exception after which the on-disk state may hold part of a restore; null if there is none.</summary>
    public Exception? RestoreFailure { get; private set; }

    public SessionTable Sessions { get; private set; } = new(replica.Codec);

    public StateReplacement Replacement => _replacement ??= NewReplacement(replica, Machine is IDurableStateMachine);

    /// <summary>The lowest id of a restore whose upload the last commit of the on-disk state, or a later one, may need.</summary>
    public long OldestNeededUpload { get; private set; }

    public GroupIdentity Group { get; private set; }

    public long LastApplied { get; private set; }

    public long LastAppliedTerm { get; private set; }

    public int Version { get; private set; }

    /// <summary>The group's level at the last applied entry.</summary>
    public int Level { get; private set; } = GroupLevel.First;

    /// <summary>
    /// The last entry reported to the node as applied. On-disk state may be ahead of this entry, and even of the node's commit
    /// index.
    /// </summary>
    public (long Index, long Term) Reported { get; private set; }

    /// <summary>The term that this server leads; null if it is not the leader.</summary>
    public long? LeaderTerm { get; set; }

    /// <summary>Whether the previous leader asked for that term's election, and so has not crashed.</summary>
    public bool WasElectedByTransfer { get; set; }

    /// <summary>Whether this server leads, and has applied everything that earlier leaders have committed.</summary>
    public bool IsLeader => LeaderTerm == LastAppliedTerm;

    /// <summary>The layer that turns commands into transactions; null if the state machine applies commands itself.</summary>
    public IReplicaLayer? Layer { get; private set; }

    /// <summary>Whether the application's own code writes and loads the snapshots.</summary>
    public bool IsOfApplication => Layer is null && Machine is not IBuiltInStateMachine;

    public SnapshotTrials Trials => field ??= new(replica, this);

    /// <summary>Changes whenever the state does. A load may replace it without changing the index.</summary>
    public (long Index, long Loads) Position => (LastApplied, _loads);

    public long Revision => LastApplied + Sessions.RevisionOffset;

    public int SupportedVersion => (Machine as IVersionedStateMachine)?.SupportedVersion ?? 0;

    public string StateMachineName => ServerBuilds.Describe(Machine, replica.Settings.StateMachineName).StateMachine;

    public Bookmark Bookmark => new(Group, LastApplied, LastAppliedTerm, Version, _lastSkip) { Level = Level };

    public Lineage Lineage => new(Sessions.RevisionOffset, _lastSkip);

    public static StateReplacement NewReplacement(ReplicaContext replica, bool isDurable = false)
    {
        // A loss may be noticed on a thread that has no actor context.
        var log = replica.Log;
        var server = replica.Settings.PersistenceId;
        return new StateReplacement(replica.Resources, OnWriteFailed)
        {
            OpenDurable = isDurable && replica.Resources.Files is { } files
                ? (id, received) => files.OpenUpload(id, received, OnLost)
                : null,
        };

        void OnWriteFailed(Exception failure) => log.Warning(
            "{Server} failed to stage a restore in {Directory}, and keeps it in memory: {Reason}",
            server, replica.Resources.Directory, failure.Message);

        void OnLost(string reason) => log.Warning("{Server} failed to keep the upload of a restore: {Reason}", server, reason);
    }

    public void AdvanceTo(long index, long term)
    {
        LastApplied = index;
        LastAppliedTerm = term;
    }

    public void MoveTo(Bookmark bookmark)
    {
        AdvanceTo(bookmark.Index, bookmark.Term);
        Group = bookmark.Group;
        Version = bookmark.Version;
        Level = bookmark.Level;
        _lastSkip = bookmark.LastSkip;
        AdoptReplacement(NewReplacement(replica, isDurable: true));
        Replacement.ReadProgress(bookmark.Restore);
        NoteNeededUpload();
    }

    public void AddApplyTime(TimeSpan elapsed) => _applyTime += elapsed;

    public void SetVersion(int version) => Version = version;

    public void SetLevel(int level) => Level = level;

    public void RecordSkip(long index) => _lastSkip = Math.Max(_lastSkip, index);

    public void ReplaceSessions(SessionTable sessions) => Sessions = sessions;

    public void AdoptReplacement(StateReplacement replacement)
    {
        _replacement?.Dispose();
        _replacement = replacement;
    }

    /// <summary>
    /// Binds the on-disk state to a group, and throws if the state belongs to another group. Such a state is never replaced,
    /// because it may be the last copy of that group's data.
    /// </summary>
    public void BindToGroup(GroupIdentity group)
    {
        if (!Group.IsNone && Group != group)
        {
            throw new InvalidOperationException(
                $"the state in {replica.Directory()} belongs to group {Group}, but the journal belongs to group {group}; "
                + "restore the state's own journal, or move the state elsewhere. A copy of its files is not a backup: use "
                + "'raftctl backup create' and 'raftctl backup restore' (docs/guide/state-on-disk.md, Failures)");
        }

        Group = group;
    }

    public void OpenLayer() => Layer = replica.Layer?.Create(replica, condition, this);

    public void UseDisk(IDurableStateMachine disk)
    {
        Disk = disk;
        StopWatchingFiles();
        _stateWatch = replica.Files.WatchState();
    }

    public void StopWatchingFiles() => _stateWatch?.Dispose();

    public void CloseDisk()
    {
        StopWatchingFiles();
        Disk!.Dispose();
        Disk = null;
        RestoreFailure = null;
    }

    public void RecreateMachine() => Machine = replica.Factory();

    /// <summary>
    /// Schedules a commit of the on-disk state. One delayed commit covers many commands, because most of its cost is
    /// independent of their number.
    /// </summary>
    public void ScheduleCommit()
    {
        if (Disk is not null && !_isCommitDue)
        {
            _isCommitDue = true;
            if (!replica.Timers.IsTimerActive(ReplicaTick.Commit))
            {
                replica.Timers.StartSingleTimer(
                    ReplicaTick.Commit, ReplicaTick.Commit, replica.Settings.StateMachineCommitInterval);
            }
        }
    }

    /// <summary>
    /// Commits the pending changes to the on-disk state. Does nothing after a fault, because the state machine may hold a
    /// partially applied command.
    /// </summary>
    public void Commit()
    {
        if (_isCommitDue && condition.Fault is null)
        {
            _isCommitDue = false;
            Replacement.SyncUpload();
            Disk!.Commit(WriteBookmark());
            NoteNeededUpload();
        }
    }

    /// <summary>Serializes all that the library keeps with an on-disk state.</summary>
    public byte[] WriteBookmark() => (Bookmark with { Restore = Replacement.WriteProgress() }).Write(Sessions);

    public void CancelCommit() => _isCommitDue = false;

    public IStateMachineSnapshot TakeView() => replica.Guard.Wrap(Machine.TakeSnapshot());

    public IStateMachineRestore BeginRestore()
    {
        RestoreFailure = null;
        try
        {
            return replica.Guard.Wrap(Machine.BeginRestore(), OnRestoreFailed);
        }
        catch (Exception failure)
        {
            // There is no restore to dispose, so nothing rolls back what the call has changed.
            OnRestoreFailed(failure);
            throw;
        }
    }

    public void ReportApplied(long index, long term)
    {
        Reported = (index, term);
        replica.Node.Tell(DescribeProgress(index));
    }

    public AppliedUpTo DescribeProgress(long index) => new(index, Replacement.Status)
    {
        ApplyTime = _applyTime,
        LogTime = Sessions.Time,
        IsStaging = Disk is null && Replacement.Bytes > 0,
        StateBytes = Layer?.StateBytes ?? (Machine as IQuotaReporter)?.Quota?.UsedBytes,
    };

    public void CountAsReported(SnapshotDescriptor restored)
    {
        if (restored.Index > Reported.Index)
        {
            Reported = (restored.Index, restored.Term);
        }
    }

    /// <summary>Updates what health checks and limits know about the state.</summary>
    public void MeasureUsage()
    {
        if (Layer is null)
        {
            replica.Metrics.Quota = (Machine as IQuotaReporter)?.Quota;
        }
        else
        {
            Layer.OnApplied();
        }
    }

    /// <summary>Reports that the state was replaced. The change feed has then missed the commands up to its revision.</summary>
    public void NotifyRestored()
    {
        _loads++;
        (Machine as IRestoreObserver)?.OnRestored(Revision);
        replica.Changes?.Restored(Revision);
    }

    public void StartEpoch(LogEntry entry, EpochCause cause, bool isForeign = false, long? backupLogTime = null)
    {
        var epoch = Sessions.StartEpoch(entry, cause) with { IsForeign = isForeign, BackupLogTime = backupLogTime };

        // The feed comes first, because a state machine may pass the epoch on to it as a restore.
        replica.Changes?.StartEpoch(epoch);
        epoch.StartIn(Machine);
    }

    public void PublishDispute() => replica.Node.Tell(new DisputeChanged(Sessions.Dispute?.Check, Sessions.ConfirmedBuild));

    // A restore's id is the index of its first entry.
    private void NoteNeededUpload() => OldestNeededUpload = Replacement.Status?.RestoreId ?? LastApplied + 1;

    // A state in memory is restored beside the current one, and is not used again until a later restore succeeds.
    private void OnRestoreFailed(Exception failure) => RestoreFailure = Disk is null ? null : failure;
}
