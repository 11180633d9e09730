using Akka.Persistence;
using Akka.Persistence.Journal;
using Raft.TestKit.World;

namespace Raft.TestKit.Journal;

/// <summary>
/// The simulation's journal plugin. It implements the Akka.Persistence protocol directly, because AsyncWriteJournal uses
/// tasks, real timers and a real-time circuit breaker. The breaker is emulated: a write that takes longer than 10 s is
/// reported as failed.
/// </summary>
internal sealed class SimulatedJournal : WriteJournalBase
{
    private readonly SimulatedWorld _world = Context.System.Settings.Setup.Get<WorldSetup>().Value.World;
    private readonly JournalDisks _disks = JournalDisks.Of(Context.System);

    protected override bool Receive(object message)
    {
        switch (message)
        {
            case WriteMessages write:
                Write(write);
                return true;
            case ReplayMessages replay:
                Replay(replay);
                return true;
            case DeleteMessagesTo delete:
                Delete(delete);
                return true;
            case QuarantineJournal:
                Quarantine();
                return true;
            default:
                return false;
        }
    }

    private void Write(WriteMessages write)
    {
        var incarnation = _world.IncarnationOf(write.PersistentActor.Path);
        if (!incarnation.IsAlive)
        {
            return;
        }

        var disk = _disks.Of(incarnation);
        var writes = PreparePersistentBatch(write.Messages).ToArray();
        if (writes.Length == 0)
        {
            Respond(incarnation, TimeSpan.Zero, write, static () => null, isRejected: false);
            return;
        }

        var writeOutcome = disk.DrawOutcome();
        if (writeOutcome == SimulatedWriteOutcome.IsRejected)
        {
            Respond(
                incarnation,
                disk.DrawDelay(),
                write,
                static () => new SimulatedFaultException("the disk rejects a write"),
                isRejected: true);
        }
        else if (writeOutcome == SimulatedWriteOutcome.Fails)
        {
            Respond(
                incarnation, disk.DrawDelay(), write, static () => new SimulatedFaultException("a write fails"),
                isRejected: false);
        }
        else
        {
            var events = writes.SelectMany(
                static atomic => (IImmutableList<IPersistentRepresentation>)atomic.Payload).ToImmutableArray();
            var pending = disk.Write(incarnation, events, writeOutcome);
            if (pending.DurableIn > SimulatedDisk.BreakerTimeout)
            {
                Respond(
                    incarnation,
                    SimulatedDisk.BreakerTimeout,
                    write,
                    static () => new SimulatedFaultException("a write takes too long"),
                    isRejected: false);
            }
            else
            {
                Respond(
                    incarnation,
                    pending.DurableIn + disk.DrawDelay(),
                    write,
                    () => pending.IsRefused ? new SimulatedFaultException("the journal holds another event of this number")
                        : writeOutcome == SimulatedWriteOutcome.Succeeds ? null
                        : new SimulatedFaultException("a write fails, says the disk"),
                    isRejected: false);
            }
        }
    }

    private void Respond(Incarnation incarnation, TimeSpan delay, WriteMessages write, Func<Exception?> outcome, bool isRejected)
    {
        var self = Self;
        var node = write.PersistentActor;
        var instance = write.ActorInstanceId;
        _world.Schedule(delay, incarnation, () =>
        {
            var fault = outcome();
            node.Tell(
                fault is null || isRejected
                    ? WriteMessagesSuccessful.Instance
                    : new WriteMessagesFailed(fault, write.Messages.Count()),
                self);
            foreach (var envelope in write.Messages)
            {
                if (envelope is not AtomicWrite atomic)
                {
                    node.Tell(new LoopMessageSuccess(envelope.Payload, instance), envelope.Sender);
                    continue;
                }

                foreach (var persistent in (IImmutableList<IPersistentRepresentation>)atomic.Payload)
                {
                    object response = fault is null ? new WriteMessageSuccess(persistent, instance)
                        : isRejected ? new WriteMessageRejected(persistent, fault, instance)
                        : new WriteMessageFailure(persistent, fault, instance);
                    node.Tell(response, persistent.Sender);
                }
            }
        });
    }

    private void Delete(DeleteMessagesTo delete)
    {
        var incarnation = _world.IncarnationOf(delete.PersistentActor.Path);
        if (!incarnation.IsAlive)
        {
            return;
        }

        var disk = _disks.Of(incarnation);
        var node = delete.PersistentActor;
        var self = Self;
        if (disk.DrawOutcome() == SimulatedWriteOutcome.Succeeds)
        {
            var doneIn = disk.Delete(incarnation, delete.ToSequenceNr) + disk.DrawDelay();
            _world.Schedule(doneIn, incarnation, () => node.Tell(new DeleteMessagesSuccess(delete.ToSequenceNr), self));
        }
        else
        {
            var fault = new SimulatedFaultException("events cannot be deleted");
            _world.Schedule(
                disk.DrawDelay(), incarnation, () => node.Tell(new DeleteMessagesFailure(fault, delete.ToSequenceNr), self));
        }
    }

    private void Quarantine()
    {
        var supervisor = Sender;
        var incarnation = _world.IncarnationOf(supervisor.Path);
        if (!incarnation.IsAlive)
        {
            return;
        }

        var disk = _disks.Of(incarnation);
        _world.Schedule(disk.ReadableIn + disk.DrawDelay(), incarnation, () =>
        {
            if (disk.IsFailing || !disk.IsJournalDamaged)
            {
                supervisor.Tell(new JournalNotQuarantined(disk.IsFailing ? "the disk fails" : "the journal is intact"));
                return;
            }

            disk.QuarantineJournal();
            supervisor.Tell(new JournalQuarantined("quarantine"));
        });
    }

    private void Replay(ReplayMessages replay)
    {
        var incarnation = _world.IncarnationOf(replay.PersistentActor.Path);
        if (!incarnation.IsAlive)
        {
            return;
        }

        var disk = _disks.Of(incarnation);
        var node = replay.PersistentActor;
        _world.Schedule(disk.ReadableIn + disk.DrawDelay(), incarnation, () =>
        {
            if (disk.IsFailing)
            {
                node.Tell(new ReplayMessagesFailure(new SimulatedFaultException("the disk cannot be read")));
                return;
            }

            if (disk.IsJournalDamaged)
            {
                node.Tell(new ReplayMessagesFailure(JournalDamage.Error("a simulated checksum mismatch")));
                return;
            }

            if (replay.ToSequenceNr == long.MaxValue)
            {
                disk.BeginReading();
            }

            foreach (var persistent in disk.Read(replay.PersistenceId, replay.FromSequenceNr, replay.ToSequenceNr, replay.Max))
            {
                foreach (var adapted in AdaptFromJournal(persistent))
                {
                    node.Tell(new ReplayedMessage(adapted), ActorRefs.NoSender);
                }
            }

            node.Tell(new RecoverySuccess(disk.HighestSequenceNr), ActorRefs.NoSender);
        });
    }
}

/// <summary>A fault injected by the simulation. Any other exception in an actor is a bug.</summary>
internal sealed class SimulatedFaultException(string message) : Exception(message)
{
    /// <summary>
    /// Returns whether the simulation caused an exception: either an injected fault, or an Akka.Persistence recovery timeout in a
    /// process that was frozen during replay. The supervisor restarts such a node.
    /// </summary>
    public static bool IsInjected(Exception cause) =>
        cause.GetBaseException() is SimulatedFaultException or RecoveryTimedOutException || JournalDamage.IsCauseOf(cause);
}
