using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;

namespace Raft.Persistence.SnapshotStore;

/// <summary>
/// The Akka.Persistence snapshot store plugin. It executes each entity's requests in order. It does not derive from Akka's
/// base class, which shares one circuit breaker among all entities and, after a failed save, deletes the snapshot with the
/// same sequence number.
/// </summary>
internal sealed class RaftSnapshotStore : UntypedActor
{
    private readonly EntityClient _group = RaftPersistence.Get(Context.System).Group;
    private readonly bool _publishes = Context.System.Settings.Config.GetBoolean("akka.persistence.publish-plugin-commands");
    private readonly EntityPayloadSerializer _payloads;

    // One queue per entity. The request at the head of each queue is in progress.
    private readonly Dictionary<string, Queue<Work>> _queues = [];
    private long _waitingBytes;

    public RaftSnapshotStore(Config config) => _payloads = new EntityPayloadSerializer(Context.System, config, _group.Metrics);

    private TimeSpan Deadline => _group.Now + _group.Settings.WriteTimeout;

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case LoadSnapshot load:
                OnLoad(load, Sender);
                break;
            case SaveSnapshot save:
                OnSave(save);
                break;
            case DeleteSnapshot { Metadata: var metadata }:
                var latest = metadata.Timestamp == DateTime.MinValue ? long.MaxValue : TicksOf(metadata.Timestamp);
                OnDelete(
                    message, metadata.PersistenceId, new SnapshotRange(metadata.SequenceNr, metadata.SequenceNr, 0, latest),
                    new DeleteSnapshotSuccess(metadata), cause => new DeleteSnapshotFailure(metadata, cause));
                break;
            case DeleteSnapshots { Criteria: var criteria } delete:
                OnDelete(
                    message, delete.PersistenceId, RangeOf(criteria, long.MaxValue),
                    new DeleteSnapshotsSuccess(criteria), cause => new DeleteSnapshotsFailure(criteria, cause));
                break;
            case WorkCompleted completed:
                OnWorkCompleted(completed.Work, completed.Response);
                break;
            case CheckSnapshotStoreHealth check:
                _group.CheckAsync(check.CancellationToken)
                    .PipeTo(Sender, Self, static health => new SnapshotStoreHealthCheckResponse(health));
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private static long TicksOf(DateTime time) => (time.Kind == DateTimeKind.Local ? time.ToUniversalTime() : time).Ticks;

    private static SnapshotRange RangeOf(SnapshotSelectionCriteria criteria, long to) => new(
        criteria.MinSequenceNr,
        Math.Min(criteria.MaxSequenceNr, to),
        TicksOf(criteria.MinTimestamp ?? DateTime.MinValue),
        TicksOf(criteria.MaxTimeStamp));

    private void OnSave(SaveSnapshot save)
    {
        var entity = save.Metadata.PersistenceId;
        var number = save.Metadata.SequenceNr;
        var deadline = Deadline;
        var snapshots = new SnapshotClient(_group, _group.Epochs.Of(Sender));
        var time = save.Metadata.Timestamp == default ? Context.System.Scheduler.Now.UtcDateTime : save.Metadata.Timestamp;
        try
        {
            if (_group.Unstored.IsUnstored(Sender, entity, number))
            {
                throw new RaftPersistenceException(
                    $"The snapshot of '{entity}' has the sequence number {number} of an event that was not stored, so it "
                    + "could hide another incarnation's event. Save it after the next stored event.");
            }

            // Serialize now rather than when the request is dequeued, because many actors pass a state object that they keep
            // mutating.
            var (serializer, manifest, bytes) = _payloads.Write(save.Snapshot);
            if (_waitingBytes + bytes.Length > _group.Settings.MaxWaitingBytes)
            {
                throw new RaftPersistenceException(
                    $"The snapshot of '{entity}' has {bytes.Length} bytes, "
                        + $"and {_waitingBytes} bytes are already queued; "
                        + $"{EntitySettings.Path}.max-waiting-bytes allows {_group.Settings.MaxWaitingBytes}.");
            }

            Enqueue(new Work(entity, Sender, SaveAsync, Failure) { Bytes = bytes.Length });

            async Task<object> SaveAsync()
            {
                var header = new SnapshotHeader(number, TicksOf(time), serializer, manifest, 1);
                await snapshots.SaveAsync(entity, header, bytes, deadline).ConfigureAwait(false);
                return new SaveSnapshotSuccess(new SnapshotMetadata(entity, number, time));
            }
        }
        catch (Exception failure)
        {
            Enqueue(new Work(entity, Sender, () => Task.FromException<object>(failure), Failure));
        }

        object Failure(Exception cause) => new SaveSnapshotFailure(new SnapshotMetadata(entity, number, time), cause);
    }

    private void OnDelete(object request, string entity, SnapshotRange range, object success, Func<Exception, object> failure)
    {
        var deadline = Deadline;
        var snapshots = new SnapshotClient(_group, _group.Epochs.Of(Sender));
        var eventStream = _publishes ? Context.System.EventStream : null;
        Enqueue(new Work(entity, Sender, DeleteAsync, failure));

        async Task<object> DeleteAsync()
        {
            await snapshots.DeleteAsync(entity, range, deadline).ConfigureAwait(false);
            eventStream?.Publish(request);
            return success;
        }
    }

    private void OnLoad(LoadSnapshot load, IActorRef actor)
    {
        _group.Epochs.RecordLoad(actor);
        if (load.Criteria.Equals(SnapshotSelectionCriteria.None))
        {
            actor.Tell(new LoadSnapshotResult(null, load.ToSequenceNr));
            return;
        }

        var range = RangeOf(load.Criteria, load.ToSequenceNr);
        Enqueue(new Work(load.PersistenceId, actor, LoadAndRecordAsync, static cause => new LoadSnapshotFailed(cause)));

        async Task<object> LoadAndRecordAsync()
        {
            var entity = load.PersistenceId;
            var (stored, epoch) = await _group.ImportGate
                .ReadAsync(entity, () => new SnapshotClient(_group).LoadWithEpochAsync(entity, range)).ConfigureAwait(false);
            var snapshot = stored is var (header, bytes) ? Deserialize(entity, header, bytes) : null;
            var newer = range with { MinNumber = (snapshot?.Metadata.SequenceNr + 1) ?? range.MinNumber };
            _group.Loaded.Record(actor, new SnapshotLoad(new FindSnapshot(entity, newer), epoch));
            return new LoadSnapshotResult(snapshot, load.ToSequenceNr);
        }
    }

    private SelectedSnapshot Deserialize(string entity, SnapshotHeader header, byte[] bytes) => new(
        new SnapshotMetadata(entity, header.Number, new DateTime(header.Timestamp, DateTimeKind.Utc)),
        _payloads.Read(header.Serializer, header.Manifest, bytes));

    private void Enqueue(Work work)
    {
        _waitingBytes += work.Bytes;
        if (!_queues.TryGetValue(work.Entity, out var queue))
        {
            _queues[work.Entity] = queue = new Queue<Work>(1);
            _ = RunAsync(work, Self);
        }

        queue.Enqueue(work);
    }

    private void OnWorkCompleted(Work work, object response)
    {
        _waitingBytes -= work.Bytes;
        work.ReplyTo.Tell(response);
        var queue = _queues[work.Entity];
        queue.Dequeue();
        if (queue.TryPeek(out var next))
        {
            _ = RunAsync(next, Self);
        }
        else
        {
            _queues.Remove(work.Entity);
        }
    }

    private async Task RunAsync(Work work, IActorRef self)
    {
        try
        {
            self.Tell(new WorkCompleted(work, await work.Run().ConfigureAwait(false)), self);
        }
        catch (Exception failure)
        {
            _group.Metrics.RecordFailure("snapshot");
            self.Tell(new WorkCompleted(work, work.Failure(failure)), self);
        }
    }

    private sealed record Work(string Entity, IActorRef ReplyTo, Func<Task<object>> Run, Func<Exception, object> Failure)
    {
        public int Bytes { get; init; }
    }

    private sealed record WorkCompleted(Work Work, object Response) : INoSerializationVerificationNeeded;
}
