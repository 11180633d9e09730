using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Raft.Actors.Common.Dispatch;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Journal;

/// <summary>
/// The Akka.Persistence journal plugin. It does not derive from <see cref="AsyncWriteJournal"/>, whose circuit breaker fails
/// all entities after a few have failed, and whose responses wait for those of all other entities. It has no mutable state,
/// so its tasks may run on any thread.
/// </summary>
internal sealed class RaftJournal : WriteJournalBase
{
    private const string WriteDispatcher = "akka.persistence.journal.raft.write-dispatcher";

    private readonly EntityClient _group = RaftPersistence.Get(Context.System).Group;
    private readonly IActorRef _self = Context.Self;
    private readonly IActorRef _writes;
    private readonly EntityPayloadSerializer _payloads;
    private readonly Func<IPersistentRepresentation, EventData> _encode;
    private readonly EventStream? _eventStream;
    private readonly string? _queueProblem;

    public RaftJournal(Config config)
    {
        var system = Context.System;
        _payloads = new EntityPayloadSerializer(system, config, _group.Metrics);
        _queueProblem = AkkaTimeouts.FindQueueProblem(system.Settings.Config, _group.Settings);
        AdapterBindings.Check(config);
        var adapters = Akka.Persistence.Persistence.Instance.Apply(system).AdaptersFor(Self.Path.Name);
        _encode = written =>
        {
            var adapted = AdaptToJournal(written);
            AdapterBindings.CheckConversion(adapters, written.Payload, adapted.Payload, adapted.Manifest);
            return _payloads.Write(adapted, system.Scheduler.Now.UtcTicks);
        };
        _writes = Context.ActorOf(
            Props.Create<WriteActor>(_group).WithDeploy(Deploy.Local).WithDispatcher(WriteDispatcher), "writes");
        Context.ActorOf(Props.Create<EpochWatcher>(_group).WithDeploy(Deploy.Local), "epochs");
        _eventStream = system.Settings.Config.GetBoolean("akka.persistence.publish-plugin-commands") ? system.EventStream : null;
    }

    protected override bool Receive(object message)
    {
        switch (message)
        {
            case WriteMessages write:
                Submit(new PendingEntityWrite(write, _encode, _group.Settings.MaxWriteBytes, _group.Now)
                {
                    Epoch = _group.Epochs.Of(write.PersistentActor),
                });
                return true;
            case ReplayMessages replay:
                _ = RecoverAsync(replay);
                return true;
            case DeleteMessagesTo delete:
                _ = DeleteAsync(delete);
                return true;
            case CheckJournalHealth check:
                _group.CheckAsync(check.CancellationToken)
                    .PipeTo(Sender, Self, static health => new JournalHealthCheckResponse(health));
                return true;
            default:
                return false;
        }
    }

    /// <summary>
    /// Passes a serialized write on. If no other is waiting, this thread carries it to the leader's log; otherwise a worker
    /// batches the writes while this thread serializes the next.
    /// </summary>
    private void Submit(PendingEntityWrite write)
    {
        using var turn = Context is ICell { HasMessages: false } ? Turn.Begin() : null;
        _writes.Tell(write);
    }

    private Task AwaitWritesAsync(string entity)
    {
        if (EntityLimits.ProblemOfEntity(entity) is { } problem)
        {
            throw new RaftPersistenceException($"The group cannot store this entity: {problem}.");
        }

        var completion = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _writes.Tell(new AwaitWrites(entity, completion), _self);
        return completion.Task;
    }

    private async Task RecoverAsync(ReplayMessages replay)
    {
        var actor = replay.PersistentActor;
        var startedAt = _group.Now;
        try
        {
            UnsafeEntities.Check(actor, _queueProblem);

            // Wait for the previous incarnation's writes. If one were applied after the read, the group would refuse the new
            // incarnation's first write.
            await AwaitWritesAsync(replay.PersistenceId).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            var (highest, epoch) = await ReplayAsync(replay).ConfigureAwait(false);
            _group.Epochs.RecordReplay(actor, epoch);
            _writes.Tell(new Recovered(actor, replay.PersistenceId, replay.FromSequenceNr - 1, highest), _self);
            _group.Unstored.Remove(actor);
            _group.Metrics.RecordRecovery(_group.Now - startedAt);
            actor.Tell(new RecoverySuccess(highest), _self);
            _eventStream?.Publish(replay);
        }
        catch (Exception failure)
        {
            _group.Metrics.RecordFailure("recovery");
            actor.Tell(new ReplayMessagesFailure(failure), _self);
        }
    }

    /// <summary>
    /// Replays events, and returns the highest sequence number and the epoch as of the first page. If another incarnation writes
    /// after that, the group refuses this actor's writes.
    /// </summary>
    private async Task<(long Highest, long Epoch)> ReplayAsync(ReplayMessages replay)
    {
        var read = new ReadHistory(
            replay.PersistenceId, replay.FromSequenceNr, replay.ToSequenceNr, replay.Max, _group.Settings.PageBytes);
        var load = _group.Loaded.Take(replay.PersistentActor);
        var (page, epoch) = await _group.ImportGate.ReadAsync(read.Entity, () => _group.ReadWithEpochAsync<HistoryPage>(read))
            .ConfigureAwait(false);
        if (load is not null && load.Epoch != epoch)
        {
            throw RewoundDuringRecovery(read);
        }

        if (await HasMissedSnapshotAsync(read, load, page).ConfigureAwait(false))
        {
            throw DeletedDuringRecovery(read, page);
        }

        var highest = page.Highest;
        while (true)
        {
            foreach (var adapted in page.Events.SelectMany(stored => AdaptFromJournal(_payloads.Read(stored))))
            {
                replay.PersistentActor.Tell(new ReplayedMessage(adapted), ActorRefs.NoSender);
            }

            if (!page.HasMore)
            {
                return (highest, epoch);
            }

            read = read with
            {
                From = page.Events[^1].Data.Number + 1,
                To = Math.Min(read.To, highest),
                MaxCount = read.MaxCount - page.Events.Length,
            };
            (page, var pageEpoch) = await _group.ReadWithEpochAsync<HistoryPage>(read).ConfigureAwait(false);
            if (pageEpoch != epoch)
            {
                throw RewoundDuringRecovery(read);
            }

            if (page.DeletedTo >= read.From)
            {
                throw DeletedDuringRecovery(read, page);
            }
        }
    }

    /// <summary>
    /// Whether another incarnation saved a newer snapshot, and deleted the first events to replay, after this actor loaded
    /// its snapshot. The actor would then continue with the correct sequence number but a wrong state. A gap alone is not an
    /// error, because entities may delete events without a snapshot.
    /// </summary>
    private async Task<bool> HasMissedSnapshotAsync(ReadHistory read, SnapshotLoad? load, HistoryPage first) =>
        load is { Newer: var newer } && newer.Entity == read.Entity && first.DeletedTo >= read.From
        && await _group.ReadAsync<EntityResult>(newer).ConfigureAwait(false) is SnapshotPart;

    private static RaftPersistenceException RewoundDuringRecovery(ReadHistory read) =>
        new($"The group of '{read.Entity}' was restored, recovered or replaced while the actor recovered. Restart the actor.");

    private static RaftPersistenceException DeletedDuringRecovery(ReadHistory read, HistoryPage page) =>
        new($"The events of '{read.Entity}' up to {page.DeletedTo} were deleted during its recovery. Restart the actor.");

    private async Task DeleteAsync(DeleteMessagesTo delete)
    {
        var entity = delete.PersistenceId;
        var deadline = _group.Now + _group.Settings.WriteTimeout;
        var epoch = _group.Epochs.Of(delete.PersistentActor);
        try
        {
            await AwaitWritesAsync(entity).ConfigureAwait(false);

            // Cap the deletion at the highest stored sequence number. Otherwise a delayed duplicate could delete events that
            // are written later.
            var (state, current) = await _group.ReadWithEpochAsync<EntityState>(new ReadEntity(entity), deadline)
                .ConfigureAwait(false);
            var to = Math.Min(delete.ToSequenceNr, state.Highest);

            // An outdated actor must learn that, also if the restored history has nothing to delete.
            if (to > state.DeletedTo || (epoch != EntityEpoch.Any && epoch != current))
            {
                var command = new DeleteEvents(entity, to) { Epoch = epoch };
                await _group.ApplyAsync<EntityState>(command, deadline).ConfigureAwait(false);
            }

            delete.PersistentActor.Tell(new DeleteMessagesSuccess(delete.ToSequenceNr), _self);
            _eventStream?.Publish(delete);
        }
        catch (RaftPersistenceException failure)
        {
            _group.Metrics.RecordFailure("deletion");
            delete.PersistentActor.Tell(new DeleteMessagesFailure(failure, delete.ToSequenceNr), _self);
        }
    }
}
