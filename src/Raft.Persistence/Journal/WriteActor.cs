using Akka.Actor;
using Raft.Actors.Common.Dispatch;
using Raft.Messages;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Journal;

/// <summary>A barrier whose task completes when all earlier writes of an entity have finished.</summary>
internal sealed record AwaitWrites(string Entity, TaskCompletionSource Completion) : INoSerializationVerificationNeeded;

/// <summary>
/// Reports that an actor has recovered. <c>SnapshotNumber</c> is the sequence number of the snapshot that it started from, or
/// 0.
/// </summary>
internal sealed record Recovered(IActorRef Actor, string Entity, long SnapshotNumber, long Highest)
    : INoSerializationVerificationNeeded;

/// <summary>
/// Batches writes, sends them to the group and responds to the persistent actors. Each entity has one write in flight at a
/// time. Whenever the actor is below its limit of batches in flight, all ready writes are sent as one command, so a lone write
/// goes out immediately and concurrent writes share a commit. The actor runs no application code, because it runs on the thread
/// that delivers a response, which must not block.
/// </summary>
internal sealed class WriteActor(EntityClient group) : UntypedActor
{
    private readonly EntitySettings _settings = group.Settings;
    private readonly IncarnationTracker _incarnations = new();
    private readonly ActorPath _name = ResponseRef.GetClientPath(Context.Self, "entities");

    // For each entity with a write in flight, the work queued behind that write; null if there is none.
    private readonly Dictionary<string, Queue<object>?> _entityQueues = [];
    private readonly Dictionary<IActorRef, PendingEntityWrite> _latest = new(ReferenceEqualityComparer.Instance);
    private readonly Queue<PendingEntityWrite> _ready = new();
    private int _availableBatches = group.Settings.MaxBatchesInFlight;
    private bool _isFlushDue;
    private long _waitingBytes;

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case PendingEntityWrite write:
                OnWrite(write);
                break;
            case Flush:
                OnFlush();
                break;
            case ReplyReceived { Request: SentBatch sent } reply:
                _availableBatches++;
                OnResponse(sent.Writes, reply.Response);
                FlushSoon();
                break;
            case AwaitWrites wait:
                StartOrEnqueue(wait.Entity, wait);
                break;
            case Recovered recovered:
                _incarnations.RecordSequenceNumber(
                    recovered.Actor, recovered.Entity, recovered.SnapshotNumber, recovered.Highest);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void OnWrite(PendingEntityWrite write)
    {
        // A request without events (only DeferAsync handlers) is queued under its actor's persistence ID, so that it cannot
        // overtake the actor's earlier events.
        write.Entity ??= _latest.GetValueOrDefault(write.Actor)?.Entity ?? string.Empty;
        _latest[write.Actor] = write;
        _waitingBytes += write.Bytes;
        StartOrEnqueue(write.Entity, write);
    }

    private void StartOrEnqueue(string entity, object work)
    {
        if (_entityQueues.ContainsKey(entity))
        {
            (_entityQueues[entity] ??= new Queue<object>()).Enqueue(work);
        }
        else if (TryStart(work))
        {
            _entityQueues.Add(entity, null);
        }
    }

    /// <summary>Starts a write or barrier. Returns false if it completed immediately.</summary>
    private bool TryStart(object work)
    {
        if (work is not PendingEntityWrite write)
        {
            ((AwaitWrites)work).Completion.SetResult();
            return false;
        }

        write.After = _incarnations.LastStoredNumberOf(write);
        var failure = _incarnations.EarlierFailureOf(write)
            ?? (write.Bytes > 0 && _waitingBytes > _settings.MaxWaitingBytes
                ? FailureOf(write, $"{_waitingBytes} bytes are already queued for it ({EntitySettings.Path}.max-waiting-bytes)")
                : null);
        if (failure is null && write.NextChunk())
        {
            EnqueueReady(write);
            return true;
        }

        Respond(write, failure);
        return false;
    }

    private void EnqueueReady(PendingEntityWrite write)
    {
        _ready.Enqueue(write);
        FlushSoon();
    }

    private void FlushSoon()
    {
        if (!_isFlushDue && _availableBatches > 0 && _ready.Count > 0)
        {
            // The flush is queued behind the writes that are already in the mailbox, so they share one command.
            _isFlushDue = true;
            Self.Tell(new Flush());
        }
    }

    private void OnFlush()
    {
        _isFlushDue = false;
        while (_availableBatches > 0 && DequeueBatch() is { Count: > 0 } writes)
        {
            // Use the oldest write's deadline for the batch; newer writes are retried if it passes. Wait at least
            // resend-after, so that writes with slightly different deadlines do not each cause a retry.
            var remaining = writes.Min(static write => write.Arrival) + _settings.WriteTimeout - group.Now;
            _availableBatches--;
            group.Metrics.RecordCommand();
            group.Send(
                new AppendEvents([.. writes.Select(static write => write.Chunk)]),
                remaining > _settings.ResendAfter ? remaining : _settings.ResendAfter,
                new ResponseRef(Self, new SentBatch(writes), _name));
        }
    }

    private List<PendingEntityWrite> DequeueBatch()
    {
        var writes = new List<PendingEntityWrite>();
        var remainingBytes = _settings.MaxWriteBytes;
        var now = group.Now;
        while (_ready.TryPeek(out var write) && write.ChunkSize <= remainingBytes)
        {
            _ready.Dequeue();
            if (now - write.Arrival >= _settings.WriteTimeout)
            {
                Complete(
                    write, FailureOf(write, $"{EntitySettings.Path}.write-timeout elapsed while waiting for earlier writes"));
                continue;
            }

            writes.Add(write);
            remainingBytes -= write.ChunkSize;
        }

        return writes;
    }

    private void OnResponse(List<PendingEntityWrite> writes, object response)
    {
        if (response is RaftFailure failure)
        {
            writes.ForEach(write => OnFailure(write, failure));
            return;
        }

        EventsAppended appended;
        try
        {
            appended = EntityClient.DecodeResult<EventsAppended>((response as Applied)?.Result);
        }
        catch (RaftPersistenceException unusable)
        {
            writes.ForEach(write => Complete(write, unusable));
            return;
        }

        for (var index = 0; index < writes.Count; index++)
        {
            OnResult(writes[index], appended.Results[index]);
        }
    }

    private void OnFailure(PendingEntityWrite write, RaftFailure failure)
    {
        write.Outcome = failure.Outcome == RaftOutcome.NotDone ? write.Outcome : RaftOutcome.Unknown;
        if (failure is DeadlineExceeded && group.Now - write.Arrival < _settings.WriteTimeout)
        {
            EnqueueReady(write);
        }
        else
        {
            Complete(write, FailureOf(write, failure.Message));
        }
    }

    private void OnResult(PendingEntityWrite write, WriteResult result)
    {
        switch (result.Status)
        {
            case EntityWriteStatus.Stored when write.NextChunk():
                EnqueueReady(write);
                break;
            case EntityWriteStatus.Stored:
                Complete(write, null);
                break;
            case EntityWriteStatus.Invalid:
                Complete(write, FailureOf(write, "its servers consider the write malformed; they may run a different version"));
                break;
            case EntityWriteStatus.Outdated:
                var reason = $"The entity {EntityEpoch.Explain(write.Entity!)}.";
                Complete(write, new RaftPersistenceException(reason, RaftOutcome.Unknown));
                break;
            default:
                // Report a failure and never a rejection. After a rejection, the actor would continue with a stale state.
                var conflict = $"Another incarnation of '{write.Entity}' has written events: the group has them up to "
                    + $"{result.Highest}, but this actor only up to {write.After}. Restart the actor.";
                var isFinal = result.Status == EntityWriteStatus.Refused && result.Highest > write.After;
                var outcome = isFinal ? RaftOutcome.NotDone : RaftOutcome.Unknown;
                Complete(write, new RaftPersistenceException(conflict, outcome) { IsConflict = true });
                break;
        }
    }

    private void Complete(PendingEntityWrite write, RaftPersistenceException? failure)
    {
        Respond(write, failure);
        var queue = _entityQueues[write.Entity!];
        while (queue is not null && queue.TryDequeue(out var next))
        {
            if (TryStart(next))
            {
                return;
            }
        }

        _entityQueues.Remove(write.Entity!);
    }

    private void Respond(PendingEntityWrite write, RaftPersistenceException? failure)
    {
        _waitingBytes -= write.Bytes;
        if (_latest.GetValueOrDefault(write.Actor) == write)
        {
            _latest.Remove(write.Actor);
        }

        TrackUnstored(write);
        if (failure is not null)
        {
            _incarnations.RecordFailure(write, failure);
        }
        else if (write.FirstNumber > 0)
        {
            _incarnations.RecordSequenceNumber(write.Actor, write.Entity!, write.LastNumber, write.After);
        }

        group.Metrics.RecordWrite(group.Now - write.Arrival);
        write.Respond(failure, Context.Parent, group.Metrics);
    }

    private void TrackUnstored(PendingEntityWrite write)
    {
        // Skip a write that has no events, or that follows a failed write, because its last stored sequence number is
        // unreliable.
        if (write.FirstNumber == 0 || _incarnations.EarlierFailureOf(write) is not null)
        {
            return;
        }

        if (write.LastNumber > write.After)
        {
            group.Unstored.Record(write.Actor, write.Entity!, write.After);
        }
        else
        {
            group.Unstored.Remove(write.Actor);
        }
    }

    private RaftPersistenceException FailureOf(PendingEntityWrite write, string reason) =>
        new(
            $"Group {group.Name} "
                + $"{(write.Outcome == RaftOutcome.NotDone ? "has not" : "may or may not have")} stored "
                + $"the events of '{write.Entity}' after {write.After}: {reason}.",
            write.Outcome);

    private sealed record Flush : INoSerializationVerificationNeeded;

    private sealed record SentBatch(List<PendingEntityWrite> Writes);
}
