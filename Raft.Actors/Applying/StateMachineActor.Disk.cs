using Raft.Actors.Durable;
using Raft.Actors.Replication;
using Raft.Actors.Sessions;
using Raft.Actors.Snapshots;
using Raft.Actors.StateMachine;

namespace Raft.Actors.Applying;

/// <summary>
/// A state on disk (docs/durable-state.md): it is opened, held against the log, committed and synced. One rule keeps it whole:
/// the state is synced up to each checkpoint before that counts.
/// </summary>
internal sealed partial class StateMachineActor
{
    private readonly DiskWorkers _workers = new(Context);

    // The state machine, if it keeps its state on disk.
    private IDurableStateMachine? _disk;
    private GroupIdentity _group;
    private long _lastSkip;
    private bool _isCommitDue;

    // Why the state on disk is wrong; null while nothing speaks against it. The next life finds that out again.
    private string? _overruled;

    private Bookmark Bookmark => new(_group, _lastApplied, _lastAppliedTerm, _version, _lastSkip);

    /// <summary>After a sync that failed, nobody knows what the disk has: the node starts again.</summary>
    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(static _ => Directive.Escalate);

    private void OnMessageOfDisk(object message)
    {
        switch (message)
        {
            case WorkDone done:
                _workers.OnDone(done);
                break;
            case Tick.Commit:
                Commit();
                break;
            case SyncCheckpoint own:
                Sync(own.Checkpoint);
                break;
            case ReachCheckpoint order:
                OnReach(order);
                break;
            case StatePiece piece:
                OnPiece(piece);
                break;
            case Tick.Silence:
                OnSilence();
                break;
            case AbandonSnapshot:
                EndFetch();
                break;
            case SendState send:
                OnSend(send);
                break;
            case Terminated ended:
                _senders.RemoveAll(sender => sender.Actor.Equals(ended.ActorRef));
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
            GoOnFrom(disk.Open(directory()));
        }
        catch (StateDamagedException damage)
        {
            // The files stay where they are until a leader offers its state: they may be the only copy.
            _disk = disk;
            Context.Parent.Tell(new StateOpened(0));
            IsolateDamaged(damage.Message);
            return;
        }
        catch (Exception thrown)
        {
            // Akka calls no PostStop for an actor that has not started.
            disk.Dispose();
            throw new InvalidOperationException(
                $"{settings.PersistenceId} cannot open its state on disk (docs/durable-state.md, Failures): {thrown.Message}",
                thrown);
        }

        // An empty state has nothing to keep, and an operator who has emptied it needs no move.
        (_disk, _mustMoveState) = (disk, _mustMoveState && _lastApplied > 0);
        Context.Parent.Tell(new StateOpened(_lastApplied));
        ScheduleScrub(isFirst: true);
    }

    /// <summary>The state machine has the state of a bookmark; an empty one stands for a new state.</summary>
    private void GoOnFrom(ReadOnlyMemory<byte> bytes)
    {
        (var bookmark, _sessions) = bytes.IsEmpty ? (new Bookmark(default, 0, 0, 0, 0), new SessionTable(codec)) : Read(bytes);
        (_group, _lastApplied, _lastAppliedTerm, _version, _lastSkip) = bookmark;
        if (!bytes.IsEmpty)
        {
            (_stateMachine as IRestoreObserver)?.OnRestored(_lastApplied);
            WaitForTimedCommand();
        }
    }

    private (Bookmark Bookmark, SessionTable Sessions) Read(ReadOnlyMemory<byte> bytes)
    {
        var bookmark = Bookmark.Read(bytes, out var sessions);
        return (bookmark, SessionTable.Read(sessions.Span, codec));
    }

    /// <summary>
    /// Holds the state against the committed log, which the state may be ahead of. The node learns of applied entries only as it
    /// learns of their commit.
    /// </summary>
    /// <returns>False if the group has taken back an entry of the state.</returns>
    private bool TryMatch(ApplyCommitted committed)
    {
        Join(committed.Group);
        foreach (var skip in committed.Skips)
        {
            if (Bookmark.Ignores(skip))
            {
                Overrule($"it was made with entry {skip.Index}, which the group skips");
                return false;
            }

            _lastSkip = Math.Max(_lastSkip, skip.At);
        }

        var index = Math.Min(_lastApplied, committed.CommitIndex);
        if (index > _reported.Index && committed.Log.TermAt(index) is { } term && Has(index, term))
        {
            Report(index, term);
        }

        return _overruled is null;
    }

    /// <summary>Whether the state has a committed entry. A state with another entry in its place is given up.</summary>
    private bool Has(long index, long term)
    {
        if (_overruled is null && Bookmark.Contradicts(index, term))
        {
            Overrule($"it ends with entry {_lastApplied} of term {_lastAppliedTerm}, but entry {index} is of term {term}");
        }

        return _overruled is null && _lastApplied >= index;
    }

    private void Overrule(string reason)
    {
        (_overruled, _isWaitingForState) = (reason, true);
        Context.Parent.Tell(new StateOverruled(reason));
    }

    /// <summary>The state of another group is never replaced: it may be the last copy of that group's data.</summary>
    private void Join(GroupIdentity group)
    {
        if (!_group.IsNone && _group != group)
        {
            throw new InvalidOperationException(
                $"the state in {directory()} is of group {_group}, and the journal is of group {group}; "
                + "bring the state's own journal back, or move the state away (docs/durable-state.md, Failures)");
        }

        _group = group;
    }

    /// <summary>Commands share a commit: most of its cost does not depend on their number.</summary>
    private void CommitSoon()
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

    /// <summary>Commits what is new. A state machine that has thrown may hold half a command, and commits nothing.</summary>
    private void Commit()
    {
        if (_isCommitDue && _fault is null)
        {
            _isCommitDue = false;
            _disk!.Commit(Bookmark.Write(_sessions));
        }
    }

    /// <summary>The state is committed up to a checkpoint. The node is told once that would survive a power failure.</summary>
    private void Sync(StoredSnapshot checkpoint)
    {
        if (_mustMoveState)
        {
            Context.Parent.Tell(new SnapshotFailed(checkpoint.Number, _overruled!));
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

    /// <summary>The order to restore, where the snapshot has no state or the disk has it already.</summary>
    /// <returns>False if the snapshot's blocks must be read.</returns>
    private bool TryRestoreFromDisk(StoredSnapshot snapshot)
    {
        var content = snapshot.Content;
        if (_disk is not null)
        {
            Join(content.Configuration.Identity);
            FailFetch("another snapshot is being restored");
            if (Has(content.Index, content.Term))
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

        FailRestore(snapshot, _disk is null ? NotDurable : _overruled ?? $"its state on disk ends with entry {_lastApplied}");
        return true;
    }
}
