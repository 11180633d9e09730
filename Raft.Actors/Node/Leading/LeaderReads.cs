using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Machine;
using Raft.Actors.Node.State;
using Raft.Actors.Replication;

namespace Raft.Actors.Node.Leading;

/// <summary>
/// Reads that the leader answers (dissertation 6.4): by read index, by its lease, and of bounded staleness. None writes anything.
/// The state machine is sent everything up to the commit index before a query, and so answers after it.
/// </summary>
internal sealed class LeaderReads(
    NodeState state, Outbox outbox, Leadership leadership, Followers followers, HandOver handOver, MachineState machine)
{
    private readonly ReadIndexQueue<PendingRead> _waiting = new(state.Self);

    /// <summary>The reads that wait for this leader to be confirmed.</summary>
    public int Count => _waiting.Count;

    /// <summary>Whether some of them wait for a round that has not begun.</summary>
    public bool AreGathering => _waiting is { Count: > 0, NeedsRound: true };

    /// <summary>Rises with each read that comes, whether it waits or not.</summary>
    public long Asked { get; private set; }

    /// <summary>
    /// Whether no other server can have been elected: a quorum was heard so shortly ago that none of it gives its vote
    /// yet, and no server was told to ask for votes all the same. It counts from when the heartbeats were sent: the
    /// leader cannot know when they were answered.
    /// </summary>
    private bool HasLease =>
        state.Settings.Reads.Lease
        && leadership.Commitment.HasCommittedInTerm
        && !handOver.IsUnderWay
        && !leadership.HasToldSuccessor
        && leadership.ConfirmedAt is { } confirmed
        && state.Now - confirmed < state.Settings.ReadLease;

    /// <summary>
    /// How old this leader's knowledge of the log may be: it was certainly the leader that long ago. Null where it does
    /// not know.
    /// </summary>
    private TimeSpan? Staleness =>
        leadership.Commitment.HasCommittedInTerm && leadership.ConfirmedAt is { } confirmed ? state.Now - confirmed : null;

    /// <summary>
    /// Whether reads wait for a round, and the one before is over. One round is under way at a time; reads that come
    /// meanwhile share the next. Before its term's first commit a leader does not know what is committed, and no round
    /// would tell.
    /// </summary>
    public bool IsRoundDue =>
        leadership.Commitment.HasCommittedInTerm && _waiting.NeedsRound && _waiting.IsConfirmed(state.Configuration.Voters);

    /// <summary>A client reads.</summary>
    public void Answer(Read read, PendingRead pending)
    {
        Asked++;
        if (read.Consistency == ReadConsistency.Lease && HasLease)
        {
            machine.Answer(read.Query, outbox.Sender);
        }
        else if (pending.MaxStaleness is null || !machine.TryAnswerBounded(pending, Staleness))
        {
            Confirm(pending);
        }
    }

    /// <summary>
    /// Another server asks up to where it must have applied the log. Where too much waits it gets no answer, and asks
    /// again.
    /// </summary>
    public void OnRequestReadIndex(RequestReadIndex asked)
    {
        if (_waiting.Count < state.Settings.Intake.MaxReadsWaiting)
        {
            Confirm(new PendingRead(null, outbox.Sender, state.Now, state.Now + state.Settings.Reads.Timeout) { Asked = asked });
        }
    }

    /// <summary>Answers a read once a quorum has confirmed that this server still leads.</summary>
    public void Confirm(PendingRead read)
    {
        Asked++;
        if (_waiting.Count >= state.Settings.Intake.MaxReadsWaiting)
        {
            outbox.Tell(read.Client, new Overloaded(_waiting.Count, PendingRead.RetryAfter));
            return;
        }

        _waiting.Add(read);
    }

    /// <summary>Reads that this server took in before it led.</summary>
    public void TakeOver(IReadOnlyList<PendingRead> reads)
    {
        foreach (var read in reads)
        {
            _waiting.Add(read);
        }
    }

    /// <summary>A server has answered a round.</summary>
    public void OnRoundAnswered(ServerId server, long round) => _waiting.Answer(server, round);

    /// <summary>Begins a round where one is due.</summary>
    public void BeginRoundIfDue()
    {
        if (IsRoundDue)
        {
            followers.BeginRound(_waiting.Begin());
        }
    }

    /// <summary>Answers the reads whose round a quorum has confirmed.</summary>
    public void AnswerConfirmed()
    {
        var confirmed = _waiting.TakeConfirmed(state.Configuration.Voters);
        if (confirmed.Count > 0)
        {
            machine.Answer(confirmed, Staleness);
        }
    }

    /// <summary>Gives up the reads that have waited too long.</summary>
    public void GiveUpLate()
    {
        var now = state.Now;
        foreach (var read in _waiting.TakeWhere(read => read.Deadline <= now))
        {
            Refuse(read, new ReadTimedOut(now - read.Since));
        }
    }

    /// <summary>Tells the clients of all reads that wait that they fail.</summary>
    public void RefuseAll(RaftFailure reason)
    {
        foreach (var read in _waiting.TakeAll())
        {
            Refuse(read, reason);
        }
    }

    /// <summary>Tells a client that its read fails. Another server asks again by itself.</summary>
    private void Refuse(PendingRead read, RaftFailure reason)
    {
        if (read.Asked is null)
        {
            outbox.Tell(read.Client, reason);
        }
    }
}
