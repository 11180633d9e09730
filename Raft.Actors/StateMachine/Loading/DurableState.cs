using Raft.Actors.StateMachine.Proposing;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.StateMachine.Sessions;
using Raft.Actors.StateMachine.Verifying;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.StateMachine.Loading;

/// <summary>
/// Manages on-disk state (docs/guide/state-on-disk.md): opens it, verifies it against the log, and syncs it.
/// Invariant: a checkpoint takes effect only after the state has been synced up to it.
/// </summary>
internal sealed class DurableState(
    ReplicaContext replica, StateCondition condition, AppliedState state, TimedCommands timedCommands,
    BackgroundReaders readers, StateScrubs scrubs, StateQuarantine quarantine, StateSenders senders)
{
    public const string NotDurable =
        "the snapshot is a checkpoint of on-disk state, but this server's state machine does not implement IDurableStateMachine";

    private bool _isReopened;

    public bool IsReleasingSpace { get; private set; }

    private bool IsInUse => !replica.Workers.AreIdle || senders.IsSending || readers.IsReading;

    public void OpenIfDurable()
    {
        if (state.Machine is not IDurableStateMachine disk)
        {
            return;
        }

        try
        {
            Open(disk);
        }
        catch (StateDamagedException damage)
        {
            // Leave the damaged files in place until a leader offers its own state, because they may be the only copy of the
            // data.
            state.UseDisk(disk);
            replica.Node.Tell(new StateOpened(0, 0, 0, default));
            replica.Control.IsolateDamaged(damage.Message);
            return;
        }
        catch (Exception exception)
        {
            // Akka does not call PostStop on an actor that failed to start.
            disk.Dispose();
            throw new InvalidOperationException(
                $"{replica.Settings.PersistenceId} failed to open its on-disk state "
                + "(docs/guide/state-on-disk.md, Failures): "
                    + $"{exception.Message}",
                exception);
        }

        state.UseDisk(disk);
        if (state.LastApplied == 0)
        {
            // An empty state, such as one that an operator has cleared, does not need to be quarantined.
            condition.CancelQuarantine();
        }

        replica.Node.Tell(
            new StateOpened(state.LastApplied, state.LastAppliedTerm, state.Version, state.Group) { Level = state.Level });
        scrubs.Schedule(isSoon: true);
    }

    /// <summary>
    /// Opens the state, and gives a new one a bookmark before any command. Files without a bookmark are therefore never a new
    /// state: they were copied in, or have lost it. Replaying the log on top of them would apply commands twice.
    /// </summary>
    private void Open(IDurableStateMachine disk)
    {
        var directory = replica.Directory();
        var files = replica.Files;
        var isNew = !files.HasStateFiles() || files.IsCreatingState();
        var bookmark = isNew ? Create(disk, directory) : disk.Open(directory);
        if (bookmark.IsEmpty && !isNew)
        {
            throw new StateDamagedException(
                $"{directory} has files, but Open returned no bookmark, so it is unknown which commands they include. Commit "
                + "must store the bookmark. Without another server, move the files away, and run 'raftctl backup restore'. A "
                + "copy of the files is not a backup; if there is no other, import its data with commands");
        }

        ResumeFrom(bookmark);
        if (!isNew)
        {
            return;
        }

        if (state.LastApplied == 0)
        {
            disk.Commit(state.WriteBookmark());
            disk.Sync();
        }

        files.SetCreatingState(false);
    }

    // Open creates files, and a crash may follow before the first bookmark is durable.
    private ReadOnlyMemory<byte> Create(IDurableStateMachine disk, string directory)
    {
        replica.Files.SetCreatingState(true);
        try
        {
            return disk.Open(directory);
        }
        catch
        {
            // The operator may respond by supplying the files, which must not pass for the work of Open.
            replica.Files.SetCreatingState(replica.Files.HasStateFiles());
            throw;
        }
    }

    /// <summary>
    /// Loads the last applied index, the sessions and the progress of a restore from the bookmark, the metadata that is stored
    /// with the on-disk state. Empty bytes mean a new state.
    /// </summary>
    public void ResumeFrom(ReadOnlyMemory<byte> bytes)
    {
        var (bookmark, sessions) = bytes.IsEmpty
            ? (new Bookmark(default, 0, 0, 0, 0), new SessionTable(replica.Codec))
            : ReadBookmark(bytes);
        state.MoveTo(bookmark);
        state.ReplaceSessions(sessions);
        if (bookmark.Index > 0)
        {
            state.PublishDispute();
            state.NotifyRestored();
            timedCommands.Schedule();
        }
    }

    public (Bookmark Bookmark, SessionTable Sessions) ReadBookmark(ReadOnlyMemory<byte> bytes)
    {
        var bookmark = Bookmark.Read(bytes, out var sessions);
        return (bookmark, SessionTable.Read(sessions.Span, replica.Codec));
    }

    /// <summary>
    /// Verifies the on-disk state against the committed log. The state may be ahead of the node's commit index, so its
    /// entries are reported as applied only once the node knows that they are committed.
    /// </summary>
    /// <returns>False if the state contains an entry that the group has discarded or skipped.</returns>
    public bool TryMatchLog(ApplyCommitted committed)
    {
        state.BindToGroup(committed.Group);
        foreach (var skip in committed.Skips)
        {
            if (state.Bookmark.ViolatesSkip(skip))
            {
                InvalidateState($"it includes entry {skip.Index}, which the group has skipped");
                return false;
            }

            state.RecordSkip(skip.At);
        }

        var index = Math.Min(state.LastApplied, committed.CommitIndex);
        if (index > state.Reported.Index && committed.Log.TermAt(index) is { } term && ContainsEntry(index, term))
        {
            state.ReportApplied(index, term);
        }

        return condition.InvalidReason is null;
    }

    /// <summary>
    /// Returns whether the state includes a committed entry. Invalidates the state if it has a conflicting entry.
    /// </summary>
    public bool ContainsEntry(long index, long term)
    {
        if (condition.InvalidReason is null && state.Bookmark.Contradicts(index, term))
        {
            InvalidateState(
                $"it ends with entry {state.LastApplied} of term {state.LastAppliedTerm}, but entry {index} has term {term}");
        }

        return condition.InvalidReason is null && state.LastApplied >= index;
    }

    private void InvalidateState(string reason)
    {
        condition.Invalidate(reason);
        replica.Node.Tell(new StateInvalidated(reason));
    }

    /// <summary>Releases disk space one step at a time, so that commands and queries run between the steps.</summary>
    public void ReleaseSomeSpace()
    {
        IsReleasingSpace = false;
        if (condition.IsUnavailable || condition.Fault is not null || condition.Isolation is not null)
        {
            return;
        }

        state.Commit();
        if (state.Disk!.ReleaseSpace())
        {
            IsReleasingSpace = true;
            replica.Self.Tell(ReplicaTick.ReleaseSpace);
        }
    }

    /// <summary>
    /// Fsyncs the on-disk state, which is already committed up to the checkpoint, and notifies the node once the checkpoint
    /// is durable. No crash can then return to a restore that has ended, so its upload is deleted.
    /// </summary>
    public void Sync(StoredSnapshot checkpoint)
    {
        if (condition.MustQuarantine)
        {
            replica.Node.Tell(new SnapshotFailed(checkpoint.Number, condition.InvalidReason!));
            return;
        }

        var disk = state.Disk!;
        var self = replica.Self;
        var oldestNeededUpload = state.OldestNeededUpload;
        replica.Workers.Sync(Run, replica.Node);

        object Run()
        {
            try
            {
                disk.Sync();
                return DeleteEndedUploads();
            }
            catch (StateDamagedException damage)
            {
                self.Tell(damage);
                return new SnapshotFailed(checkpoint.Number, damage.Message);
            }
        }

        object DeleteEndedUploads()
        {
            try
            {
                replica.Resources.Files?.DeleteUploadsBefore(oldestNeededUpload);
                return new CheckpointReached(checkpoint);
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
            {
                // An erasure relies on the checkpoint to remove this copy of the data.
                return new SnapshotFailed(checkpoint.Number, $"the upload of a restore was not deleted: {failure.Message}");
            }
        }
    }

    /// <summary>
    /// Returns to the last commit if a restore may have left changes, which the next commit would store under the old bookmark.
    /// While other threads use the state, only a restart of the node can do that.
    /// </summary>
    public void ReopenIfRestoreFailed()
    {
        if (state.RestoreFailure is not { } failure || condition.MustQuarantine)
        {
            return;
        }

        if (IsInUse)
        {
            throw new InvalidOperationException(
                $"{replica.Settings.PersistenceId} must reopen its on-disk state after a failed restore: {failure.Message}",
                failure);
        }

        state.CloseDisk();
        state.RecreateMachine();
        OpenIfDurable();
    }

    /// <summary>
    /// Ensures that the on-disk state has no uncommitted changes, so that it can be sent or replaced. After a fault, the
    /// state is reopened in a new state machine, which still applies nothing but can send its state to a follower or receive
    /// the leader's. A damaged or outvoted state is quarantined and replaced by an empty one.
    /// </summary>
    /// <returns>
    /// False while other threads still use the state machine that must be replaced, or if the state could not be quarantined.
    /// </returns>
    public bool TryReachCommitBoundary()
    {
        if (!condition.MustQuarantine && (condition.Fault is null || _isReopened))
        {
            state.Commit();
            return true;
        }

        if (IsInUse)
        {
            return false;
        }

        state.CloseDisk();
        _isReopened = condition.Fault is not null;
        if (condition.MustQuarantine)
        {
            quarantine.MoveFiles();
        }

        state.RecreateMachine();
        OpenIfDurable();
        return !condition.MustQuarantine;
    }
}
