using Akka.Persistence;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Common.Telemetry;
using Raft.Actors.Protocol.Serialization;
using Raft.Actors.StateMachine.Integrity;
using Raft.Actors.StateMachine.Sessions;
using Raft.Actors.Storage.Snapshots;
using Raft.Settings;

namespace Raft.Actors.StateMachine;

/// <summary>
/// Runs the application's state machine: applies committed entries in log order, in batches, and responds to the waiting
/// clients. Commands of client sessions are deduplicated. The actor has its own dispatcher, so that a slow command cannot
/// trigger an election.
/// </summary>
/// <param name="factory">Creates the state machine.</param>
/// <param name="codec">Decodes commands.</param>
/// <param name="settings">The server's settings.</param>
/// <param name="snapshots">The store from which snapshots are restored.</param>
/// <param name="directory">Creates the directory for on-disk state and returns its path.</param>
/// <param name="failed">
/// The entries at which a previous state machine threw, or null. They are applied one at a time to identify the faulty one.
/// </param>
/// <param name="metrics">Records how long each batch takes.</param>
/// <param name="files">Stores the replica's persistent integrity flags and its quarantined state.</param>
/// <param name="fixedBuild">The build and runtime to announce; null for the real ones.</param>
/// <param name="resources">The disk and the memory for manual restores.</param>
/// <param name="space">Limits the disk space of repairs and state transfers.</param>
internal sealed partial class StateMachineActor(
    Func<IStateMachine> factory, PayloadCodec codec, RaftSettings settings, SnapshotSource snapshots, Func<string> directory,
    FailedEntries? failed, ServerMetrics metrics, IReplicaFiles files, string? fixedBuild, RestoreResources resources,
    RepairSpace space)
    : UntypedActor, IWithTimers
{
    private readonly PayloadDecoder _decoder = new(codec);
    private readonly CommandBatch _batch = new(new PayloadDecoder(codec).CaptureResult);
    private readonly IRaftReply?[] _responses = new IRaftReply?[settings.StateMachineMaxBatchSize];
    private IStateMachine _stateMachine = factory();
    private SessionTable _sessions = new(codec);
    private long _lastApplied;
    private long _lastAppliedTerm;
    private int _version;
    private StateMachineFault? _fault;

    // The last entry reported to the node as applied. On-disk state may be ahead of this entry, and even of the node's commit
    // index.
    private (long Index, long Term) _reported;

    /// <inheritdoc />
    public ITimerScheduler Timers { get; set; } = null!;

    private long Revision => _lastApplied + _sessions.RevisionOffset;

    private int SupportedVersion => (_stateMachine as IVersionedStateMachine)?.SupportedVersion ?? 0;

    private string StateMachineName => ServerBuilds.Describe(_stateMachine, settings.StateMachineName).StateMachine;

    protected override void PreStart()
    {
        // Read the integrity flags first. The node takes no part in elections until it receives StateMachineCreated, so by
        // then it has received the flags too.
        ReadMarks();
        OnStateMachineCreated();
        var build = ServerBuilds.Describe(_stateMachine, settings.StateMachineName);
        if (fixedBuild is not null)
        {
            build = build with { Build = fixedBuild, Runtime = fixedBuild };
        }

        Context.Parent.Tell(new StateMachineCreated(build, _stateMachine as IOperatorRule));

        OpenIfDurable();
        if (SupportedVersion is > 0 and var version)
        {
            Context.Parent.Tell(new VersionSupported(version));
        }
    }

    protected override void OnReceive(object message)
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

    private void OnStateMachineCreated()
    {
        metrics.Quota = (_stateMachine as IQuotaReporter)?.Quota is null ? null : QuotaLevel.Unknown;
        if (_stateMachine is IDiskReserveRule rule)
        {
            Context.Parent.Tell(new DiskReserveRuleFound(rule));
        }
    }

    private void PublishQuota() => metrics.Quota = (_stateMachine as IQuotaReporter)?.Quota;

    private void Handle(object message)
    {
        switch (message)
        {
            case ApplyCommitted committed when IsStateUnavailable:
                Defer(committed);
                break;
            case ApplyCommitted committed:
                OnCommitted(committed);
                break;
            case RunQueries request:
                OnQueries(request);
                break;
            case GetSupportedVersion:
                Context.Parent.Tell(new VersionSupported(SupportedVersion));
                break;
            case TakeView take:
                OnTakeView(take);
                break;
            case ExportRequested export:
                OnExportRequest(export);
                break;
            case EraseState erase:
                OnErase(erase);
                break;
            case RestoreState restore:
                OnRestore(restore);
                break;
            case CheckReplacement check:
                OnCheckReplacement(check);
                break;
            case RestoreCheckRequested check:
                OnCheckRestore(check);
                break;
            case PreparationRequested preparation:
                preparation.Client.Tell(StartPreparing(preparation.RestoreId));
                break;
            case Tick.Prepare:
                ContinuePreparing();
                break;
            case LoadSnapshotResult loaded:
                OnChunkLoaded(loaded);
                break;
            case LoadSnapshotFailed failed:
                OnChunkLoadFailed(failed);
                break;
            case Tick.Load:
                LoadNextChunk();
                break;
            case Tick.CommandDue:
                OnCommandDue();
                break;
            case var _ when !OnIntegrityMessage(message):
                OnDiskMessage(message);
                break;
        }
    }

    private void OnCommitted(ApplyCommitted committed)
    {
        _replayEnd ??= committed.Log.LastIndex;
        if (_disk is not null && _fault is null && !TryMatchLog(committed))
        {
            Defer(committed);
            return;
        }

        var nextReply = 0;
        try
        {
            ApplyBatches(committed, ref nextReply);
        }
        catch (StateDamagedException damage)
        {
            IsolateDamaged(damage.Message);
        }

        foreach (var pending in committed.Replies.AsSpan()[nextReply..])
        {
            // These entries were not applied: the state machine failed earlier, or a skip of an earlier entry is still
            // undecided.
            var reason = _fault?.Cause.Message ?? _isolation?.Reason ?? "an earlier entry may be skipped";
            pending.Client.Tell(new StateMachineFailed(pending.Index, reason, Outcome.Unknown));
        }
    }

    private void ApplyBatches(ApplyCommitted committed, ref int nextReply)
    {
        while (_lastApplied < committed.CommitIndex && _fault is null && _isolation is null)
        {
            var lastIndex = CollectBatch(committed, nextReply);
            if (_fault is not null || _isolation is not null || !TryApply(out var elapsed))
            {
                break;
            }

            if (lastIndex == _lastApplied)
            {
                throw new InvalidOperationException($"entry {lastIndex + 1} is waiting for a result that will never be produced");
            }

            // Before the responses, so that a health check that follows a write sees that write.
            PublishQuota();
            var commands = _batch.Results.Length;
            CompleteBatch(committed, lastIndex, ref nextReply);
            ScheduleCommit();
            metrics.RecordApplied(elapsed, commands);
            ScheduleTimedCommand();
        }
    }

    /// <summary>Responds to the clients of an applied batch, and reports its last index to the node.</summary>
    private void CompleteBatch(ApplyCommitted committed, long lastIndex, ref int nextReply)
    {
        // The application's state machine is not called here, so the clients and the node can continue on this thread.
        using var turn = Turn.Begin();
        var nextResult = 0;
        for (var index = _lastApplied + 1; index <= lastIndex; index++)
        {
            var entry = committed.Log[index];
            var response = _responses[index - _lastApplied - 1] ?? Complete(entry, _batch.Results[nextResult++]);
            if (nextReply < committed.Replies.Length && committed.Replies[nextReply].Index == index)
            {
                committed.Replies[nextReply].Client.Tell(_decoder.DecodeResponse(response, entry));
                nextReply++;
            }
        }

        _batch.Clear();
        Array.Clear(_responses, 0, (int)(lastIndex - _lastApplied));
        _lastApplied = lastIndex;
        _lastAppliedTerm = committed.Log[lastIndex].Term;
        ReportApplied(_lastApplied, _lastAppliedTerm);
    }

    /// <summary>
    /// Collects the commands of the next batch, and the responses to entries that the state machine does not execute.
    /// </summary>
    /// <returns>The index of the last entry in the batch.</returns>
    private long CollectBatch(ApplyCommitted committed, int nextReply)
    {
        long lastIndex;
        var end = Math.Min(committed.CommitIndex, _lastApplied + _responses.Length);
        if (failed is not null && _lastApplied < failed.Last)
        {
            end = Math.Min(end, Math.Max(_lastApplied + 1, failed.First - 1));
        }

        for (lastIndex = _lastApplied; lastIndex < end; lastIndex++)
        {
            var entry = committed.Log[lastIndex + 1];
            var hasClient = nextReply < committed.Replies.Length && committed.Replies[nextReply].Index == entry.Index;
            var decoded = hasClient ? committed.Replies[nextReply++].Decoded : null;
            if (committed.IsSkipped(entry))
            {
                if (!TrySkip(entry, out _responses[lastIndex - _lastApplied]))
                {
                    break;
                }

                continue;
            }

            // An epoch starts between two batches, so that all earlier commands have been applied.
            var previousTerm = lastIndex > _lastApplied ? committed.Log[lastIndex].Term : _lastAppliedTerm;
            if (IsForcedRecovery(entry, previousTerm) && (lastIndex > _lastApplied || !TryStartRecoveryEpoch(entry)))
            {
                break;
            }

            if (entry.Kind == EntryKind.Configuration && _stateMachine is IConfigurationObserver observer)
            {
                if (lastIndex > _lastApplied)
                {
                    // End the batch here, so that earlier entries are applied before the observer sees the configuration.
                    break;
                }

                if (!TryNotifyConfiguration(observer, entry))
                {
                    break;
                }
            }

            if (entry.Kind is EntryKind.CompleteRestore or EntryKind.Witness && lastIndex > _lastApplied)
            {
                // End the batch here, so that earlier entries are applied before the state is replaced or viewed.
                break;
            }

            if (IntegrityFormat.IsCheckEntry(entry) && (lastIndex > _lastApplied || !TryCheck(entry, committed)))
            {
                break;
            }

            if (entry.Kind == EntryKind.Configuration)
            {
                _version = ConfigurationCodec.Decode(entry.Data).StateMachineVersion;
                EndDisputeIfRecovered(entry);
            }

            // Take the views before the entry advances the log time, because that commits an on-disk state.
            var witnessed = entry.Kind == EntryKind.Witness ? Witness(entry, committed.Journal) : null;

            _sessions.Advance(entry);
            _replacement.Advance(_sessions.Time);
            if (entry.Kind == EntryKind.CompleteRestore)
            {
                if (!TryReplace(entry, out _responses[0]))
                {
                    break;
                }

                continue;
            }

            var verdict = Decide(entry);
            if (verdict.Kind == SessionVerdictKind.Wait
                || (verdict.Kind == SessionVerdictKind.Apply && !TryDecode(entry, decoded, hasClient)))
            {
                break;
            }

            _responses[lastIndex - _lastApplied] = witnessed ?? verdict.Response;
        }

        return lastIndex;
    }

    /// <summary>
    /// Skips an entry. A session's command is recorded as completed, because its client would otherwise resend it and crash
    /// the state machines again. Returns false if the session's earlier commands must be applied first.
    /// </summary>
    private bool TrySkip(LogEntry entry, out IRaftReply? response)
    {
        _sessions.Advance(entry);
        _replacement.Advance(_sessions.Time);
        response = new CommandSkipped(entry.Index);
        if (entry.Kind == EntryKind.CompleteRestore)
        {
            // The client's next attempt would otherwise complete the same upload, and stop the state machines again.
            _replacement.Reset();
        }

        if (entry is not { Kind: EntryKind.Command, Session: not null })
        {
            return true;
        }

        var verdict = _sessions.Decide(entry);
        if (verdict.Kind == SessionVerdictKind.Apply)
        {
            _sessions.CompleteSkipped(entry);
        }

        response = verdict.Response ?? response;
        return verdict.Kind != SessionVerdictKind.Wait;
    }

    /// <summary>
    /// Returns whether <c>RecoveryPlan</c> wrote an entry. An elected leader starts its term with a no-op, never with a
    /// configuration.
    /// </summary>
    private static bool IsForcedRecovery(LogEntry entry, long previousTerm) =>
        entry.Kind == EntryKind.Configuration && TermLimits.IsRecoveryBetween(previousTerm, entry.Term);

    private bool TryStartRecoveryEpoch(LogEntry entry)
    {
        try
        {
            _sessions.StartEpoch(entry, EpochCause.Recovery).StartIn(_stateMachine);
            return true;
        }
        catch (Exception exception)
        {
            Fault(entry.Index, entry.Term, entry.Index, exception);
            return false;
        }
    }

    private bool TryNotifyConfiguration(IConfigurationObserver observer, LogEntry entry)
    {
        try
        {
            observer.OnConfiguration(entry.Index, ConfigurationCodec.Decode(entry.Data));
            return true;
        }
        catch (Exception exception)
        {
            Fault(entry.Index, entry.Term, entry.Index, exception);
            return false;
        }
    }

    private SessionVerdict Decide(LogEntry entry) => entry switch
    {
        { Kind: EntryKind.Command, Session: null } => SessionVerdict.Apply,
        { Kind: EntryKind.Command or EntryKind.RegisterSession or EntryKind.KeepSessionAlive or EntryKind.CloseSession } =>
            _sessions.Decide(entry),
        { Kind: EntryKind.EraseResults } => _sessions.Decide(entry),
        { Kind: EntryKind.BeginRestore or EntryKind.RestoreBlock } =>
            SessionVerdict.Reply(_replacement.ApplyStep(entry, _sessions.Time)),
        _ => SessionVerdict.Reply(new Applied(entry.Index, entry.Term, null)),
    };

    private IRaftReply Complete(LogEntry entry, object? result)
    {
        if (result is CommandRejected rejected)
        {
            if (entry.Session is not null)
            {
                _sessions.CompleteSkipped(entry);
            }

            return new InvalidRequest(rejected.Reason);
        }

        if (entry.Session is not null)
        {
            _sessions.Complete(entry, result);
        }

        return new Applied(entry.Index, entry.Term, result);
    }

    private bool TryDecode(LogEntry entry, object? decoded, bool hasClient)
    {
        try
        {
            var command = _decoder.DecodeCommand(entry, _version, decoded) with
            {
                LogTime = _sessions.Time,
                RevisionOffset = _sessions.RevisionOffset,
            };
            _batch.Add(command, isResultNeeded: hasClient || entry.Session is not null);
            return true;
        }
        catch (PayloadException exception)
        {
            Fault(entry.Index, entry.Term, entry.Index, exception);
            return false;
        }
    }

    private bool TryApply(out TimeSpan? elapsed)
    {
        var startedAt = metrics.BeginApply();
        var fault = _batch.ApplyTo(_stateMachine);
        elapsed = metrics.EndApply(startedAt);
        if (fault is null)
        {
            return true;
        }

        Fault(fault);
        return false;
    }

    /// <summary>
    /// Records a state machine fault, after which nothing is applied. The node stops, and rebuilds a new state machine from
    /// the log when it restarts.
    /// </summary>
    private void Fault(StateMachineFault fault)
    {
        if (fault.Cause is StateDamagedException damage)
        {
            // Damage is local to this replica. The command is valid, and the other replicas apply it.
            IsolateDamaged(damage.Message);
            return;
        }

        _fault = fault;
        StopReaders();
        Context.Parent.Tell(_fault);
    }

    private void Fault(long index, long term, long lastIndex, Exception cause) =>
        Fault(new StateMachineFault(index, term, lastIndex, cause));

    private void ReportApplied(long index, long term)
    {
        _reported = (index, term);
        var removalCheck = (_stateMachine as IRemovalGuard)?.CreateRemovalCheck();
        Context.Parent.Tell(new AppliedUpTo(index, _replacement.Status) { RemovalCheck = removalCheck });
    }
}
