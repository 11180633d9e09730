using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Machine;
using Raft.Actors.Node.State;
using Raft.Actors.Replication;

namespace Raft.Actors.Node.Following;

/// <summary>
/// Reads on a server that does not lead (dissertation 6.4). A read waits for the leader's read index, and then until this
/// server has committed that much. A read of bounded staleness is answered at once where this server knows that it is fresh
/// enough.
/// </summary>
internal sealed class FollowerReading(NodeState state, Outbox outbox, MachineState machine, Serving serving, long firstSequence)
{
    // The numbers begin at random: a sender that does not know a question's number cannot answer it.
    private readonly FollowerReads<PendingRead> _reads = new(firstSequence);

    /// <summary>How many reads wait.</summary>
    public int Count => _reads.Count;

    private TimeSpan? Staleness => _reads.FreshAsOf is { } fresh ? state.Now - fresh : null;

    private bool HasLeader => state.Configuration.Contains(state.Leader.Id);

    /// <summary>Handles the leader's answer, and the time to ask again.</summary>
    /// <returns>False where the message is about something else.</returns>
    public bool Handle(object message)
    {
        switch (message)
        {
            case ReadIndexResponse answer:
                _reads.Answer(answer.Sequence, answer.Index);
                return true;
            case NodeTick.Reads:
                OnTick();
                return true;
            default:
                return false;
        }
    }

    /// <summary>A read that this server answers though it may not lead.</summary>
    public void OnRead(Read read)
    {
        if (serving.WhyNot is { } reason)
        {
            // At once: how long it takes to get the state nobody knows, and another server can answer.
            outbox.Reply(new Unavailable(reason));
            return;
        }

        switch (read.Consistency)
        {
            case ReadConsistency.Stale:
                machine.Answer(read.Query, outbox.Sender);
                break;
            case ReadConsistency.Bounded:
                OnBoundedRead(NewRead(read));
                break;
            default:
                AddOrRefuse(NewRead(read));
                break;
        }
    }

    /// <summary>
    /// Somebody watches what changes from now on, and is told from which index on, as a read would be. The entries that this
    /// server has applied, or knows to be committed, may be far behind, as right after a start. Old changes would then be told as
    /// new, or be forgotten by the snapshot that comes.
    /// </summary>
    public void OnWatchFromNow(PendingRead read)
    {
        if (serving.WhyNot is { } reason)
        {
            outbox.Tell(read.Client, new Unavailable(reason));
        }
        else
        {
            AddOrRefuse(read);
        }
    }

    private PendingRead NewRead(Read read) => PendingRead.Of(read, outbox.Sender, state.Now, state.Settings.Reads);

    private void OnBoundedRead(PendingRead read)
    {
        var bound = read.MaxStaleness!.Value;
        if (machine.TryAnswerBounded(read, Staleness))
        {
            if (Staleness > bound / 2)
            {
                // The next ones need not wait then.
                _reads.Want();
            }
        }
        else if (HasLeader)
        {
            Add(read);
        }
        else
        {
            outbox.Tell(read.Client, new TooStale(Staleness, bound));
        }
    }

    private void AddOrRefuse(PendingRead read)
    {
        if (HasLeader)
        {
            Add(read);
        }
        else
        {
            outbox.Tell(read.Client, new NotLeader(default, null));
        }
    }

    private void Add(PendingRead read)
    {
        if (_reads.Count >= state.Settings.Intake.MaxReadsWaiting)
        {
            outbox.Tell(read.Client, new Overloaded(_reads.Count, PendingRead.RetryAfter));
            return;
        }

        _reads.Add(read);
        if (!outbox.Timers.IsTimerActive(NodeTick.Reads))
        {
            outbox.Timers.StartPeriodicTimer(NodeTick.Reads, NodeTick.Reads, state.Settings.HeartbeatInterval);
        }
    }

    /// <summary>
    /// Asks the leader, once for all reads that wait; again when it takes so long that the question or its answer must be thought
    /// lost.
    /// </summary>
    private void Ask()
    {
        var now = state.Now;
        if (state.Leader.Id != state.Self && _reads.IsDue(now, state.Settings.HeartbeatTimeout / 2)
            && state.KnownLeader is { } leader)
        {
            outbox.Tell(leader, new RequestReadIndex(state.HeaderTo(leader.Id), _reads.Ask(now)));
        }
    }

    /// <summary>Another server leads, or none: what was asked will not be answered.</summary>
    public void OnLeaderChanged() => _reads.Lose();

    /// <summary>
    /// Answers the reads whose index is committed here and handed out, and asks the leader for the others. Without its state a
    /// server lets no read wait.
    /// </summary>
    public void AnswerOrAsk()
    {
        if (_reads.IsIdle)
        {
            return;
        }

        if (machine.WhyNoState is { } reason)
        {
            Refuse(new Unavailable(reason));
            return;
        }

        if (!machine.IsHeldBack && _reads.Committed(state.CommitIndex) is { Count: > 0 } committed)
        {
            machine.Answer(committed, Staleness);
        }

        Ask();
    }

    /// <summary>A read may have waited too long, or the leader is to be asked again.</summary>
    private void OnTick()
    {
        var now = state.Now;
        foreach (var read in _reads.TakeWhere(read => read.Deadline <= now))
        {
            outbox.Tell(read.Client, new ReadTimedOut(now - read.Since));
        }

        if (_reads.Count == 0)
        {
            outbox.Timers.Cancel(NodeTick.Reads);
        }
    }

    /// <summary>Takes all reads that wait: this server leads now, and confirms them itself.</summary>
    public IReadOnlyList<PendingRead> TakeAll() => _reads.TakeWhere(static _ => true);

    /// <summary>Refuses all reads that wait.</summary>
    public void Refuse(RaftFailure reason)
    {
        foreach (var read in TakeAll())
        {
            outbox.Tell(read.Client, reason);
        }
    }
}
