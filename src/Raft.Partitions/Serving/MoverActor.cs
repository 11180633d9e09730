using Akka.Event;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Common.Logging;
using Raft.Actors.StateMachine.Exporting;
using Raft.Partitions.Client;
using Raft.Partitions.Messages;

namespace Raft.Partitions.Serving;

/// <summary>Notifies the <see cref="MoverActor"/> that the partition map has a split or merge in progress.</summary>
internal sealed record ReshapingDue : INoSerializationVerificationNeeded;

/// <summary>
/// Executes splits and merges by moving hash slots in batches: freeze them at the source, copy them to the target, record the
/// decision in the partition map, and deliver it to both partitions. All progress is recorded in the Raft groups, so the
/// actor may crash at any step, and its instances on an old and a new leader may run concurrently. The methods are in the
/// order of a move.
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
        Continue,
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
                    Refresh(Then(Continue));
                }

                break;
            case Step.Continue:
                Continue();
                break;
            case ReplyReceived { Request: Confirming confirming } reply:
                OnConfirmed(confirming, reply.Response);
                break;
            case Pacing pacing:
                Copy(pacing.Move, pacing.Offset, pacing.Length);
                break;
            default:
                base.OnReceive(message);
                break;
        }
    }

    protected override void OnResult(object step, object result) => ((Continuation)step).OnResult(result);

    protected override void OnFailure(object step, string reason) => ((Continuation)step).OnFailure(reason);

    /// <summary>Continues after a request. If it fails, the next notification resumes from the partition map.</summary>
    private Continuation Then(Action next) => Then<object>(_ => next());

    /// <inheritdoc cref="Then(Action)"/>
    private Continuation Then<TResult>(Action<TResult> next) => new(result => next((TResult)result), RetryLater);

    /// <summary>Continues after a request that precedes the decision about a move. If it fails, the move is aborted.</summary>
    private Continuation ThenOrAbort<TResult>(SlotMove move, Action<TResult> next) =>
        new(result => next((TResult)result), reason => Abort(move, reason));

    private void RetryLater(string reason)
    {
        Log.Warning("Failed to advance a split or merge of {Group}; will retry: {Reason}", Name, reason);
        _isBusy = false;
    }

    /// <summary>Takes the next action that the current partition map requires.</summary>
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
                Freeze(move);
                break;
            case { Move: { IsCommitted: { } isCommitted } move }:
                Conclude(move, isCommitted);
                break;
            case { Reshaping: { } reshaping }
                when isLeader && Map.CanMoveSlots(reshaping.From) && Map.CanMoveSlots(reshaping.To):
                Begin(reshaping);
                break;
            default:
                _isBusy = false;
                break;
        }
    }

    // Probe both partitions first: a move that one of them cannot finish would block all others.
    private void Begin(Reshaping reshaping)
    {
        Query(reshaping.From, new ReadMembers(), Then(ProbeTarget));

        void ProbeTarget() => Query(reshaping.To, new ReadMembers(), Then(RecordMove));

        void RecordMove() => Change(new BeginMove(_slotsPerMove), Then(Continue));
    }

    private void Freeze(SlotMove move) => Command(
        move.From, new FreezeSlots(move.Id, move.Slots), ThenOrAbort<StepResult>(move, frozen => OnFrozen(move, frozen)));

    private void OnFrozen(SlotMove move, StepResult frozen)
    {
        if (!frozen.IsDone)
        {
            Abort(move, $"partition {move.From} rejected {nameof(FreezeSlots)}");
            return;
        }

        _uncompacted.Clear();
        _confirming = null;
        Copy(move, 0, length: 0);
    }

    /// <summary>Reads the window at an offset, or a single chunk while the copy's length is unknown (0).</summary>
    private void Copy(SlotMove move, long offset, long length)
    {
        _windowStartedAt = Now;
        var chunkBytes = environment.ChunkBytes;
        var chunksLeft = (length - offset + chunkBytes - 1) / chunkBytes;
        var count = (int)Math.Clamp(Math.Min(chunksLeft, MaxWindowBytes / chunkBytes), 1, MaxWindowChunks);
        var window = new RequestWindow<SlotChunk>(count, ThenOrAbort<SlotChunk[]>(move, chunks => OnChunksRead(move, chunks)));
        for (var position = 0; position < count; position++)
        {
            var read = new ReadSlotChunk(move.Id, offset + (position * chunkBytes), chunkBytes);
            Query(move.From, read, window.At(position));
        }
    }

    private void OnChunksRead(SlotMove move, SlotChunk[] chunks)
    {
        var chunk = chunks[0];
        if (move.Slots.Length > 1 && chunk.Copy.Length > MaxBatchBytes)
        {
            _slotsPerMove = move.Slots.Length / 2;
            Change(new DecideMove(move.Id, false), Then(Continue));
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
            Confirm(_confirming);
        }

        var writing = new Writing(move, chunks[0].Offset, chunks.Sum(static chunk => chunk.Bytes.Length), chunks[0].Copy);
        var window = new RequestWindow<StepResult>(
            chunks.Length, ThenOrAbort<StepResult[]>(move, results => OnChunksInstalled(writing, results)));
        foreach (var (position, chunk) in chunks.Index())
        {
            Command(move.To, new InstallSlotChunk(chunk), window.At(position));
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
            Check(move, writing.Copy);
        }
        else if (taken > writing.Offset && isLarge)
        {
            var pacing = new Pacing(move, taken, writing.Copy.Length, writing.Bytes);
            Ask(move.To, new ClientRequest(new GetStatus()), Then<object>(status => Pace(pacing, status as RaftStatus)));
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

    // Slots that the application cannot restore would stop the target when it concludes the move.
    private void Check(SlotMove move, SlotCopyId copy) =>
        Query(move.To, new CheckSlotCopy(copy), ThenOrAbort<StepResult>(move, result => OnChecked(move, copy, result)));

    private void OnChecked(SlotMove move, SlotCopyId copy, StepResult result)
    {
        if (!result.IsDone)
        {
            Abort(move, "the target no longer has the copy");
            return;
        }

        _confirming!.Copy = copy;
        DecideIfConfirmed(_confirming);
    }

    private void Confirm(Confirming confirming) => Ask(
        confirming.Move.From, new ClientRequest(new WitnessState(SlotImage.FrozenSlots)),
        Then<object>(response => OnWitnessed(confirming, response)));

    private void OnWitnessed(Confirming confirming, object response)
    {
        if (response is not StateWitnessed entry)
        {
            OnConfirmed(confirming, response);
            return;
        }

        Func<string, IActorRef> resolve = address => Groups.Resolve(confirming.Move.From, address);
        var replyTo = new ResponseRef(Self, confirming, ReplyPath);
        Context.ActorOf(Props.Create(() => new ConfirmationActor(entry, default, resolve, replyTo)));
    }

    private void OnConfirmed(Confirming confirming, object result)
    {
        confirming.Result = result;
        DecideIfConfirmed(confirming);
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
            // The check repairs the source's diverged leader, so that the next attempt can succeed.
            Ask(move.From, new ClientRequest(new VerifyReplicas()), Then(() => Abort(move, confirmation.Explain(verdict))));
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
        Change(new DecideMove(move.Id, Commits: true), Then(Continue));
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
        Change(new DecideMove(move.Id, Commits: false), Then(willRetry ? Continue : GiveUp));

        void GiveUp() => Change(new AbandonReshaping(move.Id, error), Then(Continue));
    }

    // Conclude first at the partition that will serve the slots, because clients are waiting for it and the other partition
    // drops its data.
    private void Conclude(SlotMove move, bool isCommitted)
    {
        var command = new ConcludeMove(move.Id, isCommitted);
        var owner = isCommitted ? move.To : move.From;
        var other = isCommitted ? move.From : move.To;
        Deliver(owner, command, () => Deliver(other, command, End));

        void End() => Change(new EndMove(move.Id), Then(Pause));
    }

    private void Deliver(int partition, ConcludeMove command, Action next)
    {
        Command(partition, command, Then<StepResult>(OnDelivered));

        void OnDelivered(StepResult result)
        {
            if (result.IsDone)
            {
                next();
            }
            else
            {
                RetryLater($"partition {partition} rejected {nameof(ConcludeMove)}");
            }
        }
    }

    private void Pause()
    {
        Timers.StartSingleTimer(Step.Continue, Step.Continue, _pause);
        _pause = TimeSpan.Zero;
    }

    /// <summary>The wait before the window at an offset of a large copy is read.</summary>
    private sealed record Pacing(SlotMove Move, long Offset, long Length, int SentBytes) : INoSerializationVerificationNeeded;

    /// <summary>Installs a window of bytes at an offset of a copy.</summary>
    private sealed record Writing(SlotMove Move, long Offset, int Bytes, SlotCopyId Copy);

    /// <summary>Collects the hashes of the frozen slots from the source's replicas, while the slots are copied.</summary>
    private sealed class Confirming(SlotMove move)
    {
        public SlotMove Move => move;

        /// <summary>A <see cref="Confirmation"/> or a <see cref="RaftFailure"/>; null until it has arrived.</summary>
        public object? Result { get; set; }

        /// <summary>The copy that the target has restored; null until it has.</summary>
        public SlotCopyId? Copy { get; set; }
    }
}
