using Raft.Actors.Elections;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Identity;
using Raft.Actors.Node.State;

namespace Raft.Actors.Node;

/// <summary>An election or pre-vote that this server stands in: who is asked, and who has answered what.</summary>
internal sealed class Campaign(NodeState state, Outbox outbox)
{
    private readonly QuestionBox _box = new(state, outbox);
    private readonly ElectionTimer _timer = new(state.Random);
    private Ballot _ballot = new([]);

    /// <summary>Whether this life of the node has ever stood for election.</summary>
    public bool HasBegun { get; private set; }

    /// <summary>Begins to count votes.</summary>
    public void Begin(ImmutableArray<ServerId> voters) => (_ballot, HasBegun) = (new Ballot(voters), true);

    /// <summary>Asks every other voter, or every one but this leader.</summary>
    public void Ask(string question, Func<ServerId, IPeerMessage> message, ServerId? leader = null)
    {
        var sender = _box.Open(question);
        foreach (var server in state.Configuration.Servers)
        {
            if (server.Suffrage == Suffrage.Voter && server.Id != state.Self && server.Id != leader)
            {
                outbox.Resolve(server).Tell(message(server.Id), sender);
            }
        }
    }

    /// <summary>
    /// Asks the other followers for pre-votes with an empty log, which they refuse. Followers talk to the leader alone. When it
    /// is lost, they would first have to connect to one another, and the election would wait for that.
    /// </summary>
    public void Rehearse(ServerId leader) =>
        Ask("rehearsal", to => new RequestPreVote(state.HeaderTo(to), LastLogIndex: 0, LastLogTerm: 0), leader);

    /// <summary>Counts this server's own vote, and says whether the election is won.</summary>
    public bool RecordOwn() => _ballot.Record(state.Self, granted: true);

    /// <summary>Counts an answer, and says whether the election is won.</summary>
    public bool Record(PeerHeader voter, bool granted) =>
        KnownJournals.Counts(state, outbox, voter) && _ballot.Record(voter.From, granted);

    /// <summary>It is over: answers come too late.</summary>
    public void End() => _box.Close();

    /// <summary>Begins to wait for a leader, or for the end of an election, for a random time of at least this long.</summary>
    public void BeginTimer(TimeSpan timeout) => StartTimer(_timer.Begin(state.Now, timeout));

    /// <summary>The wait begins anew: a leader was heard, or another server has the vote (3.4).</summary>
    public void ExtendTimer() => _timer.Extend(state.Now);

    /// <summary>The wait goes on after a rest, from when the leader was last known to live.</summary>
    public void ResumeTimer(TimeSpan heardAt)
    {
        _timer.Extend(heardAt);
        StartTimer(_timer.Remaining(state.Now) is { Ticks: > 0 } remaining ? remaining : TimeSpan.Zero);
    }

    /// <summary>
    /// The timer fired. Contact with a leader moves the deadline and leaves the timer alone, so that it may fire early
    /// and is set again for the rest.
    /// </summary>
    /// <returns>Whether the wait is over.</returns>
    public bool IsTimerDue()
    {
        var remaining = _timer.Remaining(state.Now);
        if (remaining > TimeSpan.Zero)
        {
            StartTimer(remaining);
        }

        return remaining <= TimeSpan.Zero;
    }

    private void StartTimer(TimeSpan wait) => outbox.Timers.StartSingleTimer(NodeTick.Election, NodeTick.Election, wait);
}
