using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Elections;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Replication;

namespace Raft.Actors.Node.Consensus.Leader;

/// <summary>
/// Serves reads on the leader (dissertation 6.4): by read index, by leader lease, or with bounded staleness. Reads never
/// write to the log. The state machine receives all entries up to the commit index before a query, so the query sees them.
/// </summary>
internal sealed class LeaderReads(
    NodeState state, NodeOutput output, LeaderState leadership, Followers followers,
    LeadershipTransferTracker leadershipTransfer, QueryDispatcher queries, IRequestPolicy policy)
{
    private readonly ReadIndexQueue<PendingRead> _waiting = new(state.Self);
    private readonly RoundPacer _pacer = new();

    /// <summary>The number of reads waiting for leadership to be confirmed.</summary>
    public int Count => _waiting.Count;

    /// <summary>Whether some reads are waiting for a heartbeat round that has not started yet.</summary>
    public bool IsBatching => _waiting is { Count: > 0, NeedsRound: true };

    /// <summary>Whether the commit index includes all that earlier leaders have committed, and the current time.</summary>
    private bool IsCurrent => leadership.Commitment.HasCommittedInTerm && !policy.HoldsReads;

    /// <summary>
    /// Whether the leader lease is valid, so that no other server can have been elected: a quorum responded so recently that
    /// none of its members would grant a vote, and no <see cref="TimeoutNow"/> was sent. The lease runs from when the
    /// heartbeats were sent, because the leader cannot know when they were processed.
    /// </summary>
    private bool HasLease =>
        state.Settings.Reads.Lease
        && IsCurrent
        && !leadershipTransfer.IsInProgress
        && !leadership.HasSentTimeoutNow
        && leadership.ConfirmedAt is { } confirmed
        && state.Now - confirmed < state.Settings.ReadLease;

    /// <summary>
    /// The time since this server was last certain to be the leader, which bounds the staleness of its state; null if
    /// unknown.
    /// </summary>
    private TimeSpan? Staleness => IsCurrent && leadership.ConfirmedAt is { } confirmed ? state.Now - confirmed : null;

    /// <summary>
    /// Whether to start a heartbeat round for the reads that wait for one. No round starts before the first commit of the term,
    /// because until then the leader does not know the commit index.
    /// </summary>
    public bool IsRoundDue => _waiting.NeedsRound && IsCurrent && _pacer.MayStart(state.Now);

    /// <summary>
    /// Serves a client's read immediately if its consistency level allows, and otherwise queues it for confirmation.
    /// </summary>
    public void OnRead(Read read, PendingRead pending)
    {
        if (read.Consistency == ReadConsistency.Lease && HasLease)
        {
            queries.Serve(pending);
        }
        else if (pending.MaxStaleness is null || !queries.TryServeBounded(pending, Staleness))
        {
            EnqueueForConfirmation(pending);
        }
    }

    /// <summary>
    /// Handles a follower's read index request. If it needs a round and too many reads are waiting, it is dropped, and the
    /// follower retries.
    /// </summary>
    public void OnRequestReadIndex(RequestReadIndex request)
    {
        var read = new PendingRead(null, output.Sender, state.Now, state.Now + state.Settings.Reads.Timeout)
        {
            ReadIndexRequest = request,
        };
        if (IsCurrent && IsConfirmedBy(request.Header))
        {
            Serve([read]);
        }
        else if (_waiting.Count < state.Settings.Admission.MaxReadsWaiting)
        {
            EnqueueForConfirmation(read);
        }
    }

    /// <summary>Queues a read until a quorum has confirmed that this server is still the leader.</summary>
    public void EnqueueForConfirmation(PendingRead read)
    {
        if (!state.Settings.Admission.HasRoomForRead(_waiting.Count, RequestRules.SizeOf(read.Query)))
        {
            output.Tell(read.Client, new Overloaded(_waiting.Count, PendingRead.RetryAfter));
            return;
        }

        _waiting.Add(read);
    }

    /// <summary>Queues the reads that this server accepted before it became the leader.</summary>
    public void TakeOver(IReadOnlyList<PendingRead> reads)
    {
        foreach (var read in reads)
        {
            _waiting.Add(read);
        }
    }

    /// <summary>Records a server's acknowledgement of a heartbeat round.</summary>
    public void OnRoundAcknowledged(ServerId server, long round) => _waiting.Acknowledge(server, round);

    /// <summary>Starts a heartbeat round if one is due.</summary>
    public void BeginRoundIfDue()
    {
        if (IsRoundDue)
        {
            followers.BeginRound(_waiting.StartRound());
            _pacer.OnStarted(_waiting.Round, state.Now);
        }
    }

    /// <summary>Serves the reads whose round a quorum has acknowledged.</summary>
    public void ServeConfirmed()
    {
        var voters = state.Configuration.Voters;
        if (_pacer.HasRoundsInFlight)
        {
            var now = state.Now;
            _pacer.OnConfirmed(_waiting.ConfirmedRound(voters), now);
            if (_waiting.NeedsRound && _pacer.GetTimerDelay(now) is { } delay)
            {
                output.EnsureTimer(NodeTick.ReadsDue, delay);
            }
        }

        var confirmed = _waiting.TakeConfirmed(voters);
        if (confirmed.Count > 0)
        {
            Serve(confirmed);
        }
    }

    /// <summary>Fails the reads whose deadline has passed.</summary>
    public void FailExpired()
    {
        var now = state.Now;
        foreach (var read in _waiting.TakeWhere(read => read.Deadline <= now))
        {
            Refuse(read, new ReadTimedOut(now - read.Since));
        }
    }

    /// <summary>Fails all waiting reads.</summary>
    public void RefuseAll(RaftFailure reason)
    {
        foreach (var read in _waiting.TakeAll())
        {
            Refuse(read, reason);
        }
    }

    /// <summary>
    /// Returns whether a follower's request confirms its own reads, so that they need no round. The follower sent it after they
    /// had arrived, and was still in this term. If the two servers are a majority, no later leader was elected before then.
    /// </summary>
    /// <remarks>
    /// The request may have been delayed for any time. It therefore confirms no other read, and counts neither for the leader
    /// lease nor for the check of the quorum.
    /// </remarks>
    private bool IsConfirmedBy(PeerHeader follower)
    {
        var configuration = state.Configuration;
        var isFollowerCounted = follower.Term == state.Term
            && configuration.IsVoter(follower.From)
            && configuration.MatchesJournal(follower.From, follower.Journal);
        var votes = (isFollowerCounted ? 1 : 0) + (state.IsVoter ? 1 : 0);
        return votes >= configuration.QuorumSize;
    }

    private void Serve(IReadOnlyList<PendingRead> confirmed)
    {
        queries.Serve(confirmed, Staleness);
        foreach (var read in confirmed)
        {
            if (read.ReadIndexRequest is { } request)
            {
                followers.HastenCommitIndex(request.Header.From);
            }
        }
    }

    /// <summary>
    /// Fails a client's read. A follower's read index request gets no response, because the follower retries it.
    /// </summary>
    private void Refuse(PendingRead read, RaftFailure reason)
    {
        if (read.ReadIndexRequest is null)
        {
            output.Tell(read.Client, reason);
        }
    }
}
