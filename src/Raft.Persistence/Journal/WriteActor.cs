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
/// Batches writes, sends them to their groups and responds to the persistent actors. Each entity has one write in flight at a
/// time. Whenever a group is below its limit of batches in flight, all its ready writes are sent as one command, so a lone write
/// goes out immediately and concurrent writes share a commit. The actor runs no application code, because it runs on the thread
/// that delivers a response, which must not block.
/// </summary>
internal sealed class WriteActor(EntityGroups groups) : UntypedActor
{
    private readonly EntitySettings _settings = groups.Settings;
    private readonly IncarnationTracker _incarnations = new();
    private readonly ActorPath _name = ResponseRef.GetClientPath(Context.Self, "entities");

    // For each entity with a write in flight, the work queued behind that write; null if there is none.
    private readonly Dictionary<string, Queue<object>?> _entityQueues = [];
    private readonly Dictionary<IActorRef, PendingEntityWrite> _latest = new(ReferenceEqualityComparer.Instance);
    private readonly GroupPipeline[] _pipelines = [.. groups.All.Select(static group => new GroupPipeline(group))];
    private readonly WaitingBytes _waiting = new(groups);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case PendingEntityWrite write:
                OnWrite(write);
                break;
            case Flush flush:
                OnFlush(flush.Pipeline);
                break;
            case ReplyReceived { Request: SentBatch sent } reply:
                sent.Pipeline.AvailableBatches++;
                OnResponse(sent.Writes, reply.Response);
                FlushSoon(sent.Pipeline);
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
        write.GroupIndex = groups.IndexOf(write.Entity);
        _waiting.Add(write.GroupIndex, write.Bytes);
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
            ?? (write.Bytes > 0 && _waiting.ExceedsLimit(write.GroupIndex)
                ? FailureOf(
                    write,
                    $"{_waiting.Of(write.GroupIndex)} bytes are already queued for it ({EntitySettings.Path}.max-waiting-bytes)")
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
        var pipeline = _pipelines[write.GroupIndex];
        pipeline.Ready.Enqueue(write);
        FlushSoon(pipeline);
    }

    private void FlushSoon(GroupPipeline pipeline)
    {
        if (pipeline is { IsFlushDue: false, AvailableBatches: > 0, Ready.Count: > 0 })
        {
            // The flush is queued behind the writes that are already in the mailbox, so they share one command.
            pipeline.IsFlushDue = true;
            Self.Tell(new Flush(pipeline));
        }
    }

    private void OnFlush(GroupPipeline pipeline)
    {
        pipeline.IsFlushDue = false;
        while (pipeline.AvailableBatches > 0 && DequeueBatch(pipeline.Ready) is { Count: > 0 } writes)
        {
            // Use the oldest write's deadline for the batch; newer writes are retried if it passes. Wait at least
            // resend-after, so that writes with slightly different deadlines do not each cause a retry.
            var remaining = writes.Min(static write => write.Arrival) + _settings.WriteTimeout - groups.Now;
            pipeline.AvailableBatches--;
            groups.Metrics.RecordCommand();
            pipeline.Group.Send(
                new AppendEvents([.. writes.Select(static write => write.Chunk)]),
                remaining > _settings.ResendAfter ? remaining : _settings.ResendAfter,
                new ResponseRef(Self, new SentBatch(pipeline, writes), _name));
        }
    }

    private List<PendingEntityWrite> DequeueBatch(Queue<PendingEntityWrite> ready)
    {
        var writes = new List<PendingEntityWrite>();
        var remainingBytes = _settings.MaxWriteBytes;
        var now = groups.Now;
        while (ready.TryPeek(out var write) && write.ChunkSize <= remainingBytes)
        {
            ready.Dequeue();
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
        if (failure is DeadlineExceeded && groups.Now - write.Arrival < _settings.WriteTimeout)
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
        _waiting.Add(write.GroupIndex, -write.Bytes);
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

        groups.Metrics.RecordWrite(groups.Now - write.Arrival);
        write.Respond(failure, Context.Parent, groups.Metrics);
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
            groups.Unstored.Record(write.Actor, write.Entity!, write.After);
        }
        else
        {
            groups.Unstored.Remove(write.Actor);
        }
    }

    private RaftPersistenceException FailureOf(PendingEntityWrite write, string reason) =>
        new(
            $"Group {groups.All[write.GroupIndex].Name} "
                + $"{(write.Outcome == RaftOutcome.NotDone ? "has not" : "may or may not have")} stored "
                + $"the events of '{write.Entity}' after {write.After}: {reason}.",
            write.Outcome);

    /// <summary>
    /// The ready writes of one group, and its remaining budget of batches in flight. Each group has its own, so that an
    /// unavailable group does not block the others.
    /// </summary>
    private sealed class GroupPipeline(EntityClient group)
    {
        public EntityClient Group => group;

        public Queue<PendingEntityWrite> Ready { get; } = new();

        public int AvailableBatches { get; set; } = group.Settings.MaxBatchesInFlight;

        public bool IsFlushDue { get; set; }
    }

    private sealed record Flush(GroupPipeline Pipeline) : INoSerializationVerificationNeeded;

    private sealed record SentBatch(GroupPipeline Pipeline, List<PendingEntityWrite> Writes);
}
