using Akka.Persistence;
using Raft.Actors.StateMachine.Applying;
using Raft.Actors.StateMachine.Exporting;
using Raft.Actors.StateMachine.Loading;
using Raft.Actors.StateMachine.Proposing;
using Raft.Actors.StateMachine.Querying;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.StateMachine.Replica.Workers;
using Raft.Actors.StateMachine.Sessions;
using Raft.Actors.StateMachine.Verifying;
using Raft.Actors.Storage.Log;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.StateMachine;

/// <summary>
/// Runs the application's state machine. It passes each message to the component that owns the matter, and itself decides what
/// a failure means for all of them. The actor has its own dispatcher, so that a slow command cannot trigger an election.
/// </summary>
internal sealed class StateMachineActor : UntypedActor, IWithTimers, IReplicaControl
{
    private readonly ReplicaContext _replica;
    private readonly StateCondition _condition;
    private readonly AppliedState _state;
    private readonly StoredMarks _marks;
    private readonly TimedCommands _timedCommands;
    private readonly BackgroundReaders _readers;
    private readonly StateScrubs _scrubs;
    private readonly StateQuarantine _quarantine;
    private readonly ReplicaChecks _checks;
    private readonly ReplayHashes _replayHashes;
    private readonly QueryRunner _queries;
    private readonly StateExports _exports;
    private readonly StateWitnesses _witnesses;
    private readonly StateSenders _senders;
    private readonly DurableState _durable;
    private readonly StateFetcher _fetcher;
    private readonly StatePreloader _preloader;
    private readonly StateLoader _loader;
    private readonly RestorePreparation _preparation;
    private readonly StateEraser _eraser;
    private readonly TransactionChain _chain;
    private readonly EntryApplier _applier;
    private readonly LogReader _logReader;
    private readonly HeldMessages _held;

    public StateMachineActor(ReplicaEnvironment environment)
    {
        _replica = new ReplicaContext(environment, Context, Timers, this);
        _condition = new();
        _state = new(_replica, _condition);
        _state.OpenLayer();
        _marks = new(_replica);
        _timedCommands = new(_replica, _condition, _state);
        _readers = new(_replica, _state);
        _scrubs = new(_replica, _condition, _state, _readers);
        _quarantine = new(_replica, _condition, _state, _marks, _readers);
        _checks = new(_replica, _condition, _state, _marks, _readers, _scrubs, _quarantine);
        _replayHashes = new(_replica, _condition, _state, _marks, _readers);
        _queries = new(_replica, _condition, _state);
        _exports = new(_replica, _condition, _state, _readers);
        _witnesses = new(_replica, _condition, _state, _marks, _readers, _exports);
        _senders = new(_replica, _state);
        _durable = new(_replica, _condition, _state, _timedCommands, _readers, _scrubs, _quarantine, _senders);
        _fetcher = new(_replica, _condition, _state, _marks, _timedCommands, _durable);
        _preloader = new(_replica, _state);
        _loader = new(_replica, _condition, _state, _marks, _timedCommands, _checks, _durable, _fetcher, _preloader);
        _preparation = new(_replica, _condition, _state, _loader, _preloader);
        _eraser = new(_replica, _condition, _state, _quarantine);
        _held = new(_replica);
        _logReader = new(environment.Settings, Context.Parent, Context.ActorOf);
        _chain = new(_replica, _condition, _state);
        _applier = new(_replica, _condition, _state, _timedCommands, _checks, _replayHashes, _witnesses, _logReader, _chain);
    }

    /// <inheritdoc />
    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>
    /// Records a state machine fault, after which nothing is applied. The node stops, and rebuilds a new state machine from
    /// the log when it restarts.
    /// </summary>
    public void Fail(StateMachineFault fault)
    {
        if (fault.Cause is StateDamagedException damage)
        {
            // Damage is local to this replica. The command is valid, and the other replicas apply it.
            IsolateDamaged(damage.Message);
            return;
        }

        _condition.SetFault(fault);
        StopReaders();
        Context.Parent.Tell(fault);
    }

    /// <summary>
    /// Reports damage that a read has found. The node takes the state out of service once another server can serve the
    /// clients.
    /// </summary>
    public void ReportDamage(StateDamagedException damage)
    {
        if (_condition.Isolation is null && _state.Disk is not null && _condition.IsWaitingForState)
        {
            // The state is not serving requests anyway, and an incremental transfer must not be applied to damaged files.
            IsolateDamaged(damage.Message);
        }
        else if (_condition.Isolation is null)
        {
            Context.Parent.Tell(new StateDamaged(damage.Message));
        }
    }

    /// <summary>
    /// Takes a damaged state out of service until it is repaired. Any checkpoint can repair an on-disk state, because the
    /// repair fetches the leader's current state.
    /// </summary>
    public void IsolateDamaged(string reason) => Isolate(
        new StateIsolated($"its state is damaged: {reason}",
            Math.Max(_state.Disk is null ? _state.LastApplied : 0, _condition.Isolation?.Index ?? 0)));

    public void Isolate(StateIsolated isolation)
    {
        _condition.MarkIsolated(isolation, mustQuarantine: _state.Machine is IDurableStateMachine);

        // The open transaction may hold a partially applied command.
        _state.CancelCommit();
        _applier.DiscardBatch();
        _timedCommands.Schedule();
        StopReaders();
        _senders.StopAll();
        Context.Parent.Tell(isolation);
        _fetcher.FailFetch(isolation.Reason);
    }

    public void ApplyDeferred()
    {
        HandleInOrder(_loader.TakeDeferred());
    }

    protected override void PreStart()
    {
        // Read the integrity flags first. The node takes no part in elections until it receives StateMachineCreated, so by
        // then it has received the flags too.
        ReadMarks();
        OnStateMachineCreated();
        var build = ServerBuilds.Describe(_state.Machine, _replica.Settings.StateMachineName);
        if (_replica.FixedBuild is not null)
        {
            build = build with { Build = _replica.FixedBuild, Runtime = _replica.FixedBuild };
        }

        var filter = _state.Machine as ITypedSource;
        Context.Parent.Tell(new StateMachineCreated(build, _state.Machine as IOperatorRule, filter, _state.Layer is not null)
        {
            ReplaysCommands = _state.Layer is null && _state.Machine is not IDurableStateMachine,
            IsDurable = _state.Machine is IDurableStateMachine,
            LastStop = _marks.Current.LastStop,
            Contract = IContractSource.Of(_state.Machine),
            LevelRule = _state.Machine as ILevelRule,
            ObservesClocks = _state.Machine is IClockObserver,
        });

        _preparation.DeleteAbandonedTrial();
        _durable.OpenIfDurable();
        if (_state.SupportedVersion is > 0 and var version)
        {
            Context.Parent.Tell(new VersionSupported(version));
        }
    }

    protected override void PostStop()
    {
        // Their clients get the same responses as for the messages that are still in the mailbox.
        _held.TakeAll().ForEach(message =>
            Context.System.EventStream.Publish(new Akka.Event.DeadLetter(message, Context.Parent, Self)));
        _state.StopWatchingFiles();
        _state.Layer?.Dispose();
        _queries.RefuseWaiting();
        using (_state.Disk)
        {
            _preloader.Cancel();
            _loader.Abort();
            _state.Replacement.Dispose();
            _fetcher.Abort();
        }
    }

    /// <summary>
    /// Escalates worker failures. After a failed sync the disk's content is unknown, so the node must restart.
    /// </summary>
    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(static _ => Directive.Escalate);

    protected override void OnReceive(object message)
    {
        _replica.Busy.Since = _replica.Clock.HighResMonotonicClock;
        if (message is EntriesRead read)
        {
            OnEntriesRead(read);
        }
        else if (_logReader.IsReading && Sender.Equals(Context.Parent))
        {
            _held.Add(message);
        }
        else
        {
            HandleOrIsolate(message);
        }

        if (message is not (RunQueries or ReplicaTick.ContinueQueries))
        {
            FollowUpOrIsolate();
        }

        _loader.AssertInvariants();
        _replica.Busy.Since = null;
    }

    private void FollowUpOrIsolate()
    {
        try
        {
            FollowUp();
        }
        catch (StateDamagedException damage)
        {
            // Once the state is isolated, the second call stops the layer's work and refuses the commands that wait for their
            // handlers. Their clients retry them on the next leader.
            IsolateDamaged(damage.Message);
            FollowUp();
        }
    }

    /// <summary>Starts the work that any message may have made due.</summary>
    private void FollowUp()
    {
        _state.Layer?.FollowUp();
        _queries.OnOtherWork();
        _chain.Run();
    }

    private void OnEntriesRead(EntriesRead read)
    {
        if (read.Entries.IsEmpty)
        {
            // This state can never catch up. The node restarts when this actor stops.
            Context.Stop(Self);
            return;
        }

        _logReader.OnRead(read);
        HandleInOrder(_held.TakeAll());
    }

    private void HandleInOrder(IEnumerable<object> messages) =>
        _held.HandleUntil(() => _logReader.IsReading, messages, HandleOrIsolate);

    private void HandleOrIsolate(object message)
    {
        try
        {
            Handle(message);
        }
        catch (StateDamagedException damage)
        {
            // Reads handle their own exceptions, so this one came from a write, and the state can no longer follow the log.
            IsolateDamaged(damage.Message);
        }
    }

    private void Handle(object message)
    {
        switch (message)
        {
            case ApplyCommitted committed when _condition.IsUnavailable:
                _loader.Defer(committed);
                break;
            case ApplyCommitted committed:
                OnCommitted(committed);
                break;
            case RunQueries request:
                _queries.OnQueries(request);
                break;
            case ReplicaTick.ContinueQueries:
                _queries.OnContinue();
                break;
            case ReplicaTick.ExpireQueries:
                _held.ExpireQueries();
                break;
            case GetSupportedVersion:
                Context.Parent.Tell(new VersionSupported(_state.SupportedVersion));
                break;
            case TakeView take:
                OnTakeView(take);
                break;
            case ExportRequested export:
                _exports.OnExportRequest(export);
                break;
            case EraseState erase:
                _eraser.OnErase(erase);
                break;
            case LoadState restore:
                _loader.OnLoadState(restore);
                break;
            case CheckReplacement check:
                _preparation.OnCheckReplacement(check);
                break;
            case RestoreCheckRequested check:
                _preparation.OnCheckRestore(check);
                break;
            case PreparationRequested preparation:
                preparation.Client.Tell(_preparation.StartPreparing(preparation.RestoreId));
                break;
            case ReplicaTick.Prepare:
                _preparation.ContinuePreparing();
                break;
            case ChunksStored stored:
                OnChunksStored(stored);
                break;
            case LoadSnapshotResult loaded:
                _preloader.OnChunkLoaded(loaded);
                _loader.OnChunkLoaded(loaded);
                break;
            case LoadSnapshotFailed failed:
                _preloader.Cancel();
                _loader.OnChunkLoadFailed(failed);
                break;
            case ReplicaTick.Load:
                _loader.LoadNextChunk();
                break;
            case ReplicaTick.CommandDue:
                _timedCommands.OnCommandDue();
                break;
            case TimedCommandEnded ended:
                _timedCommands.OnEnded(ended);
                break;
            case LeadershipChanged changed:
                _state.LeaderTerm = changed.Term;
                _state.WasElectedByTransfer = changed.IsTransfer;
                _state.Layer?.Receive(new ResumeEffects());
                _chain.EndRound();
                _timedCommands.Schedule();
                break;
            case var _ when !OnChainMessage(message) && !OnIntegrityMessage(message) && _state.Layer?.Receive(message) != true:
                OnDiskMessage(message);
                break;
        }
    }

    private bool OnChainMessage(object message)
    {
        switch (message)
        {
            case EvaluateProposals proposals:
                _chain.OnProposals(proposals);
                return true;
            case ReplicaTick.Evaluate:
                _chain.OnTick();
                return true;
            case DrainUpTo drain:
                _chain.OnDrainIndex(drain);
                return true;
            case RoundEnded:
                _chain.EndRound();
                return true;
            default:
                return false;
        }
    }

    private bool OnIntegrityMessage(object message)
    {
        switch (message)
        {
            case ProbeHashing:
                Context.Parent.Tell(
                    new HashingProbed(_condition.Fault is null && !_condition.IsUnavailable ? _checks.IsHashable() : null));
                return true;
            case RecordStop stop:
                _replayHashes.OnRecordStop(stop);
                return true;
            case CopyMarked marked:
                _marks.Save(_marks.Current with { IsCopy = marked.IsCopy });
                return true;
            case ClearOutvotedMark:
                // Stopping this actor restarts the node. That must not happen while the outvoted flag is still on disk, so a
                // write failure is not caught.
                _replica.Files.WriteMarks(_marks.Current with { Outvoted = null });
                Context.Stop(Self);
                return true;
            case ReadEnded ended:
                OnReadEnded(ended.Failure);
                return true;
            case WitnessRequested witness:
                _witnesses.OnWitnessRequest(witness);
                return true;
            case Terminated ended when _readers.TryForget(ended.ActorRef):
                _witnesses.Forget(ended.ActorRef);
                return true;
            case ReplicaTick.Scrub:
                _scrubs.Start();
                return true;
            case StateDamagedException damage:
                ReportDamage(damage);
                return true;
            case IsolateState isolate when _condition.Isolation is null:
                IsolateDamaged(isolate.Reason);
                return true;
            default:
                return message is IsolateState;
        }
    }

    private void OnDiskMessage(object message)
    {
        switch (message)
        {
            case WorkDone done:
                _replica.Workers.OnDone(done);
                break;
            case ReplicaTick.Commit:
                _state.Commit();
                break;
            case ReleaseSpace when _durable.IsReleasingSpace:
                break;
            case ReleaseSpace or ReplicaTick.ReleaseSpace:
                _durable.ReleaseSomeSpace();
                break;
            case SyncCheckpoint syncRequest:
                _durable.Sync(syncRequest.Checkpoint);
                break;
            case ReachCheckpoint request:
                _fetcher.OnReachCheckpoint(request, _loader.IsLoading);
                break;
            case StateChunk chunk:
                _fetcher.OnStateChunk(chunk);
                break;
            case ReplicaTick.FetchTimeout:
                _fetcher.OnFetchTimeout();
                break;
            case AbandonSnapshot:
                _preloader.Cancel();
                _fetcher.EndFetch();
                break;
            case SendState send:
                OnSendState(send);
                break;
            case Terminated terminated:
                _senders.Forget(terminated.ActorRef);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void OnStateMachineCreated()
    {
        var hasQuota = _state.Layer is not null || (_state.Machine as IQuotaReporter)?.Quota is not null;
        _replica.Metrics.Quota = hasQuota ? QuotaLevel.Unknown : null;
        if (_state.Machine is IDiskReserveRule rule)
        {
            Context.Parent.Tell(new DiskReserveRuleFound(rule));
        }
    }

    private void ReadMarks()
    {
        _marks.Load();
        if (_marks.Current.IsCopy)
        {
            Context.Parent.Tell(new CopyMarked(true));
        }

        if (_marks.Current.Outvoted is { } outvoted)
        {
            Isolate(outvoted);
        }
    }

    private void OnCommitted(ApplyCommitted committed)
    {
        _witnesses.NoteReplayEnd(committed.Log.LastIndex);
        if (_state.Disk is not null && _condition.Fault is null && !_durable.TryMatchLog(committed))
        {
            _loader.Defer(committed);
            return;
        }

        // An entry may begin a manual restore, and a state machine has only one restore at a time.
        if (committed.CommitIndex > _state.LastApplied)
        {
            _preloader.Cancel();
        }

        _replica.Changes?.Group = committed.Group;
        var nextReply = 0;
        try
        {
            _applier.ApplyBatches(committed, ref nextReply);
        }
        catch (StateDamagedException damage)
        {
            IsolateDamaged(damage.Message);
        }

        if (_logReader.IsReading)
        {
            _held.Add(committed with { Replies = committed.Replies[nextReply..] });
            return;
        }

        foreach (var pending in committed.Replies.AsSpan()[nextReply..])
        {
            // These entries were not applied: the state machine failed earlier, or a skip of an earlier entry is still
            // undecided.
            var reason = _condition.Fault?.Cause.Message ?? _condition.Isolation?.Reason ?? "an earlier entry may be skipped";
            pending.Client.Tell(new StateMachineFailed(pending.Index, reason, RaftOutcome.Unknown));
        }
    }

    private void OnChunksStored(ChunksStored stored)
    {
        // A state on disk is restored in place.
        if (_state.Machine is not IDurableStateMachine && _condition.Fault is null && !_loader.IsLoading)
        {
            _preloader.OnChunksStored(stored);
        }
    }

    private void OnTakeView(TakeView take)
    {
        if (_condition.Fault is not null || _condition.IsUnavailable)
        {
            Context.Parent.Tell(new SnapshotFailed(take.Number, "the state machine has no trusted state"));
            return;
        }

        if (_state.Disk is not null)
        {
            _state.Commit();
            var checkpoint = new ViewTaken(take.Number, _state.Reported.Index, _state.Reported.Term, [], null, View: null);
            Context.Parent.Tell(checkpoint with { Timestamp = _state.Sessions.Timestamp });
            return;
        }

        try
        {
            var view = _state.Trials.TakeView();
            var taken = new ViewTaken(
                take.Number, _state.LastApplied, _state.LastAppliedTerm, SessionBlocks.Write(_state.Sessions),
                _state.Replacement.Write(), view);
            Context.Parent.Tell(taken with { Timestamp = _state.Sessions.Timestamp });
        }
        catch (Exception exception)
        {
            Context.Parent.Tell(
                new SnapshotFailed(take.Number, $"the state machine failed to take a snapshot: {exception.Message}"));
            if (exception is StateDamagedException damage)
            {
                ReportDamage(damage);
            }
        }
    }

    private void OnSendState(SendState send)
    {
        var sender = _senders.Find(send);
        var isNewStream = sender is null && send.Request.Offset == 0 && !send.IsKeepAlive;
        if (isNewStream && _state.Disk is not null && !_condition.IsUnavailable && _durable.TryReachCommitBoundary())
        {
            sender = _senders.Start(send);
        }

        if (sender is null)
        {
            send.Transfer.Tell(new StateStreamEnded(send.Request.Stream));
        }
        else
        {
            sender.Tell(send.Request);
        }
    }

    private void OnReadEnded(Exception? failure)
    {
        // Each component ignores the readers of the others.
        _checks.OnHashEnded(Sender, failure);
        _replayHashes.OnHashEnded(Sender, failure);
        _scrubs.OnScrubEnded(Sender, failure);
        _quarantine.OnQuarantineEnded(Sender, failure);
    }

    /// <summary>Stops the background readers of a state machine that is about to be replaced.</summary>
    private void StopReaders()
    {
        _checks.StopHashing();
        _exports.StopAll();
        _witnesses.StopAll();
        _scrubs.Stop();
    }
}
