using Raft.Actors.Common.Dispatch;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;
using Raft.Actors.StateMachine.Exporting;
using Raft.Actors.StateMachine.Proposing;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.StateMachine.Sessions;
using Raft.Actors.StateMachine.Verifying;
using Raft.Actors.Storage.Log;

namespace Raft.Actors.StateMachine.Applying;

/// <summary>
/// Applies committed entries in log order and in batches, and responds to their clients. Commands of client sessions are
/// deduplicated.
/// hashicorp/raft: <c>runFSM</c>.
/// </summary>
internal sealed class EntryApplier(
    ReplicaContext replica, StateCondition condition, AppliedState state, TimedCommands timedCommands, ReplicaChecks checks,
    ReplayHashes replayHashes, StateWitnesses witnesses, LogReader reader, TransactionChain chain)
{
    private static readonly Unavailable Outdated = new("the state changed between the command's evaluation and its commit");

    // A command that was admitted just in time must not wait for the slow commands behind it in its batch.
    private static readonly TimeSpan MaxResponseDelay = TimeSpan.FromMilliseconds(100);

    private readonly CommandBatch _batch = new(
        result => replica.Decoder.CaptureResult(result, replica.Codec.MaxBytes),
        index => replica.Busy.OnCommandEnded(index, replica.Clock.HighResMonotonicClock));

    private readonly IRaftReply?[] _responses = new IRaftReply?[replica.Settings.StateMachineMaxBatchSize];

    // The entries of the batch, because the node may evict them from the log at any time.
    private readonly LogEntry?[] _entries = new LogEntry?[replica.Settings.StateMachineMaxBatchSize];

    // The number of the batch's entries that have had their responses.
    private int _responded;

    /// <summary>Applies committed entries, until one fails or has to be read from the journal.</summary>
    public void ApplyBatches(ApplyCommitted committed, ref int nextReply)
    {
        while (state.LastApplied < committed.CommitIndex && condition.Fault is null && condition.Isolation is null)
        {
            _entries[0] = reader.Find(committed.Log, state.LastApplied + 1);
            if (_entries[0] is null)
            {
                reader.Read(committed.Log, state.LastApplied + 1);
                break;
            }

            replayHashes.RecordBeforeFailure(committed);
            var lastIndex = CollectBatch(committed, nextReply);
            replica.Busy.BatchEnd = lastIndex;
            if (condition.Fault is not null || condition.Isolation is not null
                || !TryApply(committed, lastIndex, ref nextReply, out var elapsed))
            {
                break;
            }

            if (lastIndex == state.LastApplied)
            {
                throw new InvalidOperationException($"entry {lastIndex + 1} is waiting for a result that will never be produced");
            }

            // Before the responses, so that a health check that follows a write sees that write.
            state.MeasureUsage();
            var commands = _batch.Count;
            CompleteBatch(committed, lastIndex, ref nextReply);

            // Before the hash, because a state on disk shows only what it has committed.
            state.ScheduleCommit();
            if (replayHashes.TryVerify(committed.Expected, commands) && lastIndex == committed.Expected?.Index)
            {
                state.ReportApplied(lastIndex, committed.Expected.Term);
            }

            replayHashes.RecordIfStopIsOverdue(committed);
            replica.Metrics.RecordApplied(elapsed, commands);
            replica.Busy.Commands.Record(elapsed, commands, replica.Clock.HighResMonotonicClock);

            replica.Metrics.LogTimeOffset = state.Sessions.Timestamp - state.Sessions.Time;
            timedCommands.Schedule();
        }
    }

    public void DiscardBatch()
    {
        _batch.Clear();
        Array.Clear(_responses);
    }

    /// <summary>Responds to the clients of an applied batch, and reports its last index to the node.</summary>
    private void CompleteBatch(ApplyCommitted committed, long lastIndex, ref int nextReply)
    {
        // The application's state machine is not called here, so the clients and the node can continue on this thread.
        using var turn = Turn.Begin();
        Respond(committed, lastIndex, ref nextReply);
        _batch.Clear();
        Array.Clear(_responses, 0, (int)(lastIndex - state.LastApplied));
        Array.Clear(_entries, 0, (int)(lastIndex - state.LastApplied));
        reader.ReleaseUpTo(lastIndex);
        state.AdvanceTo(lastIndex, committed.Log.SlotAt(lastIndex).Term);

        // The report may make the server ready, so it waits for the replay check.
        if (lastIndex != committed.Expected?.Index)
        {
            state.ReportApplied(state.LastApplied, state.LastAppliedTerm);
        }
    }

    /// <summary>Responds to the batch's next entries, up to the first command that has not been applied.</summary>
    private void Respond(ApplyCommitted committed, long lastIndex, ref int nextReply)
    {
        while (state.LastApplied + _responded < lastIndex && (_responses[_responded] is not null || !_batch.Results.IsEmpty))
        {
            var entry = _entries[_responded]!;
            var response = _responses[_responded] ?? Complete(entry, _batch.TakeResult());
            _responded++;
            if (nextReply < committed.Replies.Length && committed.Replies[nextReply].Index == entry.Index)
            {
                committed.Replies[nextReply].Client.Tell(replica.Decoder.DecodeResponse(response, entry));
                nextReply++;
            }
        }
    }

    /// <summary>
    /// Collects the commands of the next batch, and the responses to entries that the state machine does not execute.
    /// </summary>
    /// <returns>The index of the last entry in the batch.</returns>
    private long CollectBatch(ApplyCommitted committed, int nextReply)
    {
        var limit = FindBatchLimit(committed);
        var count = 0;
        while (state.LastApplied + count < limit)
        {
            var entry = count == 0 ? _entries[0] : reader.Find(committed.Log, state.LastApplied + count + 1);
            if (entry is null || (count > 0 && MustStartBatch(entry, committed)))
            {
                break;
            }

            _entries[count] = entry;
            var hasClient = nextReply < committed.Replies.Length && committed.Replies[nextReply].Index == entry.Index;
            PendingReply? client = hasClient ? committed.Replies[nextReply++] : null;
            var isCollected = count == 0
                ? TryCollectFirst(entry, committed, client, out _responses[0])
                : TryCollect(entry, committed, client, out _responses[count]);
            if (!isCollected)
            {
                break;
            }

            count++;
        }

        return state.LastApplied + count;
    }

    /// <summary>Returns the highest index of the next batch. A batch that has failed before is applied entry by entry.</summary>
    private long FindBatchLimit(ApplyCommitted committed)
    {
        var limit = Math.Min(committed.CommitIndex, state.LastApplied + _responses.Length);
        if (committed.Expected is { } expected && state.LastApplied < expected.Index)
        {
            var next = expected.Overruled is { } own && state.LastApplied < own.Index ? own : expected;
            limit = Math.Min(limit, next.Index);
        }

        if (replica.Failed is { } failed && state.LastApplied < failed.Last)
        {
            return Math.Min(limit, Math.Max(state.LastApplied + 1, failed.First - 1));
        }

        return limit;
    }

    /// <summary>
    /// Returns whether an entry reads or changes the state while it is collected, so that all earlier commands must have been
    /// applied.
    /// </summary>
    private bool MustStartBatch(LogEntry entry, ApplyCommitted committed) =>
        committed.IsSkipped(entry)
        || FindEpochCause(entry, committed.Log.SlotAt(entry.Index - 1).Term) is not null
        || (entry.Kind == EntryKind.Configuration && state.Machine is IConfigurationObserver)
        || entry.Kind is EntryKind.CompleteRestore or EntryKind.Witness
        || IntegrityFormat.IsCheckEntry(entry)
        || ClockFormat.IsIn(entry);

    /// <summary>Collects a batch's first entry, after the steps that need all earlier commands to be applied.</summary>
    private bool TryCollectFirst(LogEntry entry, ApplyCommitted committed, PendingReply? client, out IRaftReply? response)
    {
        if (committed.IsSkipped(entry))
        {
            return TrySkip(entry, out response);
        }

        response = null;
        if (FindEpochCause(entry, state.LastAppliedTerm) is { } cause && !TryStartEpoch(entry, cause))
        {
            return false;
        }

        if (entry.Kind == EntryKind.Configuration && !TryNotifyConfiguration(entry))
        {
            return false;
        }

        if (IntegrityFormat.IsCheckEntry(entry) && !checks.TryCheck(entry, committed))
        {
            return false;
        }

        return TryCollect(entry, committed, client, out response);
    }

    /// <summary>
    /// Adds a command to the batch, or executes one of the library's entries and returns its response. Returns false if the entry
    /// has failed, or must wait for the next batch.
    /// </summary>
    private bool TryCollect(LogEntry entry, ApplyCommitted committed, PendingReply? client, out IRaftReply? response)
    {
        if (entry.Kind == EntryKind.Configuration)
        {
            var configuration = ConfigurationCodec.Decode(entry.Data);
            state.SetVersion(configuration.StateMachineVersion);
            state.SetLevel(configuration.Level);
            checks.EndDisputeIfRecovered(entry);
        }

        // Take the views before the entry advances the log time, because that commits an on-disk state.
        response = entry.Kind == EntryKind.Witness ? witnesses.Witness(entry, committed.Journal) : null;
        if (entry.Kind == EntryKind.CompleteRestore)
        {
            // An on-disk state is restored in place, and rolls back to this commit if that fails.
            state.Commit();
            AdvanceLogTime(entry);
            return TryReplace(entry, out response);
        }

        AdvanceLogTime(entry);
        if (entry.Kind == EntryKind.Transaction)
        {
            return TryCollectTransaction(entry, hasClient: client is not null, out response);
        }

        ReadClocks(entry);
        var verdict = Decide(entry);
        if (verdict.Kind == SessionVerdictKind.Apply)
        {
            return TryDecode(entry, client?.Decoded, hasClient: client is not null);
        }

        response ??= verdict.Response;
        return verdict.Kind != SessionVerdictKind.Wait;
    }

    /// <summary>
    /// Adds a transaction to the batch if its handler saw exactly the current state, and its session admits it. Otherwise it
    /// leaves no trace, and its client may retry.
    /// </summary>
    private bool TryCollectTransaction(LogEntry entry, bool hasClient, out IRaftReply? response)
    {
        response = null;
        if (!TryReadLink(entry, out var transaction))
        {
            return false;
        }

        var verdict = DecideTransaction(entry, isNext: transaction?.Predecessor == state.Sessions.Head);
        if (verdict.Kind == SessionVerdictKind.Apply)
        {
            state.Sessions.Head = transaction!.Id;
            Add(entry, new Command(entry.Index, entry.Term, default, transaction, entry.Extensions, entry.Timestamp), hasClient);
        }
        else if (verdict.Kind == SessionVerdictKind.Respond && transaction is not null)
        {
            state.Layer!.Receive(new TransactionRejected(transaction, verdict.Response!));
            chain.Drain();
        }

        response = verdict.Response;
        return verdict.Kind != SessionVerdictKind.Wait;
    }

    private SessionVerdict DecideTransaction(LogEntry entry, bool isNext)
    {
        if (entry.Session is null)
        {
            return isNext ? SessionVerdict.Apply : SessionVerdict.Reply(Outdated);
        }

        return isNext ? state.Sessions.Decide(entry) : state.Sessions.Reject(entry.Session, Outdated);
    }

    private bool TryReadLink(LogEntry entry, out TransactionLink? transaction)
    {
        try
        {
            transaction = state.Layer is null
                ? throw new MalformedMessageException("it is a transaction, but this server has no TypedStateMachine<TState>")
                : LinkFormat.Decode(entry.Data);
            return true;
        }
        catch (MalformedMessageException malformed)
        {
            transaction = null;
            var cause = new PayloadException(malformed.Message, malformed);
            replica.Control.Fail(new StateMachineFault(entry.Index, entry.Term, entry.Index, cause));
            return false;
        }
    }

    private void Add(LogEntry entry, Command command, bool hasClient) => _batch.Add(
        command with
        {
            Version = state.Version,
            Level = state.Level,
            LogTime = state.Sessions.Time,
            RevisionOffset = state.Sessions.RevisionOffset,
        },
        isResultNeeded: hasClient || entry.Session is not null);

    private void AdvanceLogTime(LogEntry entry)
    {
        state.Sessions.Advance(entry);
        state.Replacement.Advance(state.Sessions.Time);
    }

    /// <inheritdoc cref="IClockObserver.OnClocksRead" path="/returns"/>
    private long ReadClocks(LogEntry entry) => ClockFormat.IsIn(entry) && state.Machine is IClockObserver observer
        ? observer.OnClocksRead(state.Sessions.Time, ClockFormat.Decode(entry))
        : 0;

    /// <summary>
    /// Skips an entry. A session's command is recorded as completed, because its client would otherwise resend it and crash
    /// the state machines again. Returns false if the session's earlier commands must be applied first.
    /// </summary>
    private bool TrySkip(LogEntry entry, out IRaftReply? response)
    {
        AdvanceLogTime(entry);
        response = new CommandSkipped(entry.Index);
        if (entry.Kind == EntryKind.CompleteRestore)
        {
            // The client's next attempt would otherwise complete the same upload, and stop the state machines again.
            state.Replacement.Reset();
        }

        if (entry is not { Kind: EntryKind.Command, Session: not null })
        {
            return true;
        }

        var verdict = state.Sessions.Decide(entry);
        if (verdict.Kind == SessionVerdictKind.Apply)
        {
            state.Sessions.CompleteSkipped(entry);
        }

        response = verdict.Response ?? response;
        return verdict.Kind != SessionVerdictKind.Wait;
    }

    /// <summary>
    /// Replaces the state with an uploaded snapshot at the entry's index. Returns false if that fails, which faults this
    /// replica.
    /// </summary>
    private bool TryReplace(LogEntry entry, out IRaftReply? response)
    {
        var backupTime = state.Replacement.LogTime;
        try
        {
            response = state.Replacement.Complete(entry, state.BeginRestore, isInPlace: state.Disk is not null);
            if (response is SnapshotRestored restored && restored.Index == entry.Index)
            {
                state.Sessions.SkipTo(backupTime);
                var step = (CompleteRestore)RestoreFormat.Decode(entry.Kind, entry.Data);
                state.StartEpoch(entry, EpochCause.Restore, step.IsForeign, Math.Min(backupTime, state.Sessions.Time));
                response = restored with { ExpiredKeys = ReadClocks(entry) };
            }

            return true;
        }
        catch (Exception exception)
        {
            response = null;
            replica.Control.Fail(new StateMachineFault(entry.Index, entry.Term, entry.Index, exception));
            return false;
        }
    }

    /// <summary>
    /// Returns whether <c>RecoveryPlan</c> wrote an entry. An elected leader starts its term with a no-op, never with a
    /// configuration.
    /// </summary>
    private static bool IsForcedRecovery(LogEntry entry, long previousTerm) =>
        entry.Kind == EntryKind.Configuration && TermLimits.IsRecoveryBetween(previousTerm, entry.Term);

    /// <summary>Returns why an entry starts an epoch, or null if it starts none. A restore starts its own.</summary>
    private EpochCause? FindEpochCause(LogEntry entry, long previousTerm)
    {
        if (IsForcedRecovery(entry, previousTerm))
        {
            return EpochCause.Recovery;
        }

        // A new group cannot know whether it replaces a lost one. Its first entry has no timestamp, but its first leader's has.
        var startsFirstEpoch = state.Sessions.RevisionOffset == 0 && entry.Timestamp > 0;
        return startsFirstEpoch ? EpochCause.Bootstrap : null;
    }

    private bool TryStartEpoch(LogEntry entry, EpochCause cause)
    {
        try
        {
            state.StartEpoch(entry, cause);
            return true;
        }
        catch (Exception exception)
        {
            replica.Control.Fail(new StateMachineFault(entry.Index, entry.Term, entry.Index, exception));
            return false;
        }
    }

    private bool TryNotifyConfiguration(LogEntry entry)
    {
        try
        {
            (state.Machine as IConfigurationObserver)?.OnConfiguration(entry.Index, ConfigurationCodec.Decode(entry.Data));
            return true;
        }
        catch (Exception exception)
        {
            replica.Control.Fail(new StateMachineFault(entry.Index, entry.Term, entry.Index, exception));
            return false;
        }
    }

    private SessionVerdict Decide(LogEntry entry) => entry switch
    {
        { Kind: EntryKind.Command, Session: null } => SessionVerdict.Apply,
        { Kind: EntryKind.Command or EntryKind.RegisterSession or EntryKind.KeepSessionAlive or EntryKind.CloseSession } =>
            state.Sessions.Decide(entry),
        { Kind: EntryKind.EraseResults } => state.Sessions.Decide(entry),
        { Kind: EntryKind.BeginRestore or EntryKind.RestoreBlock } =>
            SessionVerdict.Reply(
                state.Replacement.ApplyStep(entry, state.Sessions.Time, state.Disk is null ? state.BeginRestore : null)),
        _ => SessionVerdict.Reply(new Applied(entry.Index, entry.Term, null)),
    };

    private IRaftReply Complete(LogEntry entry, object? result)
    {
        if (entry.Session is not null)
        {
            state.Sessions.Complete(entry, result);
        }

        return result is CommandFailed failure ? failure : new Applied(entry.Index, entry.Term, result);
    }

    private bool TryDecode(LogEntry entry, object? decoded, bool hasClient)
    {
        try
        {
            Add(entry, replica.Decoder.DecodeCommand(entry, state.Version, decoded), hasClient);
            return true;
        }
        catch (PayloadException exception)
        {
            replica.Control.Fail(new StateMachineFault(entry.Index, entry.Term, entry.Index, exception));
            return false;
        }
    }

    /// <summary>Applies the batch. Results are sent on the way if they are slow, or large enough to fill gigabytes.</summary>
    private bool TryApply(ApplyCommitted committed, long lastIndex, ref int nextReply, out TimeSpan elapsed)
    {
        _responded = 0;
        elapsed = TimeSpan.Zero;
        while (TryApplyPart(out var part))
        {
            elapsed += part;
            if (_batch.IsApplied)
            {
                return true;
            }

            state.MeasureUsage();
            using var turn = Turn.Begin();
            Respond(committed, lastIndex, ref nextReply);
        }

        return false;
    }

    private bool TryApplyPart(out TimeSpan elapsed)
    {
        var meter = replica.Busy.ApplyTime;
        var serviceTime = meter.Read(replica.Clock.HighResMonotonicClock).Recent;
        var earlierResults = _batch.Results.Length;
        var startedAt = replica.ReadApplyClock();
        var fault = _batch.ApplyTo(state.Machine, maxCommands: 1 + (MaxResponseDelay.Ticks / (serviceTime.Ticks + 1)));
        elapsed = replica.ReadApplyClock() - startedAt;
        meter.Record(elapsed, _batch.Results.Length - earlierResults, replica.Clock.HighResMonotonicClock);
        if (!_batch.Results.IsEmpty)
        {
            state.AddApplyTime(elapsed);
        }

        if (fault is null)
        {
            return true;
        }

        replica.Control.Fail(fault);
        return false;
    }
}
