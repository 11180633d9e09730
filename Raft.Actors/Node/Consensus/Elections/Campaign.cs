using Raft.Actors.Node.Consensus.Membership;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;

namespace Raft.Actors.Node.Consensus.Elections;

/// <summary>
/// Runs this server's elections and pre-votes: sends the vote requests, tallies the responses and owns the election timer.
/// </summary>
internal sealed class Campaign(NodeState state, NodeOutput output)
{
    // A vote waits for the write in flight, and then for its own.
    private const int WritesPerVote = 2;
    private const int MaxDoublings = 16;

    private readonly ResponseEndpoint _responseEndpoint = new(state, output);
    private readonly ElectionTimer _timer = new(state.Random);
    private Ballot _ballot = new([]);
    private long? _awaitedWrite;

    /// <summary>Whether the node has started an election or a pre-vote since it was last started.</summary>
    public bool HasStarted { get; private set; }

    /// <summary>Whether a majority of the voters has granted its vote.</summary>
    public bool HasMajority => _ballot.IsWon;

    /// <summary>The time since the election timeout elapsed. On its tick, this indicates the process's load.</summary>
    public TimeSpan TimerLag => -_timer.Remaining(state.Now);

    /// <summary>
    /// Staggers the campaigns when all followers lose their connection to the leader at once: this server campaigns early only
    /// once its attempts to reconnect have reached this number. With up to three voters it is 0, because one of two candidates
    /// yields to the other (<see cref="VotingRule.ShouldYield"/>). More candidates at once would often split the vote.
    /// </summary>
    public int Rank => state.Configuration.Voters.Length <= 3
        ? 0
        : state.Configuration.Voters.Remove(state.Leader.Id).IndexOf(state.Self);

    /// <summary>Starts a new vote tally for the given voters.</summary>
    public void Start(ImmutableArray<ServerId> voters)
    {
        _ballot = new Ballot(voters);
        HasStarted = true;
    }

    /// <summary>Sends a request to every other voter, except <paramref name="leader"/> if one is given.</summary>
    public void Broadcast(string requestName, Func<ServerId, IPeerMessage> createMessage, ServerId? leader = null)
    {
        var sender = _responseEndpoint.Open(requestName);
        foreach (var server in state.Configuration.Servers)
        {
            if (server.Suffrage == Suffrage.Voter && server.Id != state.Self && server.Id != leader)
            {
                output.Resolve(server).Tell(createMessage(server.Id), sender);
            }
        }
    }

    public void RecordOwnVote() => _ballot.Record(state.Self, granted: true);

    /// <summary>Counts a response, unless the voter has lost its journal, and so may have voted twice.</summary>
    public void RecordVote(PeerHeader voter, bool granted)
    {
        if (JournalIdentityCheck.CountsTowardQuorum(state, output, voter))
        {
            _ballot.Record(voter.From, granted);
        }
    }

    /// <summary>Ends the campaign. Responses that arrive later are dropped.</summary>
    public void End() => _responseEndpoint.Close();

    /// <summary>Starts the election timer with a randomized timeout of at least <paramref name="timeout"/>.</summary>
    public void StartElectionTimer(TimeSpan timeout)
    {
        _awaitedWrite = null;
        ScheduleTick(_timer.Start(state.Now, timeout));
    }

    /// <summary>
    /// Gives an election time to end, after this server has voted in it or learned of it. The candidate and then its voters
    /// write to their disks, which may take longer than the election timeout. So the timer starts only once this server's own
    /// write is durable, and allows for the writes of the others.
    /// </summary>
    public void AwaitElection()
    {
        var write = state.Journal.AwaitedWrite;
        _awaitedWrite = write;
        _timer.Extend(state.Now + (WritesPerVote * state.Settings.Journal.StallTimeout));
        state.Journal.WhenDurable(() => OnVoteDurable(write), key: this);
    }

    /// <summary>
    /// Sets the election deadline to one timeout from now, as after contact with the leader (dissertation 3.4). This drops
    /// the extra time of <see cref="AwaitElection"/>.
    /// </summary>
    public void ResetElectionTimer()
    {
        _timer.Extend(state.Now);
        if (_awaitedWrite is not null)
        {
            // The next tick may be scheduled for the later deadline of the election.
            _awaitedWrite = null;
            ScheduleTick(_timer.Timeout);
        }
    }

    /// <summary>
    /// Handles a tick of the election timer. Leader contact moves the deadline without rescheduling the timer, so the timer
    /// can fire early and is then rescheduled for the remaining time.
    /// </summary>
    /// <returns>Whether the election timeout has elapsed.</returns>
    public bool HasElectionTimedOut()
    {
        var remaining = _timer.Remaining(state.Now);
        if (remaining > TimeSpan.Zero)
        {
            ScheduleTick(remaining);
        }

        return remaining <= TimeSpan.Zero;
    }

    private void OnVoteDurable(long write)
    {
        if (_awaitedWrite == write)
        {
            _timer.Extend(state.Now, WritesPerVote * EstimateWriteTime());
            ScheduleTick(_timer.Timeout);
        }
    }

    /// <summary>
    /// Estimates how long the other voters need for a write. The first election after a leader assumes disks like this one, so
    /// that fast disks retry promptly. Each election that fails doubles the estimate.
    /// </summary>
    private TimeSpan EstimateWriteTime()
    {
        var estimate = state.WriteTimes.Last;
        var failedElections = state.Term - Math.Max(state.Leader.LastTerm, state.Log.LastTerm) - 1;
        if (failedElections > 0)
        {
            estimate += state.Settings.ElectionTimeout * (1 << (int)Math.Min(failedElections - 1, MaxDoublings));
        }

        return state.LimitWriteTime(estimate);
    }

    private void ScheduleTick(TimeSpan wait) => output.Timers.StartSingleTimer(NodeTick.Election, NodeTick.Election, wait);
}
