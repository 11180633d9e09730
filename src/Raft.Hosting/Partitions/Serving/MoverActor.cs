using System.Buffers.Text;
using Akka.Event;
using Raft.Actors.Client;
using Raft.Actors.Logging;
using Raft.Partitions.Client;
using Raft.Partitions.Messages;
using Raft.Partitions.Model;
using Raft.Partitions.State;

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
    private const int IntervalsAfterRefusedAbandon = 60;

    // Larger batches are divided, so that small slots are not frozen for as long as a large one takes to copy.
    private const int MaxBatchBytes = 16 * 1024 * 1024;

    // The chunks of a large copy that the target's snapshot does not cover yet, and that its log therefore holds in memory.
    private readonly Queue<(long Index, int Bytes)> _uncompacted = [];
    private bool _isBusy;

    // The split or merge that the two fields below refer to.
    private (int From, int To) _reshaping;
    private int _failedMoves;

    // Lowered while the next slots are too large to move together.
    private int _slotsPerMove = environment.Settings.SlotsPerMove;
    private TimeSpan _notifiedAt;

    // The delay after a move, to honor the bandwidth limit or to back off after a failure. It never applies while slots are
    // frozen; only a large copy is paced chunk by chunk.
    private TimeSpan _pause;

    private enum Step
    {
        /// <summary>Takes the next action that the current partition map requires.</summary>
        Continue,

        /// <summary>Both partitions have responded, so the next batch of slots may move.</summary>
        BeginMove,

        /// <summary>A batch of slots has finished moving; wait before starting the next.</summary>
        Pause,

        /// <summary>The partition map has responded to <see cref="AbandonReshaping"/>.</summary>
        Abandoned,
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
            case Pacing pacing:
                Copy(pacing.Move, pacing.Offset);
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
                Change(abandon, Step.Abandoned);
                break;
            case (Step.Abandoned, MapResult abandoned):
                OnAbandoned(abandoned);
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
                Copy(freezing.Move, 0);
                break;
            case (Reading reading, SlotChunk chunk):
                OnChunkRead(reading.Move, chunk);
                break;
            case (Pacing pacing, _):
                Pace(pacing, result as RaftStatus);
                break;
            case (Checking checking, StepResult { IsDone: true }):
                Commit(checking.Move);
                break;
            case (Checking checking, _):
                Abort(checking.Move, "the target no longer has the copy");
                break;
            case (Writing writing, StepResult response):
                OnChunkInstalled(writing.Move, writing.Chunk, response);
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
        if (step is Undecided undecided)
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
            (_reshaping, _failedMoves, _slotsPerMove) = ((current.From, current.To), 0, environment.Settings.SlotsPerMove);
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

    private void Copy(SlotMove move, long offset) => Query(
        move.From, new ReadSlotChunk(move.Id, offset, environment.ChunkBytes) { IsStreamed = move.IsStreamed },
        new Reading(move));

    private void OnChunkRead(SlotMove move, SlotChunk chunk)
    {
        if (move.Slots.Length > 1 && chunk.Copy.Length > MaxBatchBytes)
        {
            _slotsPerMove = move.Slots.Length / 2;
            Change(new DecideMove(move.Id, false), Step.Continue);
        }
        else if (chunk.Copy.IsTooLarge && !move.IsStreamed)
        {
            Abort(
                move,
                $"slot {move.Slots[0]} exceeds {SlotCopyId.MaxLength >> 20} MiB, the limit while a server may run release 0.1",
                canRetry: false);
        }
        else if (chunk.Copy.IsPartial)
        {
            Copy(move, chunk.Offset);
        }
        else
        {
            Command(move.To, new InstallSlotChunk(chunk) { IsStreamed = move.IsStreamed }, new Writing(move, chunk));
        }
    }

    private void OnChunkInstalled(SlotMove move, SlotChunk chunk, StepResult result)
    {
        var isLarge = chunk.Copy.Length > MaxBatchBytes;
        _pause += isLarge ? TimeSpan.Zero : TimeToSend(chunk.Bytes.Length);
        if (result.IsDone && move.IsStreamed)
        {
            // Slots that the application cannot restore would stop the target when it concludes the move.
            Query(move.To, new CheckSlotCopy(move.Id), new Checking(move));
        }
        else if (result.IsDone)
        {
            Commit(move);
        }
        else if (result.Taken > chunk.Offset && isLarge)
        {
            Ask(move.To, new ClientRequest(new GetStatus()), new Pacing(move, result.Taken));
        }
        else if (result.Taken > chunk.Offset)
        {
            Copy(move, result.Taken);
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
            _uncompacted.Enqueue((target.LastLogIndex, Base64.GetMaxEncodedToUtf8Length(environment.ChunkBytes)));
            while (_uncompacted.TryPeek(out var oldest) && oldest.Index <= target.Snapshot.Index)
            {
                _uncompacted.Dequeue();
            }
        }

        var isSnapshotDue = _uncompacted.Sum(static chunk => (long)chunk.Bytes) > environment.SnapshotThresholdBytes;
        Timers.StartSingleTimer(
            nameof(Pacing), pacing, isSnapshotDue ? environment.Settings.Interval : TimeToSend(environment.ChunkBytes));
    }

    private TimeSpan TimeToSend(int bytes) => TimeSpan.FromSeconds((double)bytes / environment.Settings.MaxBytesPerSecond);

    private void Commit(SlotMove move)
    {
        (_failedMoves, _slotsPerMove) = (0, Math.Min(2 * _slotsPerMove, environment.Settings.SlotsPerMove));
        Change(new DecideMove(move.Id, Commits: true), Step.Continue);
    }

    private void Abort(SlotMove move, string reason, bool canRetry = true)
    {
        var willRetry = canRetry && _failedMoves + 1 < MaxFailedMoves;
        _failedMoves = willRetry ? _failedMoves + 1 : 0;
        Log.Warning(
            "{Group} failed to copy slots from partition {Source} to {Target}; {Consequence}: {Reason}",
            Name, move.From, move.To, willRetry ? "will retry" : "giving up the split or merge", reason);
        _pause += 5 * environment.Settings.Interval;
        var error = $"failed to move slots from partition {move.From} to {move.To}: {LogText.Sanitize(reason)}";
        Change(new DecideMove(move.Id, Commits: false), willRetry ? Step.Continue : new AbandonReshaping(move.Id, error));
    }

    private void OnAbandoned(MapResult result)
    {
        if (result.Refusal == MapRules.NotAMapCommand)
        {
            Log.Warning(
                "{Group} cannot give up the split or merge until all its servers are upgraded; will retry. To end it now, run "
                    + "'raftctl partitions cancel'",
                Name);
            _pause += IntervalsAfterRefusedAbandon * environment.Settings.Interval;
        }

        Continue();
    }

    private sealed record ProbingSource(int Target);

    /// <summary>The wait before the chunk at an offset of a large copy is read.</summary>
    private sealed record Pacing(SlotMove Move, long Offset) : INoSerializationVerificationNeeded;

    /// <summary>
    /// A step of a slot move that precedes the commit or abort decision. If the step fails, the move is aborted.
    /// </summary>
    private abstract record Undecided(SlotMove Move);

    private sealed record Freezing(SlotMove Move) : Undecided(Move);

    private sealed record Reading(SlotMove Move) : Undecided(Move);

    private sealed record Writing(SlotMove Move, SlotChunk Chunk) : Undecided(Move);

    private sealed record Checking(SlotMove Move) : Undecided(Move);

    /// <summary>Delivers a slot move's commit or abort decision to one partition, and then to the next one, if any.</summary>
    private sealed record Concluding(SlotMove Move, ConcludeMove Command, int Partition, int? Next);
}
