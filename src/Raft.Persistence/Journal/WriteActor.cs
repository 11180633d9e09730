using Akka.Actor;
using Raft.Actors.Dispatch;
using Raft.Actors.Protocol;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Journal;

/// <summary>A barrier whose task completes when all earlier writes of an entity have finished.</summary>
internal sealed record AwaitWrites(string Entity, TaskCompletionSource Answered) : INoSerializationVerificationNeeded;

/// <summary>
/// Reports that an actor has recovered. <c>SnapshotNumber</c> is the sequence number of the snapshot that it started from, or
/// 0.
/// </summary>
internal sealed record Recovered(IActorRef Actor, string Entity, long Counted, long Highest) : INoSerializationVerificationNeeded;

/// <summary>
/// Batches writes, sends them to their groups and responds to the persistent actors. Each entity has one write in flight at a
/// time. Whenever a group is below its limit of batches in flight, all its ready writes are sent as one command, so a lone
/// write goes out immediately and concurrent writes share a commit. The actor runs no application code, because a response
/// may run it on one of the server's threads.
/// </summary>
internal sealed class WriteActor(EntityGroups groups) : UntypedActor
{
    private readonly EntitySettings _settings = groups.Settings;
    private readonly Incarnations _incarnations = new();
    private readonly ActorPath _name = AnswerRef.NameClient(Context.Self, "entities");

    // For each entity with a write in flight, the work queued behind that write; null if there is none.
    private readonly Dictionary<string, Queue<object>?> _lines = [];
    private readonly Dictionary<IActorRef, OpenWrite> _latest = new(ReferenceEqualityComparer.Instance);
    private readonly Lanes[] _lanes = [.. groups.All.Select(static group => new Lanes(group))];
    private readonly WaitingBytes _waiting = new(groups);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case OpenWrite write:
                OnWrite(write);
                break;
            case Flush flush:
                OnFlush(flush.Lanes);
                break;
            case Answered { Question: Sent sent } answered:
                sent.Lanes.Free++;
                OnAnswered(sent.Writes, answered.Answer);
                FlushSoon(sent.Lanes);
                break;
            case AwaitWrites wait:
                Join(wait.Entity, wait);
                break;
            case Recovered recovered:
                _incarnations.Note(recovered.Actor, recovered.Entity, recovered.Counted, recovered.Highest);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void OnWrite(OpenWrite write)
    {
        // Queue deferred handlers under their actor's entity, so that they cannot overtake its events.
        write.Entity ??= _latest.GetValueOrDefault(write.Actor)?.Entity ?? string.Empty;
        _latest[write.Actor] = write;
        write.Place = groups.PlaceOf(write.Entity);
        _waiting.Add(write.Place, write.Bytes);
        Join(write.Entity, write);
    }

    private void Join(string entity, object work)
    {
        if (_lines.ContainsKey(entity))
        {
            (_lines[entity] ??= new Queue<object>()).Enqueue(work);
        }
        else if (Begin(work))
        {
            _lines.Add(entity, null);
        }
    }

    /// <summary>Starts a write or barrier. Returns false if it completed immediately.</summary>
    private bool Begin(object work)
    {
        if (work is not OpenWrite write)
        {
            ((AwaitWrites)work).Answered.SetResult();
            return false;
        }

        write.After = _incarnations.AfterOf(write);
        var failure = _incarnations.EarlierFailureOf(write) ?? (write.Bytes > 0 && _waiting.IsOver(write.Place)
            ? FailureOf(write, $"{_waiting.Of(write.Place)} bytes are already queued for it ({EntitySettings.Path}.max-waiting-bytes)")
            : null);
        if (failure is null && write.NextPiece())
        {
            MakeReady(write);
            return true;
        }

        Answer(write, failure);
        return false;
    }

    private void MakeReady(OpenWrite write)
    {
        var lanes = _lanes[write.Place];
        lanes.Ready.Enqueue(write);
        FlushSoon(lanes);
    }

    private void FlushSoon(Lanes lanes)
    {
        if (lanes is { IsFlushDue: false, Free: > 0, Ready.Count: > 0 })
        {
            // The flush is queued behind the writes that are already in the mailbox, so they share one command.
            lanes.IsFlushDue = true;
            Self.Tell(new Flush(lanes));
        }
    }

    private void OnFlush(Lanes lanes)
    {
        lanes.IsFlushDue = false;
        while (lanes.Free > 0 && TakeReady(lanes.Ready) is { Count: > 0 } writes)
        {
            // Use the oldest write's deadline; newer writes are retried if it passes. The lower bound keeps many distinct
            // deadlines from causing as many commands.
            var left = writes.Min(static write => write.Arrival) + _settings.WriteTimeout - groups.Now;
            lanes.Free--;
            groups.Metrics.SentCommand();
            lanes.Group.Send(
                new AppendEvents([.. writes.Select(static write => write.Piece)]),
                left > _settings.ResendAfter ? left : _settings.ResendAfter,
                new AnswerRef(Self, new Sent(lanes, writes), _name));
        }
    }

    private List<OpenWrite> TakeReady(Queue<OpenWrite> ready)
    {
        var (writes, room, now) = (new List<OpenWrite>(), _settings.MaxWriteBytes, groups.Now);
        while (ready.TryPeek(out var write) && write.PieceSize <= room)
        {
            ready.Dequeue();
            if (now - write.Arrival >= _settings.WriteTimeout)
            {
                End(write, FailureOf(write, $"{EntitySettings.Path}.write-timeout elapsed while waiting for earlier writes"));
                continue;
            }

            writes.Add(write);
            room -= write.PieceSize;
        }

        return writes;
    }

    private void OnAnswered(List<OpenWrite> writes, object answer)
    {
        if (answer is RaftFailure failure)
        {
            writes.ForEach(write => OnFailure(write, failure));
            return;
        }

        EventsAppended appended;
        try
        {
            appended = EntityClient.AnswerOf<EventsAppended>((answer as Applied)?.Result);
        }
        catch (RaftPersistenceException unusable)
        {
            writes.ForEach(write => End(write, unusable));
            return;
        }

        for (var place = 0; place < writes.Count; place++)
        {
            OnResult(writes[place], appended.Results[place]);
        }
    }

    private void OnFailure(OpenWrite write, RaftFailure failure)
    {
        write.Outcome = failure.Outcome == Outcome.NotDone ? write.Outcome : Outcome.Unknown;
        if (failure is DeadlinePassed && groups.Now - write.Arrival < _settings.WriteTimeout)
        {
            MakeReady(write);
        }
        else
        {
            End(write, FailureOf(write, failure.Message));
        }
    }

    private void OnResult(OpenWrite write, WriteResult result)
    {
        switch (result.Fate)
        {
            case WriteFate.Stored when write.NextPiece():
                MakeReady(write);
                break;
            case WriteFate.Stored:
                End(write, null);
                break;
            case WriteFate.Invalid:
                End(write, FailureOf(write, "its servers consider the write malformed; they may run a different version"));
                break;
            default:
                // Report a failure and never a rejection. After a rejection, the actor would continue with a stale state.
                var conflict = $"Another incarnation of '{write.Entity}' has written events: the group has them up to "
                    + $"{result.Highest}, but this actor only up to {write.After}. Restart the actor.";
                var isFinal = result.Fate == WriteFate.Refused && result.Highest > write.After;
                var outcome = isFinal ? Outcome.NotDone : Outcome.Unknown;
                End(write, new RaftPersistenceException(conflict, outcome) { IsConflict = true });
                break;
        }
    }

    private void End(OpenWrite write, RaftPersistenceException? failure)
    {
        Answer(write, failure);
        var line = _lines[write.Entity!];
        while (line is not null && line.TryDequeue(out var next))
        {
            if (Begin(next))
            {
                return;
            }
        }

        _lines.Remove(write.Entity!);
    }

    private void Answer(OpenWrite write, RaftPersistenceException? failure)
    {
        _waiting.Add(write.Place, -write.Bytes);
        if (_latest.GetValueOrDefault(write.Actor) == write)
        {
            _latest.Remove(write.Actor);
        }

        NoteUnstored(write);
        if (failure is not null)
        {
            _incarnations.NoteFailure(write, failure);
        }
        else if (write.FirstNumber > 0)
        {
            _incarnations.Note(write.Actor, write.Entity!, write.LastNumber, write.After);
        }

        groups.Metrics.Wrote(groups.Now - write.Arrival);
        write.Answer(failure, Context.Parent, groups.Metrics);
    }

    private void NoteUnstored(OpenWrite write)
    {
        // A write that follows a failed one has no reliable last stored sequence number.
        if (write.FirstNumber == 0 || _incarnations.EarlierFailureOf(write) is not null)
        {
            return;
        }

        if (write.LastNumber > write.After)
        {
            groups.Unstored.Note(write.Actor, write.Entity!, write.After);
        }
        else
        {
            groups.Unstored.Forget(write.Actor);
        }
    }

    private RaftPersistenceException FailureOf(OpenWrite write, string reason) => new(
        $"Group {groups.All[write.Place].Name} {(write.Outcome == Outcome.NotDone ? "has not" : "may or may not have")} stored "
        + $"the events of '{write.Entity}' after {write.After}: {reason}.",
        write.Outcome);

    /// <summary>
    /// The ready writes of one group, and its remaining budget of batches in flight. Each group has its own, so that an
    /// unavailable group does not block the others.
    /// </summary>
    private sealed class Lanes(EntityClient group)
    {
        public EntityClient Group => group;

        public Queue<OpenWrite> Ready { get; } = new();

        public int Free { get; set; } = group.Settings.Lanes;

        public bool IsFlushDue { get; set; }
    }

    private sealed record Flush(Lanes Lanes) : INoSerializationVerificationNeeded;

    private sealed record Sent(Lanes Lanes, List<OpenWrite> Writes);
}
