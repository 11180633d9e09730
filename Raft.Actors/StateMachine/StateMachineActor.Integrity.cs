using Akka.Event;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Protocol.Serialization;
using Raft.Actors.StateMachine.Durable;
using Raft.Actors.StateMachine.Integrity;

namespace Raft.Actors.StateMachine;

/// <summary>
/// Integrity handling (docs/operations/troubleshooting.md): hashes the state for consistency checks, scrubs on-disk state,
/// and takes a state out of service (isolates it) if it is damaged or outvoted, meaning that its hash differs from the
/// majority's. An outvoted state applies nothing from the entry with the check's result onward, and is flagged on disk so
/// that it stays untrusted after a restart.
/// </summary>
internal sealed partial class StateMachineActor
{
    // The child actors that read the state in the background. Each is removed when it terminates.
    private readonly HashSet<IActorRef> _readers = [];
    private long _readersStarted;
    private (IActorRef Reader, long Index, StateHasher Hasher)? _hashing;
    private IActorRef? _scrubber;
    private IActorRef? _quarantineWriter;

    // The reason why the state was taken out of service; null while the state is trusted.
    private StateIsolated? _isolation;
    private bool _mustQuarantineState;
    private ReplicaMarks _marks = ReplicaMarks.None;
    private bool _areMarksStored = true;

    /// <summary>
    /// Whether the state corresponds exactly to the applied index. A state machine that persists its own state without
    /// implementing <see cref="IDurableStateMachine"/> may be ahead of that index.
    /// </summary>
    private bool IsAtAppliedIndex => _disk is not null || settings.Snapshots.RestoreOnStart;

    private bool OnIntegrityMessage(object message)
    {
        switch (message)
        {
            case ProbeHashing:
                Context.Parent.Tell(new HashingProbed(_fault is null && !IsStateUnavailable ? IsHashable() : null));
                return true;
            case CopyMarked marked:
                SaveMarks(_marks with { IsCopy = marked.IsCopy });
                return true;
            case ClearOutvotedMark:
                // Stopping this actor restarts the node. That must not happen while the outvoted flag is still on disk, so a
                // write failure is not caught.
                files.WriteMarks(_marks with { Outvoted = null });
                Context.Stop(Self);
                return true;
            case ReadEnded ended:
                OnReadEnded(ended.Failure);
                return true;
            case WitnessRequested witness:
                OnWitnessRequest(witness);
                return true;
            case Terminated ended when _readers.Remove(ended.ActorRef):
                _witnesses.RemoveAll(witness => witness.Actor.Equals(ended.ActorRef));
                return true;
            case Tick.Scrub:
                StartScrub();
                return true;
            case StateDamagedException damage:
                ReportDamage(damage);
                return true;
            case IsolateState isolate when _isolation is null:
                IsolateDamaged(isolate.Reason);
                return true;
            default:
                return message is IsolateState;
        }
    }

    private void ReadMarks()
    {
        _marks = files.ReadMarks();
        if (_marks.IsCopy)
        {
            Context.Parent.Tell(new CopyMarked(true));
        }

        if (_marks.Outvoted is { } outvoted)
        {
            Isolate(outvoted);
        }
    }

    private void SaveMarks(ReplicaMarks marks)
    {
        try
        {
            if (marks != _marks || !_areMarksStored)
            {
                (_marks, _areMarksStored) = (marks, false);
                files.WriteMarks(marks);
                _areMarksStored = true;
            }
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // A server whose journal is in a database may have no writable directory. Each consistency check retries the
            // write.
            Context.GetLogger().Warning(
                "{Server} failed to store its integrity marks in raft.storage.directory: {Reason}",
                settings.PersistenceId, exception.Message);
        }
    }

    /// <summary>
    /// Handles a log entry that starts or concludes a consistency check. All earlier entries have been applied.
    /// </summary>
    /// <returns>False if the state is out of service, for example because the check has outvoted it.</returns>
    private bool TryCheck(LogEntry entry, ApplyCommitted committed)
    {
        // Ignore a check from before a forced recovery: recovering a group from one server makes that server's state
        // authoritative, whatever the check found.
        if (TermLimits.IsRecoveryBetween(entry.Term, committed.Log.LastTerm))
        {
            return true;
        }

        switch (IntegrityFormat.Decode(entry))
        {
            case CheckStart start when settings.AreChecksEnabled && !IsSuperseded(entry.Index, committed):
                StopHashing();
                StartHashing(entry.Index, start);
                break;
            case ConsistencyCheck check:
                if (_hashing?.Index <= check.Index)
                {
                    StopHashing();
                }

                // This replica may be down or behind when the operator decides against it, and then never learns of that.
                if (check.Outcome == CheckOutcome.NoMajority && _sessions.Dispute is null)
                {
                    SaveToQuarantine(committed.Group);
                }

                _sessions.Dispute = check.Outcome == CheckOutcome.NoMajority ? new Dispute(entry.Term, check) : null;
                _sessions.ConfirmedBuild = check.ConfirmedBuild;
                Context.Parent.Tell(new CheckConcluded(check));
                if (check.Find(settings.ServerId, committed.Journal) is { Outcome: ReplicaOutcome.Outvoted })
                {
                    var outvoted = new StateIsolated(check.Summary, entry.Index)
                    {
                        Term = entry.Term,
                        Journal = committed.Journal,
                    };
                    SaveMarks(_marks with { Outvoted = outvoted });
                    Isolate(outvoted);
                    SaveToQuarantine(committed.Group);
                }
                else
                {
                    // This replica was not outvoted, so clear the flag of any unfinished repair: the state may have been
                    // rebuilt from the log instead.
                    SaveMarks(_marks with { IsQuarantined = false, IsDisputed = _sessions.Dispute is not null });
                }

                break;
        }

        return _isolation is null;
    }

    /// <summary>
    /// Returns whether a later committed entry concludes or replaces the consistency check at an index. That is true of most
    /// checks when the log is replayed after a restart.
    /// </summary>
    private static bool IsSuperseded(long index, ApplyCommitted committed)
    {
        for (var later = index + 1; later <= committed.CommitIndex; later++)
        {
            var entry = committed.Log[later];
            if (IntegrityFormat.IsCheckEntry(entry) && !((IntegrityFormat.Decode(entry) as ConsistencyCheck)?.Index < index))
            {
                return true;
            }
        }

        return false;
    }

    // Recovering a group from one server is the operator's choice of a state.
    private void EndDisputeIfRecovered(LogEntry entry)
    {
        if (_sessions.Dispute is { } dispute && TermLimits.IsRecoveryBetween(dispute.Term, entry.Term))
        {
            _sessions.Dispute = null;
            PublishDispute();
        }
    }

    private void PublishDispute() => Context.Parent.Tell(new DisputeChanged(_sessions.Dispute?.Check, _sessions.ConfirmedBuild));

    private bool? IsHashable()
    {
        using var snapshot = TakeCanonicalSnapshot(out var isHashable);
        return isHashable;
    }

    private void StartHashing(long index, CheckStart start)
    {
        Context.Parent.Tell(new HashStarted(index, start.Source));
        if (TakeCanonicalSnapshot(out var isHashable) is { } snapshot)
        {
            var hasher = new StateHasher(_sessions.CanonicalBytes(), snapshot);

            // An on-disk state may store its hash, which says nothing about the data that it was computed from.
            var steps = start.Scrubs && _disk is not null ? BeginScrub().Concat(hasher.Steps()) : hasher.Steps();
            _hashing = (StartReader(steps, snapshot, settings.Integrity.HashBytesPerSecond), index, hasher);
        }
        else
        {
            Context.Parent.Tell(new HashComputed(index, null, isHashable));
        }
    }

    /// <summary>Takes a canonical snapshot for hashing. Returns null if the state machine provides none.</summary>
    /// <param name="isHashable">Whether the state has a canonical snapshot; null if taking a snapshot failed.</param>
    /// <param name="selection">See <see cref="OpenExport.Selection"/>.</param>
    private ICanonicalSnapshot? TakeCanonicalSnapshot(out bool? isHashable, ReadOnlyMemory<byte> selection = default)
    {
        isHashable = false;
        if (!IsAtAppliedIndex)
        {
            return null;
        }

        Commit();
        try
        {
            var snapshot = TakeView(selection);
            isHashable = snapshot is ICanonicalSnapshot;
            if (snapshot is not ICanonicalSnapshot)
            {
                snapshot.Dispose();
            }

            return snapshot as ICanonicalSnapshot;
        }
        catch (Exception exception)
        {
            isHashable = null;
            OnReadFailed("hash", exception);
            return null;
        }
    }

    private void StopHashing()
    {
        if (_hashing is { } hashing)
        {
            Context.Stop(hashing.Reader);
            Context.Parent.Tell(new HashCancelled(hashing.Index));
            _hashing = null;
        }
    }

    private void ScheduleScrub(bool isFirst)
    {
        if (settings.Integrity is { IsScrubbingEnabled: true } scrubbing)
        {
            var delay = isFirst ? scrubbing.FirstScrubDelay(_random) : scrubbing.ScrubInterval;
            Timers.StartSingleTimer(Tick.Scrub, Tick.Scrub, delay);
        }
    }

    private void StartScrub()
    {
        if (_fault is not null || IsStateUnavailable)
        {
            ScheduleScrub(isFirst: true);
            return;
        }

        _scrubber = StartReader(BeginScrub(), null, settings.Integrity.ScrubBytesPerSecond);
    }

    /// <summary>Returns the steps of a scrub. If it cannot begin, the first step fails like any other.</summary>
    private IEnumerable<long> BeginScrub()
    {
        try
        {
            return _disk!.Scrub();
        }
        catch (Exception exception)
        {
            return Enumerable.Repeat(exception, 1).Select<Exception, long>(static failure => throw failure);
        }
    }

    private void OnScrubEnded(Exception? failure)
    {
        _scrubber = null;
        OnReadFailed("scrub", failure);
        ScheduleScrub(isFirst: false);
    }

    private IActorRef StartReader(IEnumerable<long> steps, IDisposable? resource, long bytesPerSecond)
    {
        var props = Props.Create(() => new PacedReader(steps, resource, bytesPerSecond)).On(DiskWorkers.Dispatcher);
        var reader = Context.Watch(Context.ActorOf(props, $"reader-{++_readersStarted}"));
        _readers.Add(reader);
        return reader;
    }

    private void OnReadEnded(Exception? failure)
    {
        if (_hashing is { } hashing && Sender.Equals(hashing.Reader))
        {
            _hashing = null;
            OnReadFailed("hash", failure);
            Context.Parent.Tell(new HashComputed(hashing.Index, hashing.Hasher.Hash, IsHashable: true));
        }
        else if (Sender.Equals(_scrubber))
        {
            OnScrubEnded(failure);
        }
        else if (Sender.Equals(_quarantineWriter))
        {
            _quarantineWriter = null;
            OnReadFailed("quarantine", failure);
        }
    }

    private void OnReadFailed(string verb, Exception? failure)
    {
        if (failure is StateDamagedException damage)
        {
            ReportDamage(damage);
        }
        else if (failure is not null)
        {
            Context.GetLogger().Warning(failure, "{Server} failed to {Verb} its state", settings.PersistenceId, verb);
        }
    }

    /// <summary>Stops the background readers of a state machine that is about to be replaced.</summary>
    private void StopReaders()
    {
        StopHashing();
        Exporters.ToList().ForEach(Context.Stop);
        _witnesses.ForEach(static witness => Context.Stop(witness.Actor));
        if (_scrubber is { } scrubber)
        {
            Context.Stop(scrubber);
            _scrubber = null;
        }
    }

    /// <summary>
    /// Reports damage that a read has found. The node takes the state out of service once another server can serve the
    /// clients.
    /// </summary>
    private void ReportDamage(StateDamagedException damage)
    {
        if (_isolation is null && _disk is not null && _isWaitingForState)
        {
            // The state is not serving requests anyway, and an incremental transfer must not be applied to damaged files.
            IsolateDamaged(damage.Message);
        }
        else if (_isolation is null)
        {
            Context.Parent.Tell(new StateDamaged(damage.Message));
        }
    }

    /// <summary>
    /// Takes a damaged state out of service until it is repaired. Any checkpoint can repair an on-disk state, because the
    /// repair fetches the leader's current state.
    /// </summary>
    private void IsolateDamaged(string reason) => Isolate(
        new StateIsolated($"its state is damaged: {reason}", Math.Max(_disk is null ? _lastApplied : 0, _isolation?.Index ?? 0)));

    private void Isolate(StateIsolated isolation)
    {
        _isolation = isolation;
        (_invalidReason, _isWaitingForState, _mustQuarantineState) =
            (isolation.Reason, true, _stateMachine is IDurableStateMachine);

        // The open transaction may hold a partially applied command.
        _isCommitDue = false;
        _batch.Clear();
        Array.Clear(_responses);
        Timers.Cancel(Tick.CommandDue);
        StopReaders();
        _senders.ForEach(static sender => Context.Stop(sender.Actor));
        Context.Parent.Tell(_isolation);
        FailFetch(isolation.Reason);
    }

    /// <summary>
    /// Saves a differing in-memory state to the quarantine directory. An on-disk state is moved there later, just before the
    /// leader's state is fetched.
    /// </summary>
    private void SaveToQuarantine(GroupIdentity group)
    {
        if (_disk is not null || _quarantineWriter is not null || TakeCanonicalSnapshot(out _) is not { } snapshot)
        {
            return;
        }

        // A partition's snapshot is no state of the application's state machine, and must not be restored as one.
        var name = _stateMachine is IBackupSource ? _stateMachine.GetType().Name : StateMachineName;
        var archive = new QuarantineArchive(settings.Group, group, name, _lastApplied, _version, Context.System.Scheduler.Now)
        {
            LogTime = _sessions.Time,
        };
        var content = space.Limit(archive.Write(BlocksOf(snapshot)));
        _quarantineWriter = StartReader(files.QuarantineSnapshot(content), snapshot, bytesPerSecond: 0);

        // This iterator defers the call to the application's Blocks method, so that it runs on the background reader's
        // thread.
        static IEnumerable<ReadOnlyMemory<byte>> BlocksOf(IStateMachineSnapshot view)
        {
            foreach (var block in view.Blocks())
            {
                yield return block;
            }
        }
    }

    private void MoveStateToQuarantine()
    {
        try
        {
            var target = files.QuarantineState(_marks);
            SaveMarks(_marks with { IsQuarantined = true });
            _mustQuarantineState = false;
            Context.GetLogger().Warning("{Server} moved its old state to {Path}", settings.PersistenceId, target);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            Context.GetLogger().Error(
                "{Server} failed to move its old state to the quarantine: {Reason}. Stop the server, move its state "
                    + "files elsewhere, and start it again",
                settings.PersistenceId, exception.Message);
        }
    }
}
