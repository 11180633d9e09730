using Akka.Event;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Common.Logging;
using Raft.Actors.StateMachine.Integrity;
using Raft.Partitions.Client;
using Raft.Partitions.Messages;

namespace Raft.Partitions.Serving;

/// <summary>Notifies the <see cref="MoverActor"/> that the partition map has a split or merge in progress.</summary>
internal sealed record ReshapingDue : INoSerializationVerificationNeeded;

/// <summary>
/// Executes splits and merges by moving hash slots in batches: freeze them at the source, copy them to the target, record the
/// decision in the partition map, and deliver it to both partitions. All progress is recorded in the Raft groups, so the
/// actor may crash at any step, and its instances on an old and a new leader may run concurrently.
/// </summary>
internal sealed class MoverActor(ServerEnvironment environment) : MapActor(environment.Groups)
{
    private const int MaxFailedMoves = 10;

    // Larger batches are divided, so that small slots are not frozen for as long as a large one takes to copy.
    private const int MaxBatchBytes = 16 * 1024 * 1024;

    // Chunks are read and installed in windows. Writes to the target's other slots wait behind a whole window.
    private const int MaxWindowBytes = 512 * 1024;
    private const int MaxWindowChunks = 16;

    // The windows of a large copy that the target's snapshot does not cover yet, and that therefore fill its log.
    private readonly Queue<(long Index, int Bytes)> _uncompacted = [];
    private Confirming? _confirming;
    private bool _isBusy;

    // The split or merge that the two fields below refer to.
    private (int From, int To) _reshaping;
    private int _failedMoves;

    // Lowered while the next slots are too large to move together.
    private int _slotsPerMove = environment.Settings.SlotsPerMove;
    private TimeSpan _notifiedAt;
    private TimeSpan _windowStartedAt;

    // The delay after a move, to honor the bandwidth limit or to back off after a failure. It never applies while slots are
    // frozen; only a large copy is paced window by window.
    private TimeSpan _pause;

    private enum Step
    {
        /// <summary>Takes the next action that the current partition map requires.</summary>
        Continue,

        /// <summary>Both partitions have responded, so the next batch of slots may move.</summary>
        BeginMove,

        /// <summary>A batch of slots has finished moving; wait before starting the next.</summary>
        Pause,
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ReshapingDue:
                _notifiedAt = Now;
                if (!_isBusy)
                {
                    _isBusy = true;
                    Refresh(Step.Continue);
                }

                break;
            case Step.Continue:
                Continue();
                break;
            case ReplyReceived { Request: Confirming confirming } reply:
                OnResult(confirming, reply.Response);
                break;
            case Pacing pacing:
                Copy(pacing.Move, pacing.Offset, pacing.Length);
                break;
            default:
                base.OnReceive(message);
                break;
        }
    }

    protected override void OnResult(object step, object result)
    {
        switch (step, result)
        {
            case (Step.Continue, _):
                Continue();
                break;
            case (Step.BeginMove, _):
                Change(new BeginMove(_slotsPerMove), Step.Continue);
                break;
            case (ProbingSource probing, _):
                Query(probing.Target, new ReadMembers(), Step.BeginMove);
                break;
            case (AbandonReshaping abandon, _):
                Change(abandon, Step.Continue);
                break;
            case (Step.Pause, _):
                Timers.StartSingleTimer(Step.Continue, Step.Continue, _pause);
                _pause = TimeSpan.Zero;
                break;
            case (Freezing freezing, StepResult { IsDone: false }):
                OnFailure(step, $"partition {freezing.Move.From} rejected {nameof(FreezeSlots)}");
                break;
            case (Freezing freezing, _):
                _uncompacted.Clear();
                _confirming = null;
                Copy(freezing.Move, 0, length: 0);
                break;
            case (InWindow request, _):
                request.Window.Succeed(request.Position, result);
                ContinueIfComplete(request.Window);
                break;
            case (Reading reading, RequestWindow window):
                OnChunksRead(reading.Move, window.GetResults<SlotChunk>());
                break;
            case (Pacing pacing, _):
                Pace(pacing, result as RaftStatus);
                break;
            case (Checking checking, StepResult { IsDone: true }):
                _confirming!.Copy = checking.Copy;
                DecideIfConfirmed(_confirming);
                break;
            case (Confirming confirming, StateWitnessed entry):
                CollectHashes(confirming, entry);
                break;
            case (Confirming confirming, _):
                confirming.Result = result;
                DecideIfConfirmed(confirming);
                break;
            case (Outvoted outvoted, _):
                Abort(outvoted.Move, outvoted.Reason);
                break;
            case (Checking checking, _):
                Abort(checking.Move, "the target no longer has the copy");
                break;
            case (Writing writing, RequestWindow window):
                OnChunksInstalled(writing, window.GetResults<StepResult>());
                break;
            case (Concluding concluding, StepResult { IsDone: false }):
                OnFailure(step, $"partition {concluding.Partition} rejected {nameof(ConcludeMove)}");
                break;
            case (Concluding { Next: { } next } concluding, _):
                Command(next, concluding.Command, concluding with { Partition = next, Next = null });
                break;
            case (Concluding concluding, _):
                Change(new EndMove(concluding.Move.Id), Step.Pause);
                break;
            default:
                throw new InvalidOperationException($"Unexpected result {result} for the mover's step {step}.");
        }
    }

    protected override void OnFailure(object step, string reason)
    {
        if (step is InWindow request)
        {
            request.Window.Fail(reason);
            ContinueIfComplete(request.Window);
        }
        else if (step is Undecided undecided)
        {
            Abort(undecided.Move, reason);
        }
        else
        {
            Log.Warning("Failed to advance a split or merge of {Group}; will retry: {Reason}", Name, reason);
            _isBusy = false;
        }
    }

    private void Continue()
    {
        if (Map.Reshaping is { } current && (current.From, current.To) != _reshaping)
        {
            _reshaping = (current.From, current.To);
            _failedMoves = 0;
            _slotsPerMove = environment.Settings.SlotsPerMove;
        }

        var isLeader = Now - _notifiedAt < 3 * environment.Settings.Interval;
        switch (Map)
        {
            case { Move: { IsCommitted: null } move }:
                Command(move.From, new FreezeSlots(move.Id, move.Slots), new Freezing(move));
                break;
            case { Move: { IsCommitted: { } isCommitted } move }:
                // Conclude first at the partition that will serve the slots, because clients are waiting for it and the other
                // partition drops its data.
                var (owner, other) = isCommitted ? (move.To, move.From) : (move.From, move.To);
                var conclude = new ConcludeMove(move.Id, isCommitted);
                Command(owner, conclude, new Concluding(move, conclude, owner, other));
                break;
            case { Reshaping: { } reshaping }
                when isLeader && Map.CanMoveSlots(reshaping.From) && Map.CanMoveSlots(reshaping.To):
                // Probe both partitions first: a move that one of them cannot finish would block all others.
                Query(reshaping.From, new ReadMembers(), new ProbingSource(reshaping.To));
                break;
            default:
                _isBusy = false;
                break;
        }
    }

    // Wait for all requests even after a failure, so that the mover has only one step in progress.
    private void ContinueIfComplete(RequestWindow window)
    {
        if (window is { IsComplete: true, Failure: { } reason })
        {
            OnFailure(window.Step, reason);
        }
        else if (window.IsComplete)
        {
            OnResult(window.Step, window);
        }
    }

    /// <summary>Reads the window at an offset, or a single chunk while the copy's length is unknown (0).</summary>
    private void Copy(SlotMove move, long offset, long length)
    {
        _windowStartedAt = Now;
        var chunkBytes = environment.ChunkBytes;
        var chunksLeft = (length - offset + chunkBytes - 1) / chunkBytes;
        var count = (int)Math.Clamp(Math.Min(chunksLeft, MaxWindowBytes / chunkBytes), 1, MaxWindowChunks);
        var window = new RequestWindow(new Reading(move), count);
        for (var position = 0; position < count; position++)
        {
            var read = new ReadSlotChunk(move.Id, offset + (position * chunkBytes), chunkBytes);
            Query(move.From, read, new InWindow(window, position));
        }
    }

    private void OnChunksRead(SlotMove move, SlotChunk[] chunks)
    {
        var chunk = chunks[0];
        if (move.Slots.Length > 1 && chunk.Copy.Length > MaxBatchBytes)
        {
            _slotsPerMove = move.Slots.Length / 2;
            Change(new DecideMove(move.Id, false), Step.Continue);
        }
        else if (chunk.Copy.IsPartial)
        {
            Copy(move, chunk.Offset, length: 0);
        }
        else
        {
            // After a leader change at the source, later chunks may belong to another copy.
            Install(move, [.. chunks.TakeWhile(next => next.Copy == chunk.Copy)]);
        }
    }

    private void Install(SlotMove move, SlotChunk[] chunks)
    {
        // Only now is it certain that the batch will not be divided.
        if (_confirming is null)
        {
            _confirming = new Confirming(move);
            Ask(move.From, new ClientRequest(new WitnessState(SlotImage.FrozenSlots)), _confirming);
        }

        var writing = new Writing(move, chunks[0].Offset, chunks.Sum(static chunk => chunk.Bytes.Length), chunks[0].Copy);
        var window = new RequestWindow(writing, chunks.Length);
        foreach (var (position, chunk) in chunks.Index())
        {
            Command(move.To, new InstallSlotChunk(chunk), new InWindow(window, position));
        }
    }

    // Retries can reorder a window. The target ignores a chunk that arrives early, so resume at the length that it reports.
    private void OnChunksInstalled(Writing writing, StepResult[] results)
    {
        var move = writing.Move;
        var isLarge = writing.Copy.Length > MaxBatchBytes;
        var isDone = results.Any(static result => result.IsDone);
        var taken = results.Max(static result => result.Taken);
        _pause += isLarge ? TimeSpan.Zero : TimeToSend(writing.Bytes);
        if (isDone)
        {
            // Slots that the application cannot restore would stop the target when it concludes the move.
            Query(move.To, new CheckSlotCopy(writing.Copy), new Checking(move, writing.Copy));
        }
        else if (taken > writing.Offset && isLarge)
        {
            Ask(move.To, new ClientRequest(new GetStatus()), new Pacing(move, taken, writing.Copy.Length, writing.Bytes));
        }
        else if (taken > writing.Offset)
        {
            Copy(move, taken, writing.Copy.Length);
        }
        else
        {
            Abort(move, "the target rejected the copy, because a leader changed or its state machine has an older version");
        }
    }

    // While the target writes a snapshot, its log would grow by everything that is copied meanwhile. Slow down instead of
    // stopping, so that the copy ends even if the snapshot never does.
    private void Pace(Pacing pacing, RaftStatus? target)
    {
        if (target is not null)
        {
            _uncompacted.Enqueue((target.LastLogIndex, pacing.SentBytes));
            while (_uncompacted.TryPeek(out var oldest) && oldest.Index <= target.Snapshot.Index)
            {
                _uncompacted.Dequeue();
            }
        }

        var isSnapshotDue = _uncompacted.Sum(static window => (long)window.Bytes) > environment.MaxLogBytes / 2;
        var delay = TimeToSend(pacing.SentBytes) - (Now - _windowStartedAt)
            + (isSnapshotDue ? environment.Settings.Interval : TimeSpan.Zero);
        if (delay > TimeSpan.Zero)
        {
            Timers.StartSingleTimer(nameof(Pacing), pacing, delay);
        }
        else
        {
            Copy(pacing.Move, pacing.Offset, pacing.Length);
        }
    }

    private TimeSpan TimeToSend(int bytes) => TimeSpan.FromSeconds((double)bytes / environment.Settings.MaxBytesPerSecond);

    private void CollectHashes(Confirming confirming, StateWitnessed entry)
    {
        Func<string, IActorRef> resolve = address => Groups.Resolve(confirming.Move.From, address);
        var replyTo = new ResponseRef(Self, confirming, ReplyPath);
        Context.ActorOf(Props.Create(() => new ConfirmationActor(entry, default, resolve, replyTo)));
    }

    // A committed move drops the slots on every replica of the source, so the copy must be the majority's state.
    private void DecideIfConfirmed(Confirming confirming)
    {
        if (confirming != _confirming || confirming is not { Copy: { } copy, Result: { } result, Move: var move })
        {
            return;
        }

        if (result is not Confirmation confirmation)
        {
            Abort(move, $"the source failed to confirm the copy: {(result as RaftFailure)?.Message}");
            return;
        }

        var verdict = confirmation.Judge(copy.State);
        if (verdict is CopyVerdict.Confirmed or CopyVerdict.NotHashable)
        {
            Commit(move);
        }
        else if (verdict == CopyVerdict.Outvoted)
        {
            Ask(move.From, new ClientRequest(new VerifyReplicas()), new Outvoted(move, confirmation.Explain(verdict)));
        }
        else
        {
            Abort(move, confirmation.Explain(verdict));
        }
    }

    private void Commit(SlotMove move)
    {
        _failedMoves = 0;
        _slotsPerMove = Math.Min(2 * _slotsPerMove, environment.Settings.SlotsPerMove);
        Change(new DecideMove(move.Id, Commits: true), Step.Continue);
    }

    private void Abort(SlotMove move, string reason)
    {
        var willRetry = _failedMoves + 1 < MaxFailedMoves;
        _failedMoves = willRetry ? _failedMoves + 1 : 0;
        Log.Warning(
            "{Group} failed to copy slots from partition {Source} to {Target}; {Consequence}: {Reason}",
            Name, move.From, move.To, willRetry ? "will retry" : "giving up the split or merge", reason);
        _pause += 5 * environment.Settings.Interval;
        var error = $"failed to move slots from partition {move.From} to {move.To}: {LogText.Sanitize(reason)}";
        Change(new DecideMove(move.Id, Commits: false), willRetry ? Step.Continue : new AbandonReshaping(move.Id, error));
    }

    /// <summary>Starts the consistency check that repairs the source's diverged leader.</summary>
    private sealed record Outvoted(SlotMove Move, string Reason);

    private sealed record ProbingSource(int Target);

    private sealed record InWindow(RequestWindow Window, int Position);

    /// <summary>The wait before the window at an offset of a large copy is read.</summary>
    private sealed record Pacing(SlotMove Move, long Offset, long Length, int SentBytes) : INoSerializationVerificationNeeded;

    /// <summary>
    /// A step of a slot move that precedes the commit or abort decision. If the step fails, the move is aborted.
    /// </summary>
    private abstract record Undecided(SlotMove Move);

    private sealed record Freezing(SlotMove Move) : Undecided(Move);

    private sealed record Reading(SlotMove Move) : Undecided(Move);

    /// <summary>Installs a window of bytes at an offset of a copy.</summary>
    private sealed record Writing(SlotMove Move, long Offset, int Bytes, SlotCopyId Copy) : Undecided(Move);

    private sealed record Checking(SlotMove Move, SlotCopyId Copy) : Undecided(Move);

    /// <summary>Collects the hashes of the frozen slots from the source's replicas, while the slots are copied.</summary>
    private sealed class Confirming(SlotMove move)
    {
        public SlotMove Move => move;

        /// <summary>A <see cref="Confirmation"/> or a <see cref="RaftFailure"/>; null until it has arrived.</summary>
        public object? Result { get; set; }

        /// <summary>The copy that the target has restored; null until it has.</summary>
        public SlotCopyId? Copy { get; set; }
    }

    /// <summary>Delivers a slot move's commit or abort decision to one partition, and then to the next one, if any.</summary>
    private sealed record Concluding(SlotMove Move, ConcludeMove Command, int Partition, int? Next);
}
