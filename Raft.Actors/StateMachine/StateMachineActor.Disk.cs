using Raft.Actors.StateMachine.Durable;
using Raft.Actors.StateMachine.Sessions;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.StateMachine;

/// <summary>
/// Manages on-disk state (docs/guide/state-machines.md): opens it, verifies it against the log, commits it and syncs it.
/// Invariant: a checkpoint takes effect only after the state has been synced up to it.
/// </summary>
internal sealed partial class StateMachineActor
{
    private readonly DiskWorkers _workers = new(Context);

    // The state machine, if it keeps its state on disk.
    private IDurableStateMachine? _disk;
    private GroupIdentity _group;
    private long _lastSkip;
    private bool _isCommitDue;
    private bool _isReleasingSpace;

    // The reason why the on-disk state conflicts with the log; null if no conflict is known. It is not persisted, because the
    // conflict is detected again after a restart.
    private string? _invalidReason;

    private Bookmark Bookmark => new(_group, _lastApplied, _lastAppliedTerm, _version, _lastSkip);

    /// <summary>
    /// Escalates worker failures. After a failed sync the disk's content is unknown, so the node must restart.
    /// </summary>
    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(static _ => Directive.Escalate);

    private void OnDiskMessage(object message)
    {
        switch (message)
        {
            case WorkDone done:
                _workers.OnDone(done);
                break;
            case Tick.Commit:
                Commit();
                break;
            case ReleaseSpace when _isReleasingSpace:
                break;
            case ReleaseSpace or Tick.ReleaseSpace:
                ReleaseSomeSpace();
                break;
            case SyncCheckpoint syncRequest:
                Sync(syncRequest.Checkpoint);
                break;
            case ReachCheckpoint request:
                OnReachCheckpoint(request);
                break;
            case StateChunk chunk:
                OnStateChunk(chunk);
                break;
            case Tick.FetchTimeout:
                OnFetchTimeout();
                break;
            case AbandonSnapshot:
                EndFetch();
                break;
            case SendState send:
                OnSendState(send);
                break;
            case Terminated terminated:
                _senders.RemoveAll(sender => sender.Actor.Equals(terminated.ActorRef));
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void OpenIfDurable()
    {
        if (_stateMachine is not IDurableStateMachine disk)
        {
            return;
        }

        try
        {
            ResumeFrom(disk.Open(directory()));
        }
        catch (StateDamagedException damage)
        {
            // Leave the damaged files in place until a leader offers its own state, because they may be the only copy of the
            // data.
            _disk = disk;
            Context.Parent.Tell(new StateOpened(0));
            IsolateDamaged(damage.Message);
            return;
        }
        catch (Exception exception)
        {
            // Akka does not call PostStop on an actor that failed to start.
            disk.Dispose();
            throw new InvalidOperationException(
                $"{settings.PersistenceId} failed to open its on-disk state (docs/guide/state-machines.md, Failures): "
                    + $"{exception.Message}",
                exception);
        }

        // An empty state, such as one that an operator has cleared, does not need to be quarantined.
        (_disk, _mustQuarantineState) = (disk, _mustQuarantineState && _lastApplied > 0);
        Context.Parent.Tell(new StateOpened(_lastApplied));
        ScheduleScrub(isFirst: true);
    }

    /// <summary>
    /// Loads the last applied index and the sessions from the bookmark, the metadata that is stored with the on-disk state.
    /// Empty bytes mean a new state.
    /// </summary>
    private void ResumeFrom(ReadOnlyMemory<byte> bytes)
    {
        (var bookmark, _sessions) = bytes.IsEmpty
            ? (new Bookmark(default, 0, 0, 0, 0), new SessionTable(codec))
            : ReadBookmark(bytes);
        (_group, _lastApplied, _lastAppliedTerm, _version, _lastSkip) = bookmark;
        if (!bytes.IsEmpty)
        {
            PublishDispute();
            (_stateMachine as IRestoreObserver)?.OnRestored(Revision);
            ScheduleTimedCommand();
        }
    }

    private (Bookmark Bookmark, SessionTable Sessions) ReadBookmark(ReadOnlyMemory<byte> bytes)
    {
        var bookmark = Bookmark.Read(bytes, out var sessions);
        return (bookmark, SessionTable.Read(sessions.Span, codec));
    }

    /// <summary>
    /// Verifies the on-disk state against the committed log. The state may be ahead of the node's commit index, so its
    /// entries are reported as applied only once the node knows that they are committed.
    /// </summary>
    /// <returns>False if the state contains an entry that the group has discarded or skipped.</returns>
    private bool TryMatchLog(ApplyCommitted committed)
    {
        BindToGroup(committed.Group);
        foreach (var skip in committed.Skips)
        {
            if (Bookmark.ViolatesSkip(skip))
            {
                InvalidateState($"it includes entry {skip.Index}, which the group has skipped");
                return false;
            }

            _lastSkip = Math.Max(_lastSkip, skip.At);
        }

        var index = Math.Min(_lastApplied, committed.CommitIndex);
        if (index > _reported.Index && committed.Log.TermAt(index) is { } term && ContainsEntry(index, term))
        {
            ReportApplied(index, term);
        }

        return _invalidReason is null;
    }

    /// <summary>
    /// Returns whether the state includes a committed entry. Invalidates the state if it has a conflicting entry.
    /// </summary>
    private bool ContainsEntry(long index, long term)
    {
        if (_invalidReason is null && Bookmark.Contradicts(index, term))
        {
            InvalidateState($"it ends with entry {_lastApplied} of term {_lastAppliedTerm}, but entry {index} has term {term}");
        }

        return _invalidReason is null && _lastApplied >= index;
    }

    private void InvalidateState(string reason)
    {
        (_invalidReason, _isWaitingForState) = (reason, true);
        Context.Parent.Tell(new StateInvalidated(reason));
    }

    /// <summary>
    /// Binds the on-disk state to a group, and throws if the state belongs to another group. Such a state is never replaced,
    /// because it may be the last copy of that group's data.
    /// </summary>
    private void BindToGroup(GroupIdentity group)
    {
        if (!_group.IsNone && _group != group)
        {
            throw new InvalidOperationException(
                $"the state in {directory()} belongs to group {_group}, but the journal belongs to group {group}; restore the "
                + "state's own journal, or move the state elsewhere (docs/guide/state-machines.md, Failures)");
        }

        _group = group;
    }

    /// <summary>
    /// Schedules a commit of the on-disk state. One delayed commit covers many commands, because most of its cost is
    /// independent of their number.
    /// </summary>
    private void ScheduleCommit()
    {
        if (_disk is not null && !_isCommitDue)
        {
            _isCommitDue = true;
            if (!Timers.IsTimerActive(Tick.Commit))
            {
                Timers.StartSingleTimer(Tick.Commit, Tick.Commit, settings.StateMachineCommitInterval);
            }
        }
    }

    /// <summary>
    /// Commits the pending changes to the on-disk state. Does nothing after a fault, because the state machine may hold a
    /// partially applied command.
    /// </summary>
    private void Commit()
    {
        if (_isCommitDue && _fault is null)
        {
            _isCommitDue = false;
            _disk!.Commit(Bookmark.Write(_sessions));
        }
    }

    /// <summary>Releases disk space one step at a time, so that commands and queries run between the steps.</summary>
    private void ReleaseSomeSpace()
    {
        _isReleasingSpace = false;
        if (IsStateUnavailable || _fault is not null || _isolation is not null)
        {
            return;
        }

        Commit();
        if (_disk!.ReleaseSpace())
        {
            _isReleasingSpace = true;
            Self.Tell(Tick.ReleaseSpace);
        }
    }

    /// <summary>
    /// Fsyncs the on-disk state, which is already committed up to the checkpoint, and notifies the node once the checkpoint
    /// is durable.
    /// </summary>
    private void Sync(StoredSnapshot checkpoint)
    {
        if (_mustQuarantineState)
        {
            Context.Parent.Tell(new SnapshotFailed(checkpoint.Number, _invalidReason!));
            return;
        }

        var (disk, self) = (_disk!, Self);
        _workers.Sync(Run, Context.Parent);

        object Run()
        {
            try
            {
                disk.Sync();
                return new CheckpointReached(checkpoint);
            }
            catch (StateDamagedException damage)
            {
                self.Tell(damage);
                return new SnapshotFailed(checkpoint.Number, damage.Message);
            }
        }
    }

    /// <summary>
    /// Handles a restore request without reading the snapshot, if the on-disk state already includes the snapshot's last
    /// entry, or if the snapshot is a checkpoint, which contains no state.
    /// </summary>
    /// <returns>False if the snapshot must be read from the snapshot store.</returns>
    private bool TryRestoreFromDisk(StoredSnapshot snapshot)
    {
        var content = snapshot.Content;
        if (_disk is not null)
        {
            BindToGroup(content.Configuration.Identity);
            FailFetch("another snapshot is being restored");
            if (ContainsEntry(content.Index, content.Term))
            {
                OnRestored(snapshot);
                return true;
            }

            Commit();
        }

        if (!Checkpoint.Is(content))
        {
            return false;
        }

        FailRestore(snapshot, _disk is null ? NotDurable : _invalidReason ?? $"its on-disk state ends with entry {_lastApplied}");
        return true;
    }
}
